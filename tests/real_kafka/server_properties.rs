//! `--server-properties` closes the gate for every known mistake, and a real start judges the files that it lets pass.

mod containers;
mod hosts;
mod identity;
mod logins;
mod random;
mod steps;

use std::fs;
use std::thread::sleep;
use std::time::Duration;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask::BROKER;
use crate::harness::ask::content::set;
use crate::harness::bench::{ACL_AUTHORIZER, Bench, CONTROLLER, FLAG, Login, STANDARD_AUTHORIZER, with_mistakes};
use crate::harness::distribution::Distribution;
use crate::harness::operator;

const STEP: &str = "file-fits-step";
const VALID: &str = "file-is-valid";
const CLUSTER: &str = "file-fits-cluster";
const DISK: &str = "disk-fits";
const LISTENER: &str = "listeners-open";
const LOGIN: &str = "node-login-works";
const NETWORK: &str = "node-reaches-peers";
/// Only Java knows whether its own authorities include that of the peers.
const WITHOUT_TRUSTSTORE: (i32, &str) = (2, "the file has no truststore");

/// A mistake is a line, or `-PREFIX` for the lines that are missing. Several are separated by ` + `.
#[test]
#[ignore = "asks about 60 times, so only a slice runs it"]
fn every_mistake_of_a_migration_closes_the_gate_before_the_restart() {
    let mut bench = Bench::on_zookeeper(Login::Tls);
    set_up_controller(&mut bench);
    enter_migration_mode(&mut bench);
    move_to_kraft(&mut bench);

    let finalized = bench.next_file("finalized", CONTROLLER);
    let acl = format!("authorizer.class.name={ACL_AUTHORIZER}");
    bench.refuses(
        "finalized",
        CONTROLLER,
        &finalized,
        &[(&acl, VALID), (&format!("{FLAG}=true"), STEP)],
    );
    bench.refuses("restart", CONTROLLER, &finalized, &[("", STEP)]);
    bench.restart_with(CONTROLLER, &finalized);
    bench.until("stage finalized --health", 0);
}

fn set_up_controller(bench: &mut Bench) {
    const GATE: &str = "quorum-provisioned";
    let file = bench.add_controller(CONTROLLER);
    bench.refuses(GATE, CONTROLLER, &file, &[("", DISK)]);
    bench.format(CONTROLLER);
    let other_path = format!("zookeeper.connect={}/other", bench.zookeeper());
    let mistakes = [
        (&*format!("-{FLAG}"), STEP),
        ("listener.security.protocol.map=CONTROLLER:SSL", VALID),
        ("min.insync.replicas=1 ", VALID),
        ("-inter.broker.listener.name", CLUSTER),
        (&other_path, CLUSTER),
        ("-authorizer.class.name", CLUSTER),
        ("zookeeper.connect=127.0.0.1:1", NETWORK),
        // V1: the super.users of the brokers lack the user of the controller.
        (
            &format!(
                "listener.name.internal.ssl.keystore.location={}",
                bench.keystore("stranger", 1)
            ),
            LOGIN,
        ),
    ];
    bench.refuses(GATE, CONTROLLER, &file, &mistakes);
    let without_tls = with_mistakes(&file, "-listener.name.internal.");
    bench.closed(GATE, CONTROLLER, &without_tls, WITHOUT_TRUSTSTORE);
    let taken = bench.ask_with(GATE, 1, &file.replace("id=3001", "id=1").replace("=3001@", "=1@"));
    assert_eq!(ids(&taken["problems"])[0], CLUSTER, "{taken:#}");
    let open = bench.require_open(GATE, CONTROLLER, &file).expect("an open gate");
    let start = &open["next_actions"][0];
    assert!(
        start["config"].is_null() && start["commands"] == serde_json::json!([]),
        "{open:#}"
    );
    bench.lab.start(CONTROLLER);
    bench.until("stage quorum-provisioned", 0);
    assert_eq!(bench.ask_with(GATE, CONTROLLER, &file)["verdict"], "done");
}

fn enter_migration_mode(bench: &mut Bench) {
    const GATE: &str = "brokers-in-migration";
    let advice = bench.until(&format!("gate {GATE} 1"), 0);
    assert!(ids(&advice["next_actions"][0]["cautions"]).starts_with(&["controller-tls", "authorize-controllers"]));
    assert!(
        advice["not_tried"]
            .to_string()
            .contains("from each controller to ZooKeeper and to all brokers")
    );

    // V2: the printed lines alone don't let the broker reach the controllers.
    let without_tls = bench.edited(1, &advice["next_actions"][0]["config"]);
    bench.closed(GATE, 1, &without_tls, WITHOUT_TRUSTSTORE);
    bench.restart_with(1, &without_tls);
    for question in [
        "status",
        "health",
        "stage brokers-in-migration 1",
        "gate brokers-in-migration 2",
    ] {
        let answer = bench.until(question, 1);
        assert_eq!(ids(&answer["problems"])[0], "broker-registered", "{answer:#}");
    }
    let repaired = without_tls + &bench.login_lines("CONTROLLER");
    bench.lab.eventually(|| bench.require_open("restart", 1, &repaired));
    bench.restart_with(1, &repaired);

    bench.restart_with(2, &(bench.file(2) + &bench.login_lines("CONTROLLER")));
    let file = bench.next_file(GATE, 2);
    let controller = bench.lab.controller(CONTROLLER);
    let mistakes = [
        ("process.roles=broker", STEP),
        (&*format!("-{FLAG}"), STEP),
        ("broker.id=7", STEP),
        ("-broker.id", VALID),
        ("-controller.quorum.voters", VALID),
        ("-controller.listener.names", VALID),
        ("-zookeeper.connect", VALID),
        ("listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:SSL", VALID),
        (&format!("authorizer.class.name={STANDARD_AUTHORIZER}"), VALID),
        (&format!("controller.quorum.voters=2@{controller}"), VALID),
        ("num.io.threads=many", VALID),
        ("offsets.commit.required.acks=-2", VALID),
        ("listener.name.controller.ssl.client.auth=requird", VALID),
        ("inter.broker.protocol.version=3.3", CLUSTER),
        (&format!("controller.quorum.voters=3002@{controller}"), CLUSTER),
        ("controller.quorum.voters=3001@127.0.0.1:1", NETWORK),
        (&format!("log.dirs={}", bench.lab.folder().display()), DISK),
        (&format!("log.dirs={}", bench.lab.data(1).display()), DISK),
        (
            &format!(
                "listener.name.controller.ssl.keystore.location={}",
                bench.keystore("stranger", 1)
            ),
            LOGIN,
        ),
    ];
    bench.refuses(GATE, 2, &file, &mistakes);
    bench.restart_with(2, &file);
    bench.until("stage brokers-in-migration --health", 0);
}

fn move_to_kraft(bench: &mut Bench) {
    const GATE: &str = "brokers-migrated";
    // Y1: the certificate was renewed with a dynamic setting, and the file names the former one.
    let name = "listener.name.internal.ssl.keystore.location";
    let renewed = bench.keystore("node", 2);
    set(bench.lab.broker(1), BROKER, "1", name, &renewed);
    let lacking = bench.until(&format!("gate {GATE} 1"), 2);
    assert_eq!(lacking["next_actions"][0]["config"]["set"][name], renewed.as_str());
    let file = bench.next_file(GATE, 1);
    assert!(file.contains(&format!("{name}={renewed}\n")), "{file}");

    let listeners = file
        .lines()
        .rfind(|line| line.starts_with("listeners="))
        .expect("a line");
    let mistakes = [
        (&*format!("{FLAG}=true"), VALID),
        (
            &format!("{FLAG}=true + zookeeper.connect={}", bench.zookeeper()),
            "file-drops-flag",
        ),
        ("-node.id", VALID),
        ("broker.id=7", VALID),
        ("-controller.quorum.voters", VALID),
        ("-controller.listener.names", VALID),
        (&format!("{listeners},CONTROLLER://127.0.0.1:1"), VALID),
        ("control.plane.listener.name=INTERNAL", VALID),
        (&format!("authorizer.class.name={ACL_AUTHORIZER}"), VALID),
        ("advertised.listeners=", VALID),
        (
            &format!(
                "log.dirs={},{}",
                bench.lab.data(1).display(),
                bench.lab.folder().display()
            ),
            DISK,
        ),
        (&format!("{name}={}", bench.keystore("node", -1)), LISTENER),
        (&format!("{name}=/nowhere.pem"), LISTENER),
    ];
    bench.refuses(GATE, 1, &file, &mistakes);
    bench.restart_with(1, &file);
    let file = bench.next_file(GATE, 2);
    bench.restart_with(2, &file);
}

/// V6, and a directory that was formatted during the migration.
#[test]
#[ignore = "needs a cluster of its own, so only a slice runs it"]
fn rollback_tries_its_files_and_finds_a_formatted_directory() {
    let mut bench = Bench::on_zookeeper(Login::None);
    let original = bench.file(1);
    bench.migrate_metadata();
    let file = bench.next_file("brokers-migrated", 1);
    bench.restart_with(1, &file);
    bench.until("health", 0);
    bench.refuses("restart", 1, &original, &[("", STEP)]);
    bench.refuses("rollback", 1, &original, &[("", STEP)]);

    let meta = bench.lab.data(1).join("meta.properties");
    let unformatted = fs::read_to_string(&meta).expect("a file");
    fs::write(
        &meta,
        unformatted
            .replace("version=0", "version=1")
            .replace("broker.id", "node.id"),
    )
    .expect("a file");
    let file = bench.next_file("rollback", 1);
    assert!(ids(&bench.ask_with("rollback", 1, &file)["warnings"]).contains(&"directory-formatted"));
    bench.restart_with(1, &file);
    bench.until("health", 0);
    let stop = operator::await_open(&bench.lab, &format!("gate rollback {}", bench.flags)).expect("a step");
    bench.lab.stop(&[CONTROLLER]);
    bench.lab.run_commands(1, &stop["next_actions"][0]);

    bench.refuses("rollback", 1, &original, &[("", DISK)]);
    fs::write(&meta, unformatted).expect("a file");
    bench.lab.eventually(|| bench.require_open("rollback", 1, &original));
    bench.restart_with(1, &original);
}

/// V11: the running release accepts the line, and the next one exits.
#[test]
#[ignore = "needs two clusters of its own, so only a slice runs it"]
fn line_that_only_the_next_release_refuses_closes_the_upgrade() {
    for (running, next, line) in [
        ("3.7.2", "3.9.0", "listeners=CONTROLLER://0.0.0.0:PORT"),
        (KAFKA, "4.4.0", "advertised.listeners="),
    ] {
        let mut bench = Bench::on_kraft(running, Login::None);
        let good = bench.file(CONTROLLER);
        let gate = format!("upgrade {next}");
        let line = line.replace("PORT", &bench.lab.controller(CONTROLLER).port().to_string());
        let wrong = format!("{good}\n{line}\n");
        bench.restart_with(CONTROLLER, &wrong);
        bench.until("health", 0);
        bench.refuses(&gate, CONTROLLER, &good, &[(&line, VALID)]);

        bench.lab.install(CONTROLLER, &Distribution::fetch(next));
        bench.restart_with(CONTROLLER, &wrong);
        bench.lab.await_exit(CONTROLLER);
        bench.restart_with(CONTROLLER, &good);
        bench.until("health", 0);
    }
}

/// V8: the file is the printed one, with the lines that its cautions ask for.
#[test]
#[ignore = "needs a cluster of its own, so only a slice runs it"]
fn printed_file_of_the_controllers_works_with_scram_brokers() {
    const GATE: &str = "quorum-provisioned";
    let mut bench = Bench::on_zookeeper(Login::Scram);
    let addresses = [CONTROLLER, 3002].map(|id| (id, bench.lab.ports.take_local()));
    let voters = addresses.map(|(id, address)| format!("{id}@{address}")).join(",");
    bench.name_controllers(&voters);
    let advice = bench.until(&format!("gate {GATE}"), 0);
    for ((id, address), action) in addresses
        .into_iter()
        .zip(advice["next_actions"].as_array().expect("a list"))
    {
        let file = filled_in(&action["config"]["set"], &bench, id) + &bench.login_lines("INTERNAL");
        bench.lab.add_host(id, None, Some(address), &file);
        bench.format(id);
        let scram = "sasl.mechanism.controller.protocol=SCRAM-SHA-256 + -listener.name.controller.sasl.enabled";
        let mistakes = [
            ("-listener.name.controller.sasl.enabled", VALID),
            (scram, CLUSTER),
            (
                &bench.login_lines("INTERNAL").replace("hushhush", "hushhush-other"),
                LOGIN,
            ),
        ];
        bench.refuses(GATE, id, &file, &mistakes);
        assert_eq!(bench.ask_with(GATE, id, &file)["verdict"], "open");
    }
    wait_ends_after_one_rejected_login(&bench);
    for (id, _) in addresses {
        bench.lab.start(id);
    }
    bench.until("stage quorum-provisioned", 0);
}

fn wait_ends_after_one_rejected_login(bench: &Bench) {
    let rejections = || {
        let logs = [1, 2].map(|id| fs::read_to_string(bench.lab.log(id)).expect("a log"));
        logs.concat().matches("Failed authentication").count()
    };
    let before = rejections();
    let file = bench.lab.folder().join("rejected.properties");
    fs::write(&file, bench.file(CONTROLLER).replace("hushhush", "hushhush-other")).expect("a file");
    let wait = format!(
        "gate quorum-provisioned {CONTROLLER} --server-properties {} --wait",
        file.display()
    );
    assert_eq!(ids(&bench.until(&wait, 2)["problems"]), [LOGIN]);
    // Kafka delays its answer and its log line after a failed login.
    sleep(Duration::from_secs(2));
    assert_eq!(rejections(), before + 1);
}

pub(crate) fn filled_in(set: &Value, bench: &Bench, id: i32) -> String {
    let lines = set.as_object().expect("an object").iter();
    let file: Vec<String> = lines
        .map(|(name, value)| format!("{name}={}\n", value.as_str().expect("a value")))
        .collect();
    file.concat()
        .replace("<empty directory>", &bench.lab.data(id).display().to_string())
        .replace("<user>", "node")
        .replace("<user of kraft-check>", "probe")
        .replace("<its password>", "hushhush")
        .replace("<password>", "hushhush")
}
