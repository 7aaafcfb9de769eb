//! An operator makes a mistake without asking a gate. `status` names its cause, or the command that does.

mod on_host;
mod rescuer;

use std::fs;

use crate::KAFKA;
use crate::harness::answers::{ids, printed_acceptance};
use crate::harness::ask;
use crate::harness::bench::{
    ACL_AUTHORIZER, Bench, CONTROLLER, FLAG, Login, STANDARD_AUTHORIZER, TOPIC, with_mistakes,
};
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::polling::require;
use crate::health::diagnosis::rescuer::Rescuer;

const MAP: &str = "listener.security.protocol.map";
const VOTERS: &str = "controller.quorum.voters";
const PROTOCOL: &str = "inter.broker.protocol.version";
const USERS: &str = "super.users=User:ANONYMOUS";
/// Sorts before nearly every random id, so an answer that takes the first of two ids is wrong.
const OTHER_CLUSTER: &str = "000000000000000000000A";

/// A cluster with ACLs, and the file of its controller, which doesn't run yet.
fn planned(lines: &str) -> (Rescuer, String) {
    let lines =
        format!("authorizer.class.name={ACL_AUTHORIZER}\n{USERS}\ncontrolled.shutdown.retry.backoff.ms=500\n{lines}\n");
    let lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &[1, 2], &lines);
    let mut bench = Bench::new(lab, Login::None, ACL_AUTHORIZER, "").boot();
    let file = bench.add_controller(CONTROLLER) + &format!("authorizer.class.name={STANDARD_AUTHORIZER}\n{USERS}\n");
    (Rescuer::new(bench), file)
}

fn provisioned() -> Rescuer {
    let (mut rescuer, file) = planned("");
    rescuer.bench.format(CONTROLLER);
    rescuer.restore(CONTROLLER, &file);
    rescuer
}

/// Returns the new file.
fn take_step(rescuer: &mut Rescuer, gate: &str, id: i32) -> String {
    let file = rescuer.bench.next_file(gate, id);
    rescuer.bench.restart_with(id, &file);
    file
}

fn migrate(rescuer: &mut Rescuer) {
    for id in [1, 2] {
        take_step(rescuer, "brokers-in-migration", id);
    }
    rescuer.bench.until("stage brokers-in-migration --health", 0);
}

fn migrated() -> Rescuer {
    let mut rescuer = provisioned();
    migrate(&mut rescuer);
    rescuer
}

fn format_again(rescuer: &mut Rescuer) {
    rescuer.bench.lab.lose_disk(CONTROLLER);
    rescuer.bench.format(CONTROLLER);
}

#[test]
#[ignore = "restarts a node for each mistake, so only a slice runs it"]
fn controller_with_a_wrong_file_or_disk() {
    let (mut rescuer, good) = planned("");
    rescuer.bench.lab.paste(
        CONTROLLER,
        &format!("kafka-storage.sh format -t {OTHER_CLUSTER} -c FILE"),
    );
    rescuer.start_with(CONTROLLER, &good);
    rescuer.names("another cluster id", OTHER_CLUSTER);
    format_again(&mut rescuer);
    rescuer.start_with(CONTROLLER, &with_mistakes(&good, &format!("-{FLAG}")));
    rescuer.names(
        "first start without the flag",
        "first started without the migration flag",
    );
    format_again(&mut rescuer);
    rescuer.restore(CONTROLLER, &good);
    let in_migration = rescuer.bench.next_file("brokers-in-migration", 1);
    let map = format!("{MAP}=CONTROLLER:PLAINTEXT");
    let path = format!("zookeeper.connect={}/other", rescuer.zookeeper);
    rescuer.repairs(
        CONTROLLER,
        &good,
        &[
            (&map, "needs an entry for INTERNAL"),
            (&path, "zookeeper.connect must be"),
        ],
    );
    rescuer.start_with(CONTROLLER, &with_mistakes(&good, "-inter.broker.listener.name"));
    rescuer.start_with(1, &in_migration);
    rescuer.names("-inter.broker.listener.name", "another inter.broker.listener.name");
    rescuer.heals();
    rescuer.finish();
}

#[test]
#[ignore = "restarts a node for each mistake, so only a slice runs it"]
fn broker_with_a_wrong_file_for_migration_mode() {
    let mut rescuer = provisioned();
    let good = rescuer.bench.next_file("brokers-in-migration", 1);
    let controller = rescuer.bench.lab.controller(CONTROLLER);
    let data = rescuer.bench.lab.data(1).display().to_string();
    rescuer.repairs(
        1,
        &good,
        &[
            (&format!("{PROTOCOL}=3.6"), "another protocol version"),
            (&format!("{VOTERS}={CONTROLLER}@127.0.0.1:1"), "127.0.0.1:1"),
            (&format!("{VOTERS}=3002@{controller}"), VOTERS),
            (&format!("-{VOTERS}"), "controller.quorum.voters is missing"),
            ("-controller.listener.names", "controller.listener.names is missing"),
            (&format!("{PROTOCOL}=3.3"), PROTOCOL),
            ("-broker.id", "broker.id must be 1"),
            ("reserved.broker.max.id=0", "broker.id.generation.enable must be false"),
            ("-zookeeper.connect=", "zookeeper.connect is missing"),
            (
                &format!("{MAP}=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT"),
                "needs an entry for CONTROLLER",
            ),
            (
                &format!("authorizer.class.name={STANDARD_AUTHORIZER}"),
                "authorizer.class.name must be",
            ),
            (&format!("-{FLAG}"), "controller.listener.names must be removed"),
        ],
    );

    // The session must outlast the next start, also on a busy machine.
    rescuer.restore(1, &format!("{good}\nzookeeper.session.timeout.ms=40000\n"));
    let lab = &mut rescuer.bench.lab;
    lab.kill(1);
    lab.start(1);
    lab.await_exit(1);
    rescuer.names("start before the old session has ended", "is down");
    rescuer.heals();
    let too_early = format!("process.roles=broker + -{FLAG} + authorizer.class.name={STANDARD_AUTHORIZER}");
    rescuer.repairs(1, &good, &[(&too_early, "process.roles must be removed")]);

    // This case comes last, because the broker keeps the second directory, which the good file lacks.
    let with_new_disk = format!("log.dirs={data},{data}2 + {PROTOCOL}=3.6");
    rescuer.repairs(1, &good, &[(&with_new_disk, PROTOCOL)]);

    rescuer.finish();
}

#[test]
#[ignore = "restarts a node for each mistake, so only a slice runs it"]
fn broker_with_a_wrong_file_for_kraft() {
    let mut rescuer = migrated();
    let in_migration = rescuer.bench.file(1);
    let good = rescuer.bench.next_file("brokers-migrated", 1);
    let controller = rescuer.bench.lab.controller(CONTROLLER);
    rescuer.repairs(
        1,
        &good,
        &[
            (&format!("{FLAG}=true"), FLAG),
            ("-node.id", "node.id must be 1"),
            ("broker.id=7", "broker.id must be 1"),
            ("node.id=7", "node.id must be 1"),
            (&format!("-{VOTERS}"), "controller.quorum.voters is missing"),
            (&format!("{VOTERS}=1@{controller}"), "must not contain 1"),
            ("-controller.listener.names", "controller.listener.names is missing"),
            (
                &format!("{MAP}=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT"),
                "needs an entry for CONTROLLER",
            ),
            (
                "control.plane.listener.name=PLAINTEXT",
                "control.plane.listener.name must be removed",
            ),
            (
                &format!("authorizer.class.name={ACL_AUTHORIZER}"),
                "authorizer.class.name must be",
            ),
        ],
    );
    rescuer.repairs(1, &in_migration, &[(&format!("{PROTOCOL}=3.8"), "protocol")]);
    rescuer.finish();
}

#[test]
#[ignore = "restarts a node for each mistake, so only a slice runs it"]
fn broker_with_a_wrong_listener_plug_in_or_disk() {
    let mut rescuer = migrated();
    let good = rescuer.bench.next_file("brokers-migrated", 1);
    let lab = &mut rescuer.bench.lab;
    let source = format!("package example; public class SiteAuthorizer extends {ACL_AUTHORIZER} {{}}");
    fs::write(lab.folder().join("SiteAuthorizer.java"), source).expect("a file");
    lab.paste(
        1,
        &format!(
            "javac --release 17 -cp '{}' -d plug-ins SiteAuthorizer.java",
            lab.software(1).class_path().display()
        ),
    );
    let listeners = good
        .lines()
        .rfind(|line| line.starts_with("listeners="))
        .expect("listeners");
    let port = lab.ports.take_local();
    let data = lab.data(1).display().to_string();
    let meta = lab.data(1).join("meta.properties");
    rescuer.explains(
        1,
        &good,
        &[
            (
                &format!("{listeners},CONTROLLER://{port}"),
                "also the listener of the controllers",
            ),
            ("authorizer.class.name=example.SiteAuthorizer", "example.SiteAuthorizer"),
            (&format!("log.dirs={data},{data}2"), "has no meta.properties"),
            ("-authorizer.class.name", "has no authorizer"),
        ],
    );
    let identity = fs::read_to_string(&meta).expect("a file");
    rescuer.stop(1);
    fs::remove_file(&meta).expect("a file");
    rescuer.start_with(1, &good);
    rescuer.names("no meta.properties", "has data, but no meta.properties");
    fs::write(&meta, format!("{identity}\ncluster.id={OTHER_CLUSTER}\n")).expect("a file");
    rescuer.start_with(1, &good);
    rescuer.names("another cluster.id in meta.properties", OTHER_CLUSTER);

    rescuer.stop(1);
    fs::write(&meta, identity).expect("a file");
    rescuer.restore(1, &good);
    let next = rescuer.bench.next_file("brokers-migrated", 2);
    rescuer.stop(2);
    rescuer.bench.closed(
        "brokers-migrated",
        2,
        &with_mistakes(&next, "-node.id"),
        (2, "node.id must be 2"),
    );
    rescuer.finish();
}

#[test]
#[ignore = "restarts a node for each mistake, so only a slice runs it"]
fn finalization_with_wrong_files() {
    let mut rescuer = provisioned();
    let original = rescuer.bench.file(1);
    migrate(&mut rescuer);
    let [on_kraft, _] = [1, 2].map(|id| take_step(&mut rescuer, "brokers-migrated", id));
    let good = rescuer.bench.next_file("finalized", CONTROLLER);
    let without_authorizer = with_mistakes(&good, "-authorizer.class.name");
    rescuer.bench.closed(
        "finalized",
        CONTROLLER,
        &without_authorizer,
        (2, "authorizer.class.name is gone"),
    );
    let flagged = rescuer.bench.file(CONTROLLER);
    rescuer.explains(
        CONTROLLER,
        &flagged,
        &[("-zookeeper.connect", "zookeeper.connect is missing")],
    );
    rescuer.repairs(
        CONTROLLER,
        &good,
        &[(
            &format!("authorizer.class.name={ACL_AUTHORIZER}"),
            "authorizer.class.name must be",
        )],
    );
    rescuer.start_with(CONTROLLER, &without_authorizer);
    rescuer.names("-authorizer.class.name", "has no authorizer");
    for question in ["health", "stage finalized --health"] {
        assert!(ids(&rescuer.bench.until(question, 1)["problems"]).contains(&"controller-has-authorizer"));
    }
    rescuer.heals();
    rescuer.start_with(1, &original);
    rescuer.names("the file from before the migration", "still uses ZooKeeper");
    rescuer.heals();
    let merged = format!(
        "process.roles=broker,controller + metadata.log.dir={}",
        rescuer.bench.lab.data(CONTROLLER).display()
    );
    rescuer.explains(1, &on_kraft, &[(&merged, "controller")]);
    rescuer.finish();
}

#[test]
#[ignore = "restarts a node for each mistake, so only a slice runs it"]
fn passwords_that_only_zookeeper_has() {
    let (mut rescuer, good) = planned("password.encoder.secret=hushhush");
    let lab = &mut rescuer.bench.lab;
    let store = lab.folder().join("keys.p12").display().to_string();
    lab.try_paste(
        1,
        &format!("keytool -genkeypair -keyalg EC -dname CN=node -storepass hushhush -keystore {store}"),
    )
    .expect("a keystore");
    let password = "listener.name.secured.ssl.keystore.password=hushhush";
    let port = lab.ports.take_local();
    let original = rescuer.bench.file(1);
    let listeners = original
        .lines()
        .rfind(|line| line.starts_with("listeners="))
        .expect("listeners");
    let secured = format!(
        "{original}\n{listeners},SECURED://{port}\n{MAP}=PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,SECURED:SSL\n\
         listener.name.secured.ssl.keystore.location={store}\n{password}\n"
    );
    rescuer.bench.restart_with(1, &secured);
    let lab = &rescuer.bench.lab;
    lab.try_paste(
        1,
        &format!(
            "kafka-configs.sh --bootstrap-server {} --alter --broker 1 --add-config {password}",
            lab.broker(1)
        ),
    )
    .expect("a setting");
    rescuer.bench.format(CONTROLLER);
    rescuer.start_with(CONTROLLER, &good);
    rescuer
        .bench
        .until_blocked_by("gate brokers-in-migration", "controller-has-secret");
    rescuer.names("-password.encoder.secret", "has no password.encoder.secret");
    rescuer.heals();
    migrate(&mut rescuer);
    let on_kraft = rescuer.bench.next_file("brokers-migrated", 1);
    rescuer.explains(
        1,
        &on_kraft,
        &[("-listener.name.secured.ssl.keystore.password", "password")],
    );
    rescuer.finish();
}

#[test]
#[ignore = "restarts a node for each mistake, so only a slice runs it"]
fn empty_znode_and_a_disk_that_was_formatted_for_kraft() {
    let (mut rescuer, good) = planned("");
    let original = rescuer.bench.file(1);
    let meta = rescuer.bench.lab.data(1).join("meta.properties");
    rescuer.stop(1);
    rescuer.bench.lab.paste(
        1,
        &format!(
            "sed -i.old 's/version=0/version=1/; s/broker.id/node.id/' {}",
            meta.display()
        ),
    );
    rescuer.start_with(1, &original);
    rescuer.names("a disk from the migration, after a rollback", "formatted for KRaft");
    fs::rename(meta.with_extension("properties.old"), meta).expect("a file");
    rescuer.heals();
    // Kafka 3.9.2 repairs the znode itself (KAFKA-19480).
    rescuer.bench.lab.install(CONTROLLER, &Distribution::fetch("3.9.1"));
    rescuer.bench.lab.paste(
        1,
        &format!("zookeeper-shell.sh {} create /migration", rescuer.zookeeper),
    );
    rescuer.bench.format(CONTROLLER);
    rescuer.start_with(CONTROLLER, &good);
    rescuer.names("an empty /migration", "it is empty");
    for question in ["plan", "gate brokers-in-migration 1"] {
        assert_eq!(
            ids(&rescuer.bench.until(question, 2)["problems"]),
            ["no-migration-znode"]
        );
    }
    rescuer.heals();
    migrate(&mut rescuer);
    rescuer.finish();
}

#[test]
#[ignore = "restarts a node for each mistake, so only a slice runs it"]
fn new_broker_without_the_flag_and_a_power_failure() {
    let mut rescuer = provisioned();
    let original = rescuer.bench.file(1);
    migrate(&mut rescuer);
    let lab = &mut rescuer.bench.lab;
    let address = lab.ports.take_local();
    let inner = lab.ports.take_local();
    let file = format!(
        "{original}\nbroker.id=4\nlog.dirs={}\nlisteners=PLAINTEXT://{address},INTERNAL://{inner}\n",
        lab.data(4).display()
    );
    // No question gets its address.
    lab.add_host(4, None, None, &file);
    lab.start(4);
    lab.eventually(|| ask::api_versions(address).map_err(|error| error.to_string()));
    rescuer.names(
        "a new broker without the flag",
        "broker 4 doesn't have the migration flag",
    );
    rescuer.stop(4);
    assert!(rescuer.bench.lab.write(TOPIC));
    for id in rescuer.bench.lab.ids() {
        rescuer.bench.lab.kill(id);
    }
    rescuer.bench.flags = format!("--zookeeper {}", rescuer.zookeeper);
    let answer = rescuer.names("a power failure", "ZooKeeper is down");
    assert_eq!(ids(&answer["next_actions"]), ["start-zookeeper", "start-cluster"]);
    rescuer.bench.lab.start(ZOOKEEPER_IDS[0]);
    rescuer.bench.lab.eventually(|| {
        let action = &rescuer.bench.ask("gate rollback")["next_actions"][0];
        require(
            action["text"]
                .to_string()
                .contains("Start the controllers, and then the brokers"),
            || action.to_string(),
        )
    });
    for id in [CONTROLLER, 1, 2] {
        rescuer.start_with(id, &rescuer.bench.file(id));
    }
    rescuer.heals();
    assert_eq!(rescuer.bench.lab.records(TOPIC), 1);
    rescuer.finish();
}

/// Nothing is left to compare the file with, and all brokers would exit after the restart.
#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn file_that_was_edited_in_place_keeps_the_super_user_of_the_nodes() {
    let mut rescuer = migrated();
    for id in [1, 2] {
        take_step(&mut rescuer, "brokers-migrated", id);
    }
    let good = rescuer.bench.next_file("finalized", CONTROLLER);
    let file = rescuer.bench.lab.file(CONTROLLER);
    let gate = format!("gate finalized {CONTROLLER} --server-properties {}", file.display());

    fs::write(&file, good.replace(USERS, "super.users=User:admin")).expect("a written file");
    let closed = rescuer.bench.ask(&gate);
    assert_eq!(
        (&closed["exit_code"], ids(&closed["problems"])),
        (&2.into(), vec!["file-fits-cluster"]),
        "{closed:#}"
    );

    fs::write(&file, &good).expect("a written file");
    // Kafka hides the former value, so any of these users could be new.
    let doubt = printed_acceptance(&rescuer.bench.until(&gate, 2)).expect("an acceptance");
    assert!(doubt.starts_with("file-adds-no-access:"), "{doubt}");
    rescuer.bench.until(&format!("{gate} --accept {doubt}"), 0);
    rescuer.bench.restart_with(CONTROLLER, &good);
    rescuer.bench.until("stage finalized --health", 0);
    rescuer.finish();
}
