//! Each requirement of Kafka's migration driver, when it is met, unmet or unknown.
//! The report names the first unmet requirement, in the driver's order.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_check::facts::subject::Subject;
use kraft_check::framework::cause::CauseStatus;
use kraft_check::probe::snapshot::{
    Configs, ControllerRegistration, Endpoint, MetadataLog, MigrationZnode, Node, NodeId, Probe, Registration, Replica,
    Response, Snapshot, StateRecord, Topics, Znodes,
};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::report::{Finding, FindingCause, FindingStatus};
use support::answers::{
    NOW, ON_KRAFT, ON_ZOOKEEPER, broker, leader, leadership, lists, log, probe, probe_response, registered, scrape,
    silent, snapshot, standby,
};

const LEADER: usize = 0;
const STANDBY: usize = 1;
pub(crate) const BROKER: usize = 2;

/// Two 3.9 controllers and two registered brokers in migration mode, with all requirements met.
/// The last broker registered 15 seconds ago.
pub(crate) fn waiting() -> Probe {
    let recently = |id| Registration {
        at: NOW - 15_000,
        ..registered(id, true)
    };
    let mut leading = leader(3001, &[(3002, Some(400))]);
    leading.log = log(&[2], [registered(1, true), recently(2)]);
    let observers: Vec<Replica> = [1, 2]
        .map(|id| Replica {
            id,
            ..leadership(&mut leading).voters[0]
        })
        .into();
    leadership(&mut leading).observers = observers;
    let mut brokers = [broker(1, ON_ZOOKEEPER, true), broker(2, ON_ZOOKEEPER, true)];
    for (id, node) in [1, 2].into_iter().zip(&mut brokers) {
        node.metadata = lists(&[(1, 1), (2, 2)]);
        node.configs = configured(id, "3.9-IV0");
    }
    brokers[0].topics = assigned(&[(1, "orders"), (2, "orders")]);
    let [one, two] = brokers;
    let mut probe = probe([leading, standby(3002), one, two], []);
    let registers = |id| ControllerRegistration {
        id,
        incarnation: None,
        zk_migration_ready: true,
        at: 0,
        metadata_version: None,
        listeners: Vec::new(),
    };
    log_of(&mut probe).controllers = [3001, 3002].map(registers).into();
    probe
}

pub(crate) fn configured(id: NodeId, version: &str) -> Response<Configs> {
    let voters = "3001@node.example:3001,3002@node.example:3002";
    let properties = [
        ("controller.quorum.voters", voters),
        ("inter.broker.protocol.version", version),
    ];
    let properties = properties.map(|(name, value)| (name.to_owned(), Some(value.to_owned())));
    probe_response(Ok(Configs {
        id,
        properties: properties.into(),
        ..Configs::default()
    }))
}

fn assigned(of: &[(NodeId, &str)]) -> Response<Topics> {
    let mut assigned: BTreeMap<NodeId, Vec<Arc<str>>> = BTreeMap::new();
    for (id, topic) in of {
        assigned.entry(*id).or_default().push(Arc::from(*topic));
    }
    probe_response(Ok(Topics {
        topics: 1,
        partitions: 1,
        assigned: Some(assigned),
        ..Topics::default()
    }))
}

pub(crate) fn log_of(probe: &mut Probe) -> &mut MetadataLog {
    probe.nodes[LEADER].log.result.as_mut().expect("a log")
}

/// Removes the metadata log. A metrics endpoint reports `PRE_MIGRATION` and the number of registered brokers.
fn without_log(probe: &mut Probe, count: &str) {
    probe.nodes[LEADER].log = silent();
    let mut scrape = scrape(3001, 2.0);
    let name = "kafka_controller_kafkacontroller_migratingzkbrokercount".to_owned();
    let samples = &mut scrape.metrics.result.as_mut().expect("a page").samples;
    samples.push(kraft_check::probe::snapshot::Sample {
        name,
        labels: Vec::new(),
        value: count.to_owned(),
    });
    probe.scrapes = vec![scrape];
}

pub(crate) fn evaluated(change: impl FnOnce(&mut Probe)) -> Snapshot {
    let mut probe = waiting();
    change(&mut probe);
    snapshot(&[], &[3001, 3002], [probe])
}

fn metadata_migration(change: impl FnOnce(&mut Probe)) -> Finding {
    let report = evaluate(STAGES[1], &evaluated(change));
    report
        .findings
        .into_iter()
        .find(|finding| finding.id == "metadata-copied")
        .expect("a finding")
}

/// The first requirement that is known to be unmet.
fn unmet_cause(change: impl FnOnce(&mut Probe)) -> Option<FindingCause> {
    let finding = Some(metadata_migration(change)).filter(|finding| finding.status == FindingStatus::NotYet);
    finding?
        .causes
        .into_iter()
        .find(|cause| matches!(cause.status, CauseStatus::Confirmed(..)))
}

/// Returns the id of the unmet requirement, the nodes it concerns, and the evidence.
pub(crate) fn unmet_requirement(change: impl FnOnce(&mut Probe)) -> (String, Vec<String>, String) {
    let Some(FindingCause { cause, status }) = unmet_cause(change) else {
        return Default::default();
    };
    let path = |node: &Subject| {
        serde_json::to_value(node)
            .expect("a path")
            .as_str()
            .expect("text")
            .to_owned()
    };
    let id = cause.driver_condition.expect("an id").remedy.id.to_owned();
    (
        id,
        status.subjects().iter().map(path).collect(),
        status.proof().expect("a proof"),
    )
}

fn clause(change: impl FnOnce(&mut Probe)) -> String {
    unmet_requirement(change).0
}

/// Status of each possible cause in the finding, by id.
fn likelihoods(change: impl FnOnce(&mut Probe)) -> BTreeMap<&'static str, CauseStatus> {
    metadata_migration(change)
        .causes
        .into_iter()
        .filter_map(|cause| Some((cause.cause.driver_condition?.remedy.id, cause.status)))
        .collect()
}

fn flag(node: &mut Node, flag: bool) {
    node.api_versions
        .result
        .as_mut()
        .expect("it answers")
        .zk_migration_ready = Some(flag);
}

/// Sets the release to 3.`minor`, through the Fetch versions and the highest level of `metadata.version`.
pub(crate) fn set_release(probe: &mut Probe, minor: i16) {
    let (fetch, level) = match minor {
        4 => (13, 8),
        5 => (15, 11),
        6 => (15, 14),
        7 => (16, 19),
        8 => (16, 20),
        _ => (17, 21),
    };
    for node in &mut probe.nodes {
        let is_controller = node.metadata.result.is_err();
        let said = node.api_versions.result.as_mut().expect("it answers");
        let newest = |key| if key == 1 { fetch } else { 9 };
        let mut apis: Vec<_> = said
            .apis
            .iter()
            .map(|(key, least, _)| (*key, *least, newest(*key)))
            .collect();
        if minor == 6 && is_controller {
            apis.push((38, 3, 3));
        }
        said.apis = apis.into();
        if is_controller {
            said.features.supported = Some((1, level));
        }
    }
    log_of(probe).features = vec![("metadata.version".to_owned(), level)];
}

#[test]
fn quorum_created_without_the_migration_flag_is_reported() {
    let (id, _, by) = unmet_requirement(|probe| log_of(probe).states.clear());
    assert_eq!(id, "quorum-began-with-flag");
    assert!(by.contains("NONE"), "{by}");
}

#[test]
fn a_controller_that_is_not_ready_is_named() {
    let flagless = |probe: &mut Probe| flag(&mut probe.nodes[STANDBY], false);
    let expected = ("controllers-ready".to_owned(), vec!["controller/3002".to_owned()]);
    let told = |change: &dyn Fn(&mut Probe)| {
        let (id, subjects, by) = unmet_requirement(change);
        ((id, subjects), by)
    };
    let (who, by) = told(&flagless);
    assert_eq!(who, expected);
    assert!(by.ends_with("controller 3002 doesn't have the migration flag"), "{by}");
    let (who, by) = told(&|probe: &mut Probe| log_of(probe).controllers[1].zk_migration_ready = false);
    assert_eq!(who, expected);
    assert!(by.ends_with("is registered without the migration flag"), "{by}");
    let (who, by) = told(&|probe: &mut Probe| log_of(probe).controllers.truncate(1));
    assert_eq!(who, expected);
    assert!(by.ends_with("isn't registered"), "{by}");
    let (id, subjects, by) = unmet_requirement(|probe| flag(&mut probe.nodes[LEADER], false));
    assert_eq!(
        (id.as_str(), subjects),
        ("controllers-ready", vec!["controller/3001".to_owned()])
    );
    assert!(by.ends_with("controller 3001 leads without the migration flag"), "{by}");
}

#[test]
fn checked_controllers_depend_on_release_and_quorum_type() {
    let flagless = |minor: i16| {
        move |probe: &mut Probe| {
            set_release(probe, minor);
            flag(&mut probe.nodes[STANDBY], false);
        }
    };
    for minor in [5, 6, 7, 8, 9] {
        assert_eq!(clause(flagless(minor)), "controllers-ready", "3.{minor}");
    }
    // The driver doesn't check the controllers if the quorum is dynamic (observed on 3.9.1).
    // The same applies if `metadata.version` doesn't support controller registrations.
    let dynamic = |probe: &mut Probe| {
        flagless(9)(probe);
        probe.nodes[BROKER..].iter_mut().for_each(|node| {
            let properties = &mut node
                .configs
                .result
                .as_mut()
                .expect("brokers return their configuration")
                .properties;
            properties[0].1 = Some(String::new());
            properties.push((
                "controller.quorum.bootstrap.servers".to_owned(),
                Some("node.example:3001".to_owned()),
            ));
        });
    };
    assert_eq!(clause(dynamic), "driver-polls");
    let old_level = |probe: &mut Probe| {
        flagless(8)(probe);
        log_of(probe).features[0].1 = 14;
        probe.nodes[BROKER..]
            .iter_mut()
            .for_each(|node| node.configs = configured(1, "3.6"));
    };
    assert_eq!(clause(old_level), "driver-polls");
    // Before 3.7, the leader only knows the controllers that fetch from it.
    let away = |minor: i16| {
        move |probe: &mut Probe| {
            set_release(probe, minor);
            let voters = &mut leadership(&mut probe.nodes[LEADER]).voters;
            voters[1].last_fetch = Some(0);
            voters.push(Replica { id: 3003, ..voters[0] });
        }
    };
    assert_eq!(unmet_requirement(away(5)).1, ["controller/3002"]);
    assert_eq!(
        likelihoods(|probe| {
            without_log(probe, "2.0");
            probe.nodes[STANDBY].api_versions = silent();
        })["controllers-ready"],
        CauseStatus::Possible
    );
}

#[test]
fn too_low_metadata_version_is_reported() {
    let level = |minor: i16, level: i16| {
        move |probe: &mut Probe| {
            set_release(probe, minor);
            log_of(probe).features[0].1 = level;
        }
    };
    let (id, _, by) = unmet_requirement(level(7, 7));
    assert_eq!(id, "metadata-version-high-enough");
    assert!(by.contains("but Kafka needs at least 3.4-IV0 (8)"), "{by}");
    // Kafka 3.8.1 and 3.9 need 3.6-IV1 only to start with an empty log, and such a quorum has no leader.
    assert_ne!(clause(level(9, 12)), "metadata-version-high-enough");
}

#[test]
fn brokers_outside_migration_mode_are_reported() {
    let one_behind = |probe: &mut Probe| {
        flag(&mut probe.nodes[BROKER + 1], false);
        log_of(probe).brokers.truncate(1);
    };
    let (id, subjects, _) = unmet_requirement(one_behind);
    assert_eq!(
        (id.as_str(), subjects),
        ("brokers-flagged", vec!["broker/2".to_owned()])
    );
    let none_begun = |probe: &mut Probe| {
        probe.nodes[BROKER..].iter_mut().for_each(|node| flag(node, false));
        log_of(probe).brokers.clear();
    };
    assert_eq!(clause(none_begun), "a-broker-registered");
    let nobody_left = |probe: &mut Probe| {
        for id in [1, 2] {
            probe.nodes[BROKER - 1 + usize::try_from(id).expect("small")] = Node {
                metadata: lists(&[(1, 1), (2, 2)]),
                ..broker(id, ON_KRAFT, false)
            };
        }
    };
    assert_eq!(clause(nobody_left), "a-broker-on-zookeeper");
}

#[test]
fn report_explains_why_a_broker_is_not_registered() {
    let lost = |probe: &mut Probe| log_of(probe).brokers.truncate(1);
    let cut_off = |probe: &mut Probe| {
        lost(probe);
        leadership(&mut probe.nodes[LEADER]).observers.truncate(1);
    };
    let (id, subjects, by) = unmet_requirement(cut_off);
    assert_eq!(
        (id.as_str(), subjects),
        ("brokers-reach-controllers", vec!["broker/2".to_owned()])
    );
    assert!(by.ends_with("broker 2 isn't connected to the controllers"), "{by}");
    let other_version = |probe: &mut Probe| {
        lost(probe);
        probe.nodes[BROKER + 1].configs = configured(2, "3.8");
    };
    let (id, subjects, by) = unmet_requirement(other_version);
    assert_eq!(
        (id.as_str(), subjects),
        ("brokers-protocol-version", vec!["broker/2".to_owned()])
    );
    assert!(
        by.ends_with("inter.broker.protocol.version of broker 2 is 3.8, but metadata.version is 3.9-IV0 (21)"),
        "{by}"
    );
    let (id, subjects, by) = unmet_requirement(lost);
    assert_eq!(
        (id.as_str(), subjects),
        ("brokers-registered", vec!["broker/2".to_owned()])
    );
    assert!(by.ends_with("broker 2 isn't registered"), "{by}");
    let (id, _, by) = unmet_requirement(|probe| log_of(probe).brokers[1].migrating = false);
    assert_eq!(id, "brokers-registered");
    assert!(by.contains("broker 2 is still registered as a KRaft broker"), "{by}");
    // The driver doesn't wait for a registered broker, even if it is fenced or misconfigured.
    let fenced = |probe: &mut Probe| {
        log_of(probe).brokers[1].fenced = true;
        leadership(&mut probe.nodes[LEADER]).observers.clear();
        probe.nodes[BROKER + 1].configs = configured(2, "3.8");
    };
    assert_eq!(clause(fenced), "driver-polls");
}

#[test]
fn requirements_are_checked_without_the_log_where_possible() {
    let cut_off = |probe: &mut Probe| {
        without_log(probe, "1.0");
        leadership(&mut probe.nodes[LEADER]).observers.truncate(1);
    };
    assert_eq!(clause(cut_off), "brokers-reach-controllers");
    let refused = |probe: &mut Probe| {
        without_log(probe, "0.0");
        probe.nodes[BROKER..]
            .iter_mut()
            .for_each(|node| node.configs = silent());
    };
    let (id, _, by) = unmet_requirement(refused);
    assert_eq!(id, "brokers-protocol-version");
    assert!(
        by.ends_with("only 0 of 2 brokers in migration mode could register"),
        "{by}"
    );
    let all_there = likelihoods(|probe| without_log(probe, "2.0"));
    for (id, likelihood) in &all_there {
        let expected = match *id {
            "metadata-version-high-enough" | "copy-ends" | "driver-polls" | "driver-stalled" => CauseStatus::Possible,
            _ => CauseStatus::RuledOut("-"),
        };
        assert_eq!(likelihood.word(), expected.word(), "{id}");
    }
    assert!(
        unmet_cause(|probe| without_log(probe, "2.0")).is_none(),
        "no cause is confirmed"
    );
}

#[test]
fn missing_broker_with_assigned_replicas_is_named_with_topics() {
    let dead = |probe: &mut Probe| {
        probe.nodes[BROKER].topics = assigned(&[(1, "orders"), (12, "orders"), (12, "audit"), (13, "audit")]);
    };
    let (id, subjects, by) = unmet_requirement(dead);
    assert_eq!(
        (id.as_str(), subjects),
        (
            "assigned-brokers-registered",
            vec!["broker/12".to_owned(), "broker/13".to_owned()]
        )
    );
    assert!(
        by.contains("brokers 12 and 13 are not responding, and broker 12 has replicas of audit"),
        "{by}"
    );
    let registered_once = |probe: &mut Probe| {
        dead(probe);
        for id in [12, 13] {
            let registration = Registration {
                at: NOW - 20_000,
                fenced: true,
                ..registered(id, true)
            };
            log_of(probe).brokers.push(registration);
        }
    };
    assert_eq!(
        clause(registered_once),
        "driver-polls",
        "the driver doesn't check whether the brokers are alive"
    );
    let unlit = |probe: &mut Probe| {
        dead(probe);
        without_log(probe, "2.0");
    };
    assert_eq!(
        clause(unlit),
        "assigned-brokers-registered",
        "the result is the same without the log"
    );
    // Without visible topics, the assigned brokers are unknown.
    let hidden = likelihoods(|probe| probe.nodes[BROKER].topics = probe_response(Ok(Topics::default())));
    assert_eq!(hidden["assigned-brokers-registered"], CauseStatus::Possible);
}

#[test]
fn driver_is_the_cause_if_all_requirements_are_met() {
    let (id, subjects, by) = unmet_requirement(|_| ());
    assert_eq!((id.as_str(), subjects), ("driver-polls", Vec::new()));
    assert!(
        by.ends_with("Kafka checks the brokers only once a minute (last change: 15 s ago)"),
        "{by}"
    );
    let (id, _, by) = unmet_requirement(|probe| log_of(probe).transaction = Some(4));
    assert_eq!(id, "copy-ends");
    assert!(by.ends_with("is still running (5 records so far)"), "{by}");
    let long_ago = |seconds: i64| move |probe: &mut Probe| log_of(probe).brokers[1].at = NOW - seconds * 1000;
    assert_eq!(clause(long_ago(60)), "driver-polls");
    assert_eq!(clause(long_ago(61)), "driver-stalled");
    // The unknown value might be the unmet requirement, so the driver isn't blamed.
    let blind = |probe: &mut Probe| {
        long_ago(61)(probe);
        probe.nodes[BROKER].topics = silent();
    };
    assert!(unmet_cause(blind).is_none());
}

/// Without a login, the driver stops before it creates `/migration`.
#[test]
fn controllers_without_a_login_for_zookeeper_are_the_cause() {
    let stuck = |probe: &mut Probe| log_of(probe).brokers[1].at = NOW - 61_000;
    let secured = |probe: &mut Probe| {
        let configs = probe.nodes[BROKER].configs.result.as_mut().expect("a configuration");
        configs
            .properties
            .push(("zookeeper.set.acl".to_owned(), Some("true".to_owned())));
    };
    assert_eq!(clause(secured), "", "Kafka may still begin");
    let both = |probe: &mut Probe| {
        stuck(probe);
        secured(probe);
    };
    assert_eq!(clause(both), "controllers-log-in-to-zookeeper");
    let with_znodes = |migration| {
        move |probe: &mut Probe| {
            let server = Endpoint {
                host: "zk.example".to_owned(),
                port: 2181,
            };
            let cluster_id = None;
            let controller = None;
            let controller_epoch = None;
            let reassignments = None;
            probe.zookeeper = probe_response(Ok(Znodes {
                other_brokers: std::collections::BTreeMap::new(),
                brokers: None,
                server,
                cluster_id,
                controller,
                migration,
                controller_epoch,
                reassignments,
                last_write: None,
                migration_created: None,
                broker_sessions: None,
                failing_servers: Vec::new(),
                given_address: None,
            }));
        }
    };
    assert_eq!(clause(with_znodes(None)), "controllers-log-in-to-zookeeper");
    assert_eq!(
        clause(with_znodes(Some(MigrationZnode {
            offset: Some(-1),
            controller_epoch: None,
            record_epoch: None,
        }))),
        "driver-polls"
    );
}

#[test]
fn finding_starts_with_the_first_unmet_requirement() {
    let both = |probe: &mut Probe| {
        flag(&mut probe.nodes[STANDBY], false);
        flag(&mut probe.nodes[BROKER + 1], false);
        log_of(probe).brokers.truncate(1);
    };
    assert_eq!(clause(both), "controllers-ready");
    let ids: Vec<&str> = metadata_migration(both)
        .causes
        .iter()
        .filter_map(|cause| Some(cause.cause.driver_condition?.remedy.id))
        .collect();
    assert_eq!(ids, ["controllers-ready", "brokers-flagged"]);
    // After the metadata migration, there is nothing to wait for.
    let migrated = StateRecord {
        offset: Some(8),
        at: NOW,
        state: 1,
    };
    assert!(unmet_cause(|probe| log_of(probe).states.push(migrated)).is_none());
}
