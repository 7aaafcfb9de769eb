//! The controllers take over the rules of the brokers, and later have the only copy of the metadata.

use kraft_check::facts::subject::Subject::Controller;
use kraft_check::kafka::{Error, ErrorKind};
use kraft_check::probe::snapshot::trial::{Directory, DirectoryContent, DiskUsage, Host};
use kraft_check::probe::snapshot::{NodeKind, OpenListener, Snapshot, Waiver};
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::plan::{Times, plan};
use kraft_check::report::{FindingStatus, Report, Verdict};

use crate::harness::acceptance::{assert_needs_acceptance, closing_checks};
use crate::harness::gates::gate;
use crate::harness::next_file::{trial, with_file};
use crate::verdicts::migration::gates::snapshot;
use crate::verdicts::upgrade::to_kafka_4::{nodes, set};

/// `ConfigSource` of a line in the file.
const IN_FILE: i8 = 4;

async fn with_line(phase: &str, kind: NodeKind, name: &str, value: &str) -> Snapshot {
    let mut snapshot = snapshot(phase).await;
    nodes(&mut snapshot, kind).for_each(|node| set(node, name, value, IN_FILE));
    snapshot
}

/// As before Kafka 3.7.
fn without_settings_of_controllers(mut snapshot: Snapshot) -> Snapshot {
    for controller in nodes(&mut snapshot, NodeKind::Controller) {
        controller.configs.result = Err(Error::new(ErrorKind::NotListed, "the node lacks DescribeConfigs"));
    }
    snapshot
}

fn migrate(snapshot: &Snapshot) -> Report {
    gate(STAGES[1], None, snapshot)
}

fn finalize(snapshot: &Snapshot) -> Report {
    gate(STAGES[3], None, snapshot)
}

#[tokio::test(start_paused = true)]
async fn weaker_controller_closes_the_metadata_migration() {
    let weaker = with_line(
        "quorum-up",
        NodeKind::Controller,
        "unclean.leader.election.enable",
        "true",
    )
    .await;
    assert_needs_acceptance(
        migrate,
        &weaker,
        Verdict::Blocked,
        Waiver::Id("controller-is-as-strict"),
    );
}

#[tokio::test(start_paused = true)]
async fn unreported_settings_only_matter_if_the_brokers_restrict_something() {
    let plain = without_settings_of_controllers(snapshot("quorum-up").await);
    assert_eq!(migrate(&plain).verdict, Verdict::Complete);
    let restricted = with_line("quorum-up", NodeKind::Broker, "delete.topic.enable", "false").await;
    let restricted = without_settings_of_controllers(restricted);
    assert_needs_acceptance(
        migrate,
        &restricted,
        Verdict::Unknown,
        Waiver::Id("controllers-compared"),
    );
}

#[tokio::test(start_paused = true)]
async fn plan_is_ready_for_restricted_brokers_without_controllers() {
    let authorizer = "kafka.security.authorizer.AclAuthorizer";
    for (name, value) in [("authorizer.class.name", authorizer), ("delete.topic.enable", "false")] {
        let mut snapshot = with_line("nothing-begun", NodeKind::Broker, name, value).await;
        for probe in &mut snapshot.probes {
            probe.nodes.retain(|node| node.node_kind == NodeKind::Broker);
        }
        let answer = plan(&snapshot, Times::default());
        assert_eq!(answer.verdict, Verdict::Complete, "{name}: {}", answer.summary);
    }
}

#[tokio::test(start_paused = true)]
async fn temporary_metadata_closes_the_finalization() {
    for (name, value) in [
        ("log.dirs", "/tmp/kraft-controller-logs"),
        ("log.dirs", "/var/tmp/kafka,/data"),
        ("metadata.log.dir", "/dev/shm/metadata"),
    ] {
        let snapshot = with_line("broker-3-on-kraft", NodeKind::Controller, name, value).await;
        assert_needs_acceptance(finalize, &snapshot, Verdict::Blocked, Waiver::Id("metadata-is-durable"));
    }
    let lasting = with_line("broker-3-on-kraft", NodeKind::Controller, "log.dirs", "/tmpdata,/tmp/b").await;
    assert_eq!(finalize(&lasting).verdict, Verdict::Complete);
    let unreported = without_settings_of_controllers(lasting);
    assert_needs_acceptance(
        finalize,
        &unreported,
        Verdict::Unknown,
        Waiver::Id("metadata-is-durable"),
    );
}

#[tokio::test(start_paused = true)]
async fn temporary_metadata_closes_no_other_step() {
    let temporary = async |phase| with_line(phase, NodeKind::Controller, "log.dirs", "/tmp/metadata").await;
    let early = temporary("quorum-up").await;
    for report in [plan(&early, Times::default()), migrate(&early)] {
        assert!(report.verdict.is_yes(), "{}", report.summary);
        assert!(report.warnings.iter().any(|it| it.id == "temporary-metadata"));
    }
    let begun = temporary("controller-3001-without-the-flag").await;
    let open = finalize(&begun);
    assert_eq!(closing_checks(&open), [""; 0]);
    assert!(open.warnings.iter().all(|it| it.id != "temporary-metadata"));
}

#[tokio::test(start_paused = true)]
async fn next_file_of_a_controller_decides_where_its_metadata_will_be() {
    let in_file = |cluster: &Snapshot, path: &str, real_path: Option<&str>| {
        let file = format!("process.roles=controller\nnode.id=3001\nlog.dirs={path}");
        let mut snapshot = with_file(cluster, 3001, Some(&file), &file);
        let usage = DiskUsage {
            real_path: real_path.map(ToOwned::to_owned),
            ..DiskUsage::default()
        };
        let directory = Directory {
            path: path.to_owned(),
            content: DirectoryContent::WithoutMeta,
            usage,
        };
        trial(&mut snapshot).host = Some(Host {
            directories: vec![directory],
            ..Host::default()
        });
        snapshot.expected.any_order = true;
        let answer = gate(STAGES[3], Some(Controller(3001)), &snapshot);
        let objections = answer.findings.iter().filter(|it| it.id == "metadata-is-durable");
        let closing = objections.filter(|it| it.status < FindingStatus::Skipped);
        closing.map(|it| it.subject).collect::<Vec<_>>()
    };
    // The other controllers don't report their directories, so the gate of each one judges its own file.
    let unreported = without_settings_of_controllers(snapshot("broker-3-on-kraft").await);
    assert_eq!(in_file(&unreported, "/data", None), []);
    assert_eq!(in_file(&unreported, "/tmp/metadata", None), [Controller(3001)]);
    assert_eq!(in_file(&unreported, "/data", Some("/tmp/metadata")), [Controller(3001)]);

    let reported = with_line("broker-3-on-kraft", NodeKind::Controller, "log.dirs", "/tmp/metadata").await;
    assert_eq!(in_file(&reported, "/data", None), [Controller(3002), Controller(3003)]);
}

#[tokio::test(start_paused = true)]
async fn controller_may_only_allow_everyone_if_the_brokers_do_or_have_no_authorizer() {
    const NAME: &str = "allow.everyone.if.no.acl.found";
    for (of_brokers, of_controllers, is_doubt) in [
        (&["authorizer.class.name"][..], &[NAME][..], true),
        (&["authorizer.class.name"], &[], false),
        (&["authorizer.class.name", NAME], &[NAME], false),
        (&[], &[NAME], false),
    ] {
        let mut snapshot = snapshot("quorum-up").await;
        for (kind, names) in [(NodeKind::Broker, of_brokers), (NodeKind::Controller, of_controllers)] {
            for node in nodes(&mut snapshot, kind) {
                for name in names {
                    set(node, name, "true", IN_FILE);
                }
            }
        }
        let is_closed = closing_checks(&migrate(&snapshot)).contains(&"controller-is-as-strict");
        assert_eq!(is_closed, is_doubt, "{of_brokers:?}, {of_controllers:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn controllers_only_admit_strangers_who_have_all_rights_already() {
    let cluster = snapshot("quorum-up").await;
    let with_rights = |may_alter| {
        let mut snapshot = cluster.clone();
        let name = "OPEN".to_owned();
        snapshot.probes.last_mut().expect("a probe").open_listener = Some(OpenListener { name, may_alter });
        snapshot
    };
    assert_eq!(migrate(&with_rights(Ok(true))).verdict, Verdict::Complete);
    let refused = Error::new(ErrorKind::Refused, "connection refused");
    for (may_alter, verdict) in [(Ok(false), Verdict::Blocked), (Err(refused), Verdict::Unknown)] {
        let waiver = Waiver::Id("controllers-refuse-strangers");
        assert_needs_acceptance(migrate, &with_rights(may_alter), verdict, waiver);
    }
}
