//! Migrates a secured cluster and judges every phase with the permissions of four users.

use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::{BrokerMode, ControllerMode};
use crate::harness::phases::{Expected, MIGRATES_METADATA, PhaseTable, ask, run, waits_for, whole};
use crate::harness::security::certificates::Form;
use crate::harness::security::clients::Client;
use crate::harness::tools;
use crate::harness::verdict::Verdict;
use crate::harness::verdict::Verdict::{Complete, NotYet, Refused, Unknown};
use crate::{KAFKA, MIGRATION, POST_MIGRATION};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum User {
    /// Superuser. Uses SCRAM for brokers and controllers.
    Admin,
    /// Has the minimum permissions. Uses SCRAM for brokers and PLAIN for controllers.
    Probe,
    /// Like `Probe`, with a client certificate.
    Owner,
    /// Has no permissions.
    Nobody,
}

const ALL_USERS: [(User, &str); 4] = [
    (User::Admin, "admin"),
    (User::Probe, "probe"),
    (User::Owner, "probe by certificate"),
    (User::Nobody, "nobody"),
];

const fn expect(phase: &'static str, verdicts: [Verdict; 4], why: &'static str) -> Expected {
    Expected { phase, verdicts, why }
}

const ALIKE: &str = "the minimum permissions are sufficient";
const NO_RULES: &str =
    "before the metadata migration, the controllers have no ACLs and report the leader only to superusers";
const UNPROVED: &str =
    "this user can't read the log, and no KRaft broker proves that the controllers belong to this cluster";
const NOT_TOLD: &str = "this user can read the mode of each node, but not the leader";

const EVERY_PHASE: &[Expected] = &[
    expect(
        "pure ZooKeeper, admin",
        [Unknown, NotYet, NotYet, NotYet],
        "no controller responds",
    ),
    expect("pure ZooKeeper, probe", [Unknown, NotYet, NotYet, NotYet], ALIKE),
    expect(
        "pure ZooKeeper, probe by certificate",
        [Unknown, NotYet, NotYet, NotYet],
        ALIKE,
    ),
    expect(
        "pure ZooKeeper, nobody",
        [Unknown, NotYet, NotYet, NotYet],
        "the API versions show the mode of a broker without any permission",
    ),
    expect(
        "controllers up, admin",
        [Complete, NotYet, NotYet, NotYet],
        "the quorum has a leader, and no broker is in migration mode",
    ),
    expect("controllers up, probe", [Unknown, NotYet, NotYet, NotYet], NO_RULES),
    expect(
        "controllers up, probe by certificate",
        [Unknown, NotYet, NotYet, NotYet],
        NO_RULES,
    ),
    expect("controllers up, nobody", [Unknown, NotYet, NotYet, NotYet], NO_RULES),
    expect(
        "one broker flagged, admin",
        [Complete, NotYet, NotYet, NotYet],
        "the other broker is not in migration mode",
    ),
    expect("one broker flagged, probe", [Unknown, NotYet, NotYet, NotYet], NO_RULES),
    expect(
        "one broker flagged, probe by certificate",
        [Unknown, NotYet, NotYet, NotYet],
        NO_RULES,
    ),
    expect(
        "one broker flagged, nobody",
        [Unknown, NotYet, NotYet, NotYet],
        NO_RULES,
    ),
    expect(
        "all in migration mode, admin",
        [Complete, Complete, NotYet, NotYet],
        "Kafka has migrated the metadata, including users and ACLs",
    ),
    expect(
        "all in migration mode, probe",
        [Complete, Complete, NotYet, NotYet],
        ALIKE,
    ),
    expect(
        "all in migration mode, probe by certificate",
        [Refused, Refused, NotYet, NotYet],
        UNPROVED,
    ),
    expect(
        "all in migration mode, nobody",
        [Refused, Refused, NotYet, NotYet],
        NOT_TOLD,
    ),
    expect(
        "one broker on KRaft, admin",
        [Complete, Complete, NotYet, NotYet],
        "the other broker is still in migration mode",
    ),
    expect(
        "one broker on KRaft, probe",
        [Complete, Complete, NotYet, NotYet],
        ALIKE,
    ),
    expect(
        "one broker on KRaft, probe by certificate",
        [Complete, Complete, NotYet, NotYet],
        ALIKE,
    ),
    expect(
        "one broker on KRaft, nobody",
        [Refused, Refused, NotYet, NotYet],
        NOT_TOLD,
    ),
    expect(
        "all brokers on KRaft, admin",
        [Complete, Complete, Complete, NotYet],
        "only the controllers are left",
    ),
    expect(
        "all brokers on KRaft, probe",
        [Complete, Complete, Complete, NotYet],
        ALIKE,
    ),
    expect(
        "all brokers on KRaft, probe by certificate",
        [Complete, Complete, Complete, NotYet],
        ALIKE,
    ),
    expect(
        "all brokers on KRaft, nobody",
        [Refused, Refused, Refused, NotYet],
        "the controllers show their migration flag without any permission",
    ),
    expect("finalized, admin", [Complete; 4], "all stages are complete"),
    expect("finalized, probe", [Complete; 4], ALIKE),
    expect("finalized, probe by certificate", [Complete; 4], ALIKE),
    expect("finalized, nobody", [Refused; 4], NOT_TOLD),
];

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn secured_migration_is_judged_correctly_for_every_user() {
    let kafka = Distribution::fetch(KAFKA);
    let mut walk = PhaseTable::along("secured", EVERY_PHASE, whole);
    let shape = Shape {
        brokers: 2,
        controllers: 3,
        topics: true,
        secured: true,
        ..SMALLEST
    };
    let mut cluster = Cluster::start(&kafka, shape);
    judge(&mut walk, "pure ZooKeeper", &cluster, Form::Jks);

    cluster.provision_controllers();
    judge(&mut walk, "controllers up", &cluster, Form::Pkcs12);
    cluster.restart_broker(1, BrokerMode::Migration);
    judge(&mut walk, "one broker flagged", &cluster, Form::Pem);
    cluster.restart_broker(2, BrokerMode::Migration);
    cluster.await_state(MIGRATION);
    judge(&mut walk, "all in migration mode", &cluster, Form::Jks);
    assert_health(&cluster, Refused);
    cluster.restart_broker(1, BrokerMode::Kraft);
    judge(&mut walk, "one broker on KRaft", &cluster, Form::Pkcs12);
    cluster.restart_broker(2, BrokerMode::Kraft);
    judge(&mut walk, "all brokers on KRaft", &cluster, Form::Pem);
    assert_health(&cluster, Complete);
    for id in cluster.controller_ids() {
        cluster.restart_controller(id, ControllerMode::Finalized);
    }
    cluster.await_state(POST_MIGRATION);
    judge(&mut walk, "finalized", &cluster, Form::Jks);
    walk.end(33);
    assert_doctor_commands_grant_all_permissions(&kafka, &cluster);
}

/// An admin runs the commands that `doctor` prints. The user must then have all required permissions.
fn assert_doctor_commands_grant_all_permissions(kafka: &Distribution, cluster: &Cluster) {
    let probe = run(&["doctor"], &flags(cluster, User::Probe, Form::Pem));
    assert_eq!(probe["exit_code"], 0, "{probe:#}");
    let certificates = cluster.certificates();
    let admin = Client::of("SASL_SSL")
        .trusting(certificates, Form::Pem)
        .by_password("SCRAM-SHA-512", "admin");
    let admin = admin.write_file(cluster.folder(), "of an admin");
    let nobody = flags(cluster, User::Nobody, Form::Pem);
    let mut diagnosis = run(&["doctor"], &nobody);
    assert_eq!(diagnosis["exit_code"], 77, "{diagnosis:#}");
    let restart = || run(&["gate", "restart", "broker/1"], &nobody)["exit_code"].clone();
    // New permissions allow further requests, which can need other permissions.
    for round in 0..4 {
        for line in diagnosis["grants"].as_array().expect("commands") {
            let line = line.as_str().expect("a line");
            // At first, the user sees no topic, so a restart could stop the writes to one.
            if round > 0 || !line.contains("--topic") {
                println!("{line}");
                tools::grants(kafka, cluster, line, &admin);
            }
        }
        if round == 0 {
            assert_eq!(restart(), 77);
        }
        diagnosis = run(&["doctor"], &nobody);
    }
    assert_eq!(restart(), 0);
    assert_eq!(diagnosis["exit_code"], 0, "{diagnosis:#}");
    assert_eq!(Verdict::of(&run(&["stage", "finalized"], &nobody)), Complete);
    assert_eq!(Verdict::of(&run(&["health"], &nobody)), Complete);
}

/// Judges the phase as every user, with stores in this format.
fn judge(walk: &mut PhaseTable, phase: &str, cluster: &Cluster, form: Form) {
    for (who, name) in ALL_USERS {
        let flags = flags(cluster, who, form);
        walk.judge_with(&format!("{phase}, {name}"), &flags);
        // Before the metadata migration, controllers show the leader and the log only to superusers.
        let told = match (phase, who) {
            ("controllers up", User::Admin) => "a-broker-registered",
            ("one broker flagged", User::Admin) => "brokers-flagged broker/2",
            _ => "",
        };
        assert_eq!(waits_for(&ask(MIGRATES_METADATA, &flags)), told, "{phase}, {name}");
    }
}

fn assert_health(cluster: &Cluster, by_certificate: Verdict) {
    for (who, verdict) in [
        (User::Admin, Complete),
        (User::Probe, Complete),
        (User::Owner, by_certificate),
        (User::Nobody, Refused),
    ] {
        let ask = || run(&["health"], &flags(cluster, who, Form::Pem));
        let mut document = ask();
        // The cluster has changed only seconds ago. Missing permissions aren't retryable.
        if document["retryable"] == true {
            println!("{who:?} asks again after: {}", document["summary"]);
            document = ask();
        }
        assert_eq!(Verdict::of(&document), verdict, "{who:?}: {document:#}");
    }
}

fn flags(cluster: &Cluster, who: User, form: Form) -> Vec<String> {
    let mut flags = whole(cluster);
    let certificates = cluster.certificates();
    let sasl = |mechanism, user| {
        Client::of("SASL_SSL")
            .trusting(certificates, form)
            .by_password(mechanism, user)
    };
    let (at_brokers, at_controllers) = match who {
        User::Admin => (sasl("SCRAM-SHA-512", "admin"), sasl("SCRAM-SHA-512", "admin")),
        User::Probe => (sasl("SCRAM-SHA-256", "probe"), sasl("PLAIN", "probe")),
        User::Nobody => (sasl("SCRAM-SHA-512", "nobody"), sasl("PLAIN", "nobody")),
        User::Owner => {
            flags[1] = cluster.brokers_by_certificate();
            let place = flags.iter().position(|flag| flag == "-C").expect("controllers");
            flags[place + 1] = cluster.controllers_by_certificate();
            let owner = Client::of("SSL")
                .trusting(certificates, form)
                .showing(certificates, "probe", form);
            (owner.clone(), owner)
        }
    };
    for (flag, client) in [
        ("--command-config", at_brokers),
        ("--controller-command-config", at_controllers),
    ] {
        let file = client.write_file(cluster.folder(), &format!("{who:?}{flag}"));
        flags.extend([flag.to_owned(), file.display().to_string()]);
    }
    flags
}
