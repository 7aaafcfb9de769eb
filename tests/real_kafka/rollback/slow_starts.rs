//! A broker recovers its logs during a rollback. A named pipe stands for its slow disk.

use std::fs;

use crate::harness::answers::ids;
use crate::harness::polling::require;
use crate::harness::two_brokers::{CONTROLLER, TOPIC, TwoBrokers, await_problem};

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn rollback_only_waits_for_a_process_that_has_the_file_of_its_step() {
    let mut cluster = TwoBrokers::in_dual_write("slow-start", &[CONTROLLER]);
    let file = cluster.lab.file(2);
    let draft = file.with_extension("new");
    fs::copy(&file, &draft).expect("a copy");
    cluster.move_to_kraft(&[2]);
    let gate = format!(
        "gate rollback 2 {} --server-properties {}",
        cluster.flags,
        draft.display()
    );

    cluster.lab.stop(&[2]);
    let checkpoint = format!("2/data/{TOPIC}-0/leader-epoch-checkpoint");
    let hold = format!("touch {checkpoint} && mv {checkpoint} saved && mkfifo pipe && ln pipe {checkpoint}");
    cluster.lab.paste(2, &hold);
    cluster.lab.start(2);
    let restart = format!(
        "gate restart 2 {} --server-properties {}",
        cluster.flags,
        file.display()
    );
    await_problem(&cluster.lab, &restart, "process-settled");
    cluster.lab.until(&gate, 0);

    cluster.lab.kill(2);
    fs::copy(&draft, &file).expect("an installed file");
    cluster.lab.start(2);
    cluster.lab.eventually(|| {
        let answer = cluster.lab.ask(&gate);
        let waits = answer["exit_code"] == 1 && ids(&answer["next_actions"]).first() == Some(&"wait-for-process");
        require(waits, || format!("{answer:#}"))
    });
    cluster.lab.until(&format!("{gate} --accept process-settled"), 0);

    let release = format!("rm {checkpoint} && cp saved {checkpoint} && cat saved >pipe");
    cluster.lab.paste(2, &release);
    cluster.await_replicas();
    cluster.finish();
}
