//! `scripts/sidecar.sh` finds its node down. It must start a node that has crashed, but not one whose start does harm.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::operator::await_dual_write;
use crate::harness::polling::require;
use crate::harness::two_brokers::{BROKERS, CONTROLLER, TwoBrokers};
use crate::migration::topic_ids::{drop_id, read_znode, write_znode};
use crate::sidecars::whole_migration::sidecar;

/// Kafka is always down, and a start only leaves a mark.
const SERVICE: &str = "#!/bin/sh\n[ \"$1\" = start ] && touch \"$(dirname \"$0\")/start\"\n";
const ZOOKEEPER: i32 = ZOOKEEPER_IDS[0];

/// Runs the script once, for a node that has taken its last step. Returns its log if it doesn't start the node.
fn run_script(lab: &Lab, id: i32) -> Result<(), String> {
    let folder = lab.file(id).parent().expect("a folder").to_owned();
    fs::write(folder.join("service"), SERVICE).expect("a script");
    fs::set_permissions(folder.join("service"), fs::Permissions::from_mode(0o755)).expect("a program");
    fs::write(folder.join("server.properties.done"), "").expect("a mark");
    let brokers = BROKERS.map(|id| lab.broker(id).to_string()).join(",");
    let flags = format!(
        "-b {brokers} -C {CONTROLLER}@{} --expect-brokers 1,2",
        lab.controller(CONTROLLER)
    );
    let output = sidecar(
        id,
        &folder,
        &flags.split(' ').map(ToOwned::to_owned).collect::<Vec<_>>(),
    );
    let log = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    println!("{log}");
    fs::remove_file(folder.join("start")).map_err(|_| log)?;
    fs::remove_file(folder.join("server.properties.started")).expect("a mark");
    Ok(())
}

/// cron repeats the script until it starts the node.
fn start_by_script(lab: &mut Lab, id: i32) {
    lab.eventually(|| run_script(lab, id));
    lab.start(id);
}

fn assert_stays_down(lab: &Lab, id: i32, reason: &str) {
    lab.eventually(|| {
        let log = run_script(lab, id).expect_err("the script has started the node");
        require(log.contains(reason), || log)
    });
}

fn cut_power(cluster: &mut TwoBrokers) {
    for id in [ZOOKEEPER, CONTROLLER, 1, 2] {
        cluster.lab.kill(id);
    }
}

fn start_zookeeper(cluster: &mut TwoBrokers) {
    cluster.lab.start(ZOOKEEPER);
    cluster
        .lab
        .eventually(|| cluster.lab.zookeeper().get("/").map_err(|error| error.to_string()));
    for id in BROKERS {
        cluster.lab.await_end_of_session(id);
    }
}

#[test]
#[ignore = "many restarts, so only a slice runs it"]
fn sidecars_start_no_node_that_would_do_harm() {
    let mut cluster = TwoBrokers::on_zookeeper("sidecar-starts");
    cluster.provision_for_gates();
    cluster.edit_for_migration(1);
    cluster.lab.stop(&[1]);
    start_by_script(&mut cluster.lab, 1);
    cluster.await_replicas();

    // The start of the last broker would migrate a topic without its id.
    cluster.lab.stop(&[2]);
    cluster.edit_for_migration(2);
    let znode = read_znode(&cluster, "/brokers/topics/orders").expect("a topic");
    drop_id(&cluster, "orders");
    assert_stays_down(&cluster.lab, 2, "lost their id");
    write_znode(&cluster, "set", "/brokers/topics/orders", &znode);
    start_by_script(&mut cluster.lab, 2);
    await_dual_write(&mut cluster.lab, "");

    // The disk of a crashed broker isn't mounted.
    cluster.lab.kill(2);
    let data = cluster.lab.data(2);
    let unmounted = data.with_extension("unmounted");
    fs::rename(&data, &unmounted).expect("a directory");
    fs::create_dir(&data).expect("an empty disk");
    assert_stays_down(&cluster.lab, 2, "no meta.properties");

    // The brokers come back first, and look like those of a rollback.
    cut_power(&mut cluster);
    assert_stays_down(&cluster.lab, CONTROLLER, "before ZooKeeper");
    start_zookeeper(&mut cluster);
    assert_stays_down(&cluster.lab, 2, "no meta.properties");
    fs::rename(&unmounted, &data).expect("the old disk");
    for id in BROKERS {
        start_by_script(&mut cluster.lab, id);
        cluster.await_port(id);
    }
    start_by_script(&mut cluster.lab, CONTROLLER);
    cluster.lab.until(&format!("health {}", cluster.flags), 0);

    cluster.lab.stop(&[CONTROLLER]);
    assert_stays_down(&cluster.lab, CONTROLLER, "a rollback");
    cluster.delete_znode("/controller");
    cluster.delete_znode("/migration");
    assert_stays_down(&cluster.lab, CONTROLLER, "a rollback");
    cluster.revert_files();
    cut_power(&mut cluster);
    start_zookeeper(&mut cluster);
    assert_stays_down(&cluster.lab, CONTROLLER, "a rollback");
    for id in BROKERS {
        start_by_script(&mut cluster.lab, id);
    }
    assert!(cluster.finish().is_empty());
}

#[test]
#[ignore = "many restarts, so only a slice runs it"]
fn sidecars_bring_back_a_cluster_on_kraft() {
    let mut cluster = TwoBrokers::in_dual_write("sidecar-power", &[CONTROLLER]);
    cluster.move_to_kraft(&BROKERS);
    for is_finalized in [false, true] {
        cut_power(&mut cluster);
        if !is_finalized {
            start_zookeeper(&mut cluster);
        }
        for id in [1, CONTROLLER, 2] {
            start_by_script(&mut cluster.lab, id);
        }
        cluster.lab.until(&format!("health {}", cluster.flags), 0);
        cluster.remove_lines(
            CONTROLLER,
            &["zookeeper.metadata.migration.enable", "zookeeper.connect"],
        );
        cluster.restart(&[CONTROLLER]);
        cluster
            .lab
            .until(&format!("stage finalized --health {}", cluster.flags), 0);
    }
    cluster.lab.kill(CONTROLLER);
    start_by_script(&mut cluster.lab, CONTROLLER);
    assert!(cluster.finish().is_empty());
}
