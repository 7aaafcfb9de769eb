//! No gate is open before harm that can't be undone. A consumer shows that the harm is real, once a person has accepted it.

use std::fs;
use std::time::Duration;

use serde_json::Value;

use crate::KAFKA;
use crate::harness::answers::{ids, printed_acceptance};
use crate::harness::bench::{Bench, CONTROLLER, Login, TOPIC, with_mistakes};
use crate::harness::binary;
use crate::harness::distribution::Distribution;
use crate::harness::jvm::Jvm;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS, new_folder};
use crate::harness::network::{self, Filter};
use crate::harness::polling::require;
use crate::harness::two_brokers::TwoBrokers;
use crate::migration::topic_ids::drop_id;
use crate::rollback::takeovers::{create_filled_topic, has_records};

pub(super) const BROKERS: [i32; 2] = [1, 2];
pub(super) const RECORDS: usize = 20;
pub(super) const TO_KRAFT: &str = "brokers-migrated";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";

pub(super) fn fill(bench: &Bench) {
    for _ in 0..RECORDS {
        assert!(bench.lab.write(TOPIC));
    }
}

/// The number of records that Kafka's consumer gets with these client properties at the listener `INTERNAL`.
pub(super) fn consumed(bench: &Bench, properties: &str) -> usize {
    let lab = &bench.lab;
    let [file, output] = ["consumer.properties", "consumer.log"].map(|name| lab.folder().join(name));
    fs::write(&file, properties).expect("a written file");
    fs::write(&output, "").expect("an empty file");
    let port = lab.ports_of(1).into_iter().find(|port| *port != lab.broker(1).port());
    let options = format!(
        "--bootstrap-server 127.0.0.1:{} --consumer.config {} --topic {TOPIC} --partition 0 --offset earliest \
         --max-messages {RECORDS} --timeout-ms 15000",
        port.expect("a second listener"),
        file.display()
    );
    let mut java = lab.java(1);
    java.arg("org.apache.kafka.tools.consumer.ConsoleConsumer");
    java.args(options.split(' '));
    // A consumer that is refused fails.
    let _ = Jvm::start(java, &output).finish(Duration::from_mins(1));
    let output = fs::read_to_string(output).expect("the output");
    assert!(output.contains("Processed a total of"), "{output}");
    output.lines().filter(|line| *line == "record").count()
}

/// Waits until only this check blocks the file. Later questions have the printed acceptance.
fn accept_refusal(bench: &mut Bench, gate: &str, file: &str, check: &str) -> Value {
    let closed = bench.lab.eventually(|| {
        let answer = bench.ask_with(gate, 1, file);
        assert_ne!(answer["exit_code"], 0, "{answer:#}");
        let is_blocked = answer["exit_code"] == 2 && ids(&answer["problems"]) == [check];
        require(is_blocked, || format!("{answer:#}")).map(|()| answer)
    });
    let acceptance = printed_acceptance(&closed).expect("an acceptance");
    bench.flags = format!("{} --accept {acceptance}", bench.flags);
    closed
}

fn restart_through_gate(bench: &mut Bench, gate: &str, id: i32, file: &str) {
    bench.lab.eventually(|| bench.require_open(gate, id, file));
    bench.restart_with(id, file);
}

/// `lines` are added to the next file of each node.
pub(super) fn take_step(bench: &mut Bench, gate: &str, nodes: &[i32], lines: &str) {
    for id in nodes {
        let file = bench.next_file(gate, *id) + lines;
        restart_through_gate(bench, gate, *id, &file);
    }
    bench.until(&format!("stage {gate} --health"), 0);
}

fn finalize(bench: &mut Bench) {
    take_step(bench, "finalized", &[CONTROLLER], "");
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn file_that_deletes_records_needs_an_acceptance() {
    let mut bench = Bench::on_zookeeper(Login::None);
    fill(&bench);
    bench.migrate_metadata();
    let lines = "\nlog.retention.ms=1000\nlog.retention.check.interval.ms=500\n";
    let file = bench.next_file(TO_KRAFT, 1) + lines;
    accept_refusal(&mut bench, TO_KRAFT, &file, "file-keeps-records");
    assert_eq!(consumed(&bench, ""), RECORDS);

    take_step(&mut bench, TO_KRAFT, &BROKERS, lines);
    finalize(&mut bench);
    bench
        .lab
        .eventually(|| require(consumed(&bench, "") == 0, || "records are left".to_owned()));
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn brokers_that_keep_the_flag_finish_with_one_acceptance() {
    let mut bench = Bench::on_zookeeper(Login::None);
    fill(&bench);
    bench.migrate_metadata();
    let flag = "\nzookeeper.metadata.migration.enable=true\n";
    let lines = format!("{flag}zookeeper.connect={}\n", bench.zookeeper());
    let next = bench.next_file(TO_KRAFT, 1);
    accept_refusal(&mut bench, TO_KRAFT, &format!("{next}{lines}"), "file-drops-flag");
    let without_zookeeper = bench.ask_with(TO_KRAFT, 1, &format!("{next}{flag}"));
    assert_eq!(
        ids(&without_zookeeper["problems"]),
        ["file-is-valid"],
        "{without_zookeeper:#}"
    );

    take_step(&mut bench, TO_KRAFT, &BROKERS, &lines);
    finalize(&mut bench);
    assert_eq!(consumed(&bench, ""), RECORDS);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn file_that_widens_access_needs_an_acceptance() {
    let mut bench = Bench::on_zookeeper(Login::Tls);
    fill(&bench);
    let of_guest = format!(
        "security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.location={}\n\
         ssl.truststore.type=PEM\nssl.truststore.location={}\n",
        bench.keystore("guest", 1),
        bench.lab.folder().join("ca.pem").display()
    );
    for mistake in [
        "-authorizer.class.name",
        "-listener.name.internal.ssl.client.auth",
        "super.users=User:ANONYMOUS;User:CN=node;User:node;User:CN=guest",
    ] {
        let answer = bench.ask_with("restart", 1, &with_mistakes(&bench.file(1), mistake));
        assert_eq!(answer["exit_code"], 2, "{answer:#}");
        assert!(ids(&answer["problems"]).contains(&"file-adds-no-access"), "{answer:#}");
    }
    bench.migrate_metadata();
    let lines = "\nallow.everyone.if.no.acl.found=true\n";
    let file = bench.next_file(TO_KRAFT, 1) + lines;
    accept_refusal(&mut bench, TO_KRAFT, &file, "file-adds-no-access");
    assert_eq!(consumed(&bench, &of_guest), 0);

    take_step(&mut bench, TO_KRAFT, &BROKERS, lines);
    assert_eq!(consumed(&bench, &of_guest), RECORDS);
    finalize(&mut bench);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn backup_shows_the_super_users_of_a_file_that_was_edited_in_place() {
    let mut bench = Bench::on_zookeeper(Login::Tls);
    let (file, before) = (bench.lab.file(1).display().to_string(), bench.file(1));
    bench
        .lab
        .paste(1, &format!("cp -p {file} {file}.kept && cp {file} {file}.late"));
    let gate = format!("gate restart 1 --server-properties {file}");
    let with_backup = |suffix| format!("{gate} --former-properties {file}.{suffix}");

    fs::write(&file, format!("{before}\nnum.io.threads=9\n")).expect("a file");
    bench.until(&with_backup("kept"), 0);
    // The gate has the logins of the other two super users.
    let doubt = bench.ask(&format!("{gate} --wait"));
    assert_eq!(
        (&doubt["exit_code"], &doubt["wait"]["probes"]),
        (&2.into(), &1.into()),
        "{doubt:#}"
    );
    assert!(
        doubt["summary"].to_string().contains("rights to User:node, and"),
        "{doubt:#}"
    );
    let late = bench.ask(&with_backup("late"));
    assert!(
        late["summary"].to_string().contains("written after the start"),
        "{late:#}"
    );

    fs::write(&file, before.replace(";User:node", "")).expect("a file");
    bench.until(&gate, 0);

    fs::write(&file, before.replace("User:node", "User:node;User:stranger")).expect("a file");
    let closed = bench.until_blocked_by(&with_backup("kept"), "file-adds-no-access");
    assert!(
        closed["summary"].to_string().contains("rights to User:stranger"),
        "{closed:#}"
    );

    bench.lab.kill(1);
    bench.lab.await_end_of_session(1);
    let closed = bench.until_blocked_by(&with_backup("kept"), "file-adds-no-access");
    assert!(closed["summary"].to_string().contains("newly gives"), "{closed:#}");
    assert_eq!(bench.ask(&gate)["exit_code"], 2);
    fs::write(&file, &before).expect("a file");
    bench.until(&with_backup("kept"), 0);

    // A crash leaves a lock file. Only a start after a clean stop creates one that is newer than the unchanged file.
    bench.restart_with(1, &before);
    bench.restart_with(1, &before);
    bench.lab.kill(1);
    bench.until(&gate, 0);
}

#[test]
#[ignore = "needs a firewall, so only a slice runs it"]
fn metadata_migration_needs_a_zookeeper_that_was_read() {
    network::isolated(&[KAFKA], || {
        let mut cluster = TwoBrokers::on_zookeeper("hidden-zookeeper");
        let port = cluster.zookeeper.port();
        // With a loopback address of ZooKeeper, kraft-check would know that it runs on the host of a broker.
        network::name_hosts("127.0.0.1 zookeeper.example", cluster.lab.folder());
        cluster.provision_for_gates();
        for id in [1, 2, CONTROLLER] {
            cluster
                .lab
                .append(id, &format!("zookeeper.connect=zookeeper.example:{port}"));
            cluster.restart(&[id]);
            cluster.lab.until(&format!("health {}", cluster.flags), 0);
        }
        create_filled_topic(&mut cluster, "parcels");
        drop_id(&cluster, "parcels");
        let gate = format!("gate brokers-in-migration {}", cluster.flags);
        network::cut(network::ASKER, [port], Filter::Drop);
        let closed = cluster.lab.until(&gate, 3);
        for answer in [&closed, &cluster.lab.until(&format!("plan {}", cluster.flags), 3)] {
            assert!(
                ids(&answer["next_actions"]).contains(&"ask-near-zookeeper"),
                "{answer:#}"
            );
        }
        cluster.lab.until("gate restart 1", 0);

        // As on the host of a broker.
        network::heal();
        cluster.lab.until(&gate, 2);
        assert_eq!(cluster.follow("plan"), ["restore-topic-ids"]);

        network::cut(network::ASKER, [port], Filter::Drop);
        let acceptance = printed_acceptance(&closed).expect("an acceptance");
        cluster.lab.until(&format!("{gate} --accept {acceptance}"), 0);
        // These gates get the file of a broker, so they run on its host.
        network::heal();
        cluster.take_step("brokers-in-migration");
        cluster.take_step(TO_KRAFT);
        cluster.take_step("finalized");
        cluster.lab.until("stage finalized --health", 0);
        assert!(has_records(&cluster, "parcels") && cluster.finish().is_empty());
    });
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn users_that_changed_only_in_zookeeper_need_an_acceptance() {
    let lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &BROKERS, "zookeeper.set.acl=true");
    let jaas = lab.folder().join("jaas.conf");
    let write_jaas = |password: &str| {
        let module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
        let server = format!("Server {{ {module} user_node=\"hushhush-ä\"; }};");
        let client = format!("Client {{ {module} username=\"node\" password=\"{password}\"; }};");
        fs::write(&jaas, format!("{server}\n{client}")).expect("a file");
    };
    write_jaas("hushhush-ä");
    let provider = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider";
    lab.append(ZOOKEEPER_IDS[0], provider);
    let mut bench = Bench::new(lab, Login::Plain, "", "");
    bench.lab.jvm_option = Some(format!("-Djava.security.auth.login.config={}", jaas.display()));
    let lines = format!(
        "listener.name.internal.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256\n\
         listener.name.internal.scram-sha-256.sasl.jaas.config={SCRAM};"
    );
    for id in BROKERS {
        bench
            .lab
            .append(id, &format!("{lines}\n{}", bench.login_lines("CONTROLLER")));
    }
    let mut bench = bench.boot();
    fill(&bench);
    let change = |bench: &Bench, user: &str, option: &str| {
        let login = format!("JAVA_TOOL_OPTIONS=-Djava.security.auth.login.config={}", jaas.display());
        let tool = format!("{login} kafka-configs.sh --zookeeper {} --alter", bench.zookeeper());
        let command = format!("{tool} --entity-type users --entity-name {user} {option} >/dev/null");
        bench.lab.try_paste(1, &command).expect("a changed user");
    };
    for user in ["revoked", "rotated", "unchanged"] {
        change(&bench, user, "--add-config 'SCRAM-SHA-256=[password=hushhush]'");
    }
    write_jaas("hushhush-wrong");
    let closed = bench.ask_with("restart", 1, &bench.file(1));
    assert!(
        closed["summary"].to_string().contains("password of node is rejected"),
        "{closed:#}"
    );
    write_jaas("hushhush-ä");
    bench.migrate_metadata();
    let file = bench.next_file(TO_KRAFT, 1);
    change(&bench, "revoked", "--delete-config SCRAM-SHA-256");
    change(&bench, "rotated", "--add-config 'SCRAM-SHA-256=[password=hushhush2]'");

    let summary = accept_refusal(&mut bench, TO_KRAFT, &file, "same-access")["summary"].to_string();
    let is_named = ["revoked", "rotated", "unchanged"].map(|user| summary.contains(user));
    assert_eq!(is_named, [true, true, false], "{summary}");
    let of_revoked = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n\
         sasl.jaas.config={SCRAM} username=revoked password=hushhush;"
    );
    assert_eq!(consumed(&bench, &of_revoked), 0);

    take_step(&mut bench, TO_KRAFT, &BROKERS, "");
    assert_eq!(consumed(&bench, &of_revoked), RECORDS);
    finalize(&mut bench);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn finalization_needs_a_soak_period() {
    let mut bench = Bench::on_zookeeper(Login::None);
    fill(&bench);
    bench.migrate_metadata();
    take_step(&mut bench, TO_KRAFT, &BROKERS, "");
    bench.until("gate finalized", 0);
    let lab = &bench.lab;
    let ask = |flags: &str| -> Value {
        let mut command = binary::command();
        command.env_remove(binary::SOAK).current_dir(lab.folder());
        command.args(lab.command(&format!("gate finalized {CONTROLLER} {}{flags}", bench.flags)));
        serde_json::from_slice(&binary::output(&mut command).stdout).expect("one document")
    };
    let closed = ask("");
    assert_eq!(ids(&closed["problems"]), ["soak-period-set"], "{closed:#}");
    lab.run_commands(CONTROLLER, &closed["next_actions"][0]);
    assert_eq!(ask(" --since soak.json --soak 72h")["exit_code"], 1);
    assert_eq!(ask(" --soak 0")["exit_code"], 0);

    let (old, next) = (bench.file(CONTROLLER), bench.next_file("finalized", CONTROLLER));
    let draft = lab.folder().join("draft.properties");
    for (file, code) in [(draft, 1), (lab.file(CONTROLLER), 2)] {
        fs::write(&file, &next).expect("a file");
        let answer = ask(&format!(
            " --since soak.json --soak 72h --server-properties {}",
            file.display()
        ));
        assert_eq!(answer["exit_code"], code, "{answer:#}");
    }
    fs::write(lab.file(CONTROLLER), old).expect("a file");
    lab.eventually(|| {
        let answer = ask(" --since soak.json --soak 2s");
        require(answer["exit_code"] == 0, || format!("{answer:#}"))
    });
    finalize(&mut bench);
    assert_eq!(consumed(&bench, ""), RECORDS);
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn temporary_metadata_moves_before_the_finalization() {
    let mut bench = Bench::on_zookeeper(Login::None);
    fill(&bench);
    let temporary = new_folder();
    let lasting_file = bench.add_controller(CONTROLLER);
    bench
        .lab
        .append(CONTROLLER, &format!("log.dirs={}/data", temporary.display()));
    bench.format(CONTROLLER);
    bench.lab.start(CONTROLLER);
    bench.until("gate brokers-in-migration", 0);
    assert!(ids(&bench.until("plan", 0)["warnings"]).contains(&"temporary-metadata"));
    take_step(&mut bench, "brokers-in-migration", &BROKERS, "");
    take_step(&mut bench, TO_KRAFT, &BROKERS, "");
    let closed = bench.until_blocked_by("gate finalized", "metadata-is-durable");
    let acceptance = printed_acceptance(&closed).expect("an acceptance");
    bench.until(&format!("gate finalized --accept {acceptance}"), 0);

    bench.until(&format!("gate restart {CONTROLLER}"), 0);
    bench.lab.stop(&[CONTROLLER]);
    let command = format!("mv -T {0}/data {CONTROLLER}/data && rmdir {0}", temporary.display());
    bench.lab.paste(CONTROLLER, &command);
    bench.restart_with(CONTROLLER, &lasting_file);
    finalize(&mut bench);
    assert_eq!(consumed(&bench, ""), RECORDS);
}
