//! Tests for reading metrics endpoints: supported formats, and errors for all other responses.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use kraft_check::facts::migration_state::{MIGRATING_BROKERS, MIGRATION_STATE};
use kraft_check::facts::subject::Subject;
use kraft_check::facts::values::ZkMigrationState;
use kraft_check::facts::view::ClusterView;
use kraft_check::probe::pool::ConnectionPool;
use kraft_check::probe::snapshot::{Error, ErrorKind, MetricsOwner, Snapshot};
use kraft_check::probe::{Plan, probe};
use support::answers;
use support::answers::leader;
use support::simulated::empty_plan;
use tokio::time::Instant;

use crate::harness::in_memory_network::Memory;
use crate::harness::loopback;
use crate::harness::loopback::Server;

const URL: &str = "http://node.example/metrics";
const LEADER: i32 = 3001;

fn state(scrape: &str) -> Result<ZkMigrationState, Error> {
    let snapshot = snapshot(scrape);
    let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
    MIGRATION_STATE
        .read(&view, Subject::Quorum)
        .map(|seen| seen.value)
        .map_err(|unseen| unseen.error)
}

fn why(scrape: &str) -> (ErrorKind, String) {
    let error = state(scrape).expect_err("nothing to read");
    (error.kind, error.message.into_owned())
}

/// A snapshot of a live leader whose metrics endpoint returns `page`.
fn snapshot(scrape: &str) -> Snapshot {
    let plan = Plan {
        scrapes: BTreeMap::from([(MetricsOwner::Id(LEADER), URL.to_owned())]),
        ..empty_plan(Duration::from_secs(5), 1)
    };
    let memory = Memory {
        nodes: BTreeMap::new(),
        scrapes: BTreeMap::from([(URL.to_owned(), scrape.to_owned())]),
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime");
    let network = Arc::new(ConnectionPool::new(memory));
    let mut probe = runtime.block_on(async { probe(&network, &plan, Instant::now() + plan.page_timeout).await });
    // With the migration flag off, only the metrics endpoint reports the state.
    let mut leader = leader(LEADER, &[]);
    leader
        .api_versions
        .result
        .as_mut()
        .expect("it answers")
        .zk_migration_ready = Some(false);
    leader.quorum.at = probe.scrapes[0].metrics.at;
    probe.nodes.push(leader);
    answers::snapshot(&[], &[], [probe])
}

#[test]
fn migration_state_is_read_from_all_exporter_formats() {
    // Real controllers with JMX exporter 0.20.0 and 1.0.1: without rules, in lower case, and with the usual rule. The
    // remaining formats come from the rules of other projects.
    for scrape in [
        "kafka_controller_KafkaController_Value{name=\"ZkMigrationState\",} 1.0\n",
        "kafka_controller_kafkacontroller_value{name=\"ZkMigrationState\",} 1.0\n",
        "kafka_controller_KafkaController_Value{name=\"ZkMigrationState\"} 1.0\n",
        "kafka_controller_kafkacontroller_value{name=\"ZkMigrationState\"} 1.0\n",
        "kafka_controller_kafkacontroller_zkmigrationstate 1.0\n",
        "kafka_controller_KafkaController_ZkMigrationState_Value 1.0\n",
        "kafka_controller_kafkacontroller_zkmigrationstate_value 1.0\n",
        "kafka_controller_KafkaController_ZkMigrationState 1.0\n",
        "kafka_controller_ZkMigrationState 1.0\n",
        "kafka_controller_zk_migration_state 1.0\n",
        "kafka_controller_kafkacontroller_zkmigrationstate{instance=\"c1\",job=\"kafka\"} 1.0\n",
    ] {
        assert_eq!(state(scrape), Ok(ZkMigrationState::Migration), "{scrape}");
    }
}

#[test]
fn metric_values_map_to_migration_states() {
    let scrape = |value: &str| format!("kafka_controller_kafkacontroller_zkmigrationstate {value}\n");
    assert_eq!(state(&scrape("2.0")), Ok(ZkMigrationState::PreMigration));
    assert_eq!(state(&scrape("1.0")), Ok(ZkMigrationState::Migration));
    assert_eq!(state(&scrape("3.0")), Ok(ZkMigrationState::PostMigration));
    assert_eq!(why(&scrape("-1.0")).0, ErrorKind::NotLoaded);
    assert_eq!(why(&scrape("4.0")).0, ErrorKind::WrongTarget);
    for value in ["5.0", "1.5", "-2.0", "NaN", "+Inf", "1e300"] {
        assert_eq!(why(&scrape(value)).0, ErrorKind::Malformed, "{value}");
    }
    // NONE is ambiguous without the brokers. The cluster may run entirely on KRaft or be unable to migrate.
    let (why, words) = why(&scrape("0.0"));
    assert_eq!(why, ErrorKind::NotAsked);
    assert!(words.contains("the mode of the brokers is unknown"), "{words}");
}

#[test]
fn prometheus_and_openmetrics_syntax_is_parsed() {
    let scrape = "# HELP x kafka.controller:name=GlobalPartitionCount,type=KafkaController\n\
                # TYPE x untyped\n\
                \n\
                jvm_info{a=\"with \\\"quotes\\\", a comma, a } and a \\n\",b=\"\",} 1.0 1795196285279\n\
                kafka_controller_KafkaController_Value { name = \"ZkMigrationState\" } 2.0\n";
    assert_eq!(state(scrape), Ok(ZkMigrationState::PreMigration));
    let open_metrics = "# TYPE kafka_controller_kafkacontroller_zkmigrationstate gauge\n\
                        kafka_controller_kafkacontroller_zkmigrationstate 2.0 # {trace_id=\"x\"} 1.0\n\
                        # EOF\n";
    assert_eq!(state(open_metrics), Ok(ZkMigrationState::PreMigration));
}

/// The metrics are filtered while they are received, so this needs HTTP.
#[test]
fn rules_that_drop_the_metric_are_reported() {
    let serve = |scrape: &str| {
        let scrape = scrape.to_owned();
        Server::new(move |_| (200, scrape.clone()))
    };
    let others = "kafka_controller_kafkacontroller_activecontrollercount 1.0\n\
                  kafka_controller_kafkacontroller_offlinepartitionscount 0.0\n";
    let error = loopback::state(&serve(others).url("/metrics")).expect_err("no gauge");
    assert_eq!(
        error.message,
        "the metrics endpoint has KafkaController metrics but no ZkMigrationState"
    );
    let gauge = "kafka_controller_kafkacontroller_zkmigrationstate 1.0";
    for scrape in [format!("\u{feff}{gauge}\n"), format!("{others}{gauge}\r\n")] {
        assert_eq!(
            loopback::state(&serve(&scrape).url("/metrics")),
            Ok(ZkMigrationState::Migration),
            "{scrape}"
        );
    }
}

#[test]
fn metrics_of_another_controller_are_refused() {
    let applied = |offset: u32| {
        format!(
            "kafka_controller_kafkacontroller_zkmigrationstate 1.0\n\
             kafka_controller_kafkacontroller_lastappliedrecordoffset {offset}.0\n"
        )
    };
    assert_eq!(
        state(&applied(8)),
        Ok(ZkMigrationState::Migration),
        "the offset matches the leader's log"
    );
    let (why, words) = why(&applied(500));
    assert_eq!(why, ErrorKind::WrongTarget);
    assert!(
        words.contains("belongs to another controller (its log ends at 500"),
        "{words}"
    );
}

#[test]
fn old_metrics_are_refused() {
    let now = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .expect("a clock after 1970")
        .as_secs();
    let taken = |at: String| format!("kafka_controller_kafkacontroller_zkmigrationstate 1.0 {at}\n");
    for ago in [0, 30] {
        let milliseconds = taken(format!("{}000", now - ago));
        let seconds = taken(format!("{}.5", now - ago));
        assert_eq!(
            (state(&milliseconds), state(&seconds)),
            (Ok(ZkMigrationState::Migration), Ok(ZkMigrationState::Migration))
        );
    }
    for old in [taken(format!("{}000", now - 300)), taken(format!("{}", now - 300))] {
        let (why, words) = why(&old);
        assert!(
            why == ErrorKind::NotMetrics && words.contains("zkmigrationstate is 30"),
            "{words}"
        );
    }
}

#[test]
fn only_different_values_of_a_metric_are_ambiguous() {
    let twice = |a: &str, b: &str| {
        format!(
            "kafka_controller_kafkacontroller_zkmigrationstate {a}\n\
             kafka_controller_KafkaController_Value{{name=\"ZkMigrationState\"}} {b}\n"
        )
    };
    assert_eq!(why(&twice("1.0", "2.0")).0, ErrorKind::Ambiguous);
    assert_eq!(state(&twice("1.0", "1.0")), Ok(ZkMigrationState::Migration));
}

#[test]
fn missing_metric_error_names_the_likely_cause() {
    let (why_empty, words) = why("");
    assert_eq!(why_empty, ErrorKind::WithoutMetric);
    assert!(words.contains("starting"), "{words}");
    let (why_dropped, words) = why("kafka_controller_kafkacontroller_fencedbrokercount 1.0\n");
    assert_eq!(why_dropped, ErrorKind::WithoutMetric);
    assert!(
        words.contains("KafkaController metrics but no ZkMigrationState"),
        "{words}"
    );
    // Similar metric names don't match.
    for scrape in [
        "kafka_controller_kafkacontroller_zkmigrationstate_count 1.0\n",
        "kafka_controller_kafkacontroller_zkmigrationstate_total 1.0\n",
        "kafka_server_broker_zkmigrationstate 1.0\n",
        "kafka_controller_kafkacontroller_zkmigrationstate{quantile=\"0.5\"} 1.0\n",
        "kafka_controller_KafkaController_Value{name=\"ActiveControllerCount\",bean=\"ZkMigrationState\"} 1.0\n",
    ] {
        assert_eq!(why(scrape).0, ErrorKind::WithoutMetric, "{scrape}");
    }
}

#[test]
fn malformed_metrics_responses_are_rejected() {
    for scrape in [
        "<html><body>It works</body></html>\n",
        "{\"status\":200}\n",
        "kafka_controller_kafkacontroller_zkmigrationstate 1.0",
        "kafka_controller_kafkacontroller_zkmigrationstate 1.0\nkafka_controller_kafkacontroller_zkmig",
        "kafka_controller_kafkacontroller_zkmigrationstate 1.0\nbroken{name=\"x} 1.0\n",
        "kafka_controller_kafkacontroller_zkmigrationstate\n",
        "kafka_controller_kafkacontroller_zkmigrationstate one\n",
        "kafka_controller_kafkacontroller_zkmigrationstate 1.0 2 3\n",
        "kafka_controller_KafkaController_Value{name=\"ZkMigrationState\" x=\"y\"} 1.0\n",
    ] {
        assert_eq!(why(scrape).0, ErrorKind::NotMetrics, "{scrape}");
    }
}

#[test]
fn registered_zookeeper_brokers_are_read_from_metrics() {
    let count = |scrape: &str| {
        let snapshot = snapshot(scrape);
        let view = ClusterView::new(&snapshot, &snapshot.probes[0]);
        MIGRATING_BROKERS
            .read(&view, Subject::Quorum)
            .map(|seen| seen.value)
            .map_err(|unseen| unseen.error.kind)
    };
    assert_eq!(
        count("kafka_controller_kafkacontroller_migratingzkbrokercount 3.0\n"),
        Ok(3)
    );
    assert_eq!(
        count("kafka_controller_kafkacontroller_migratingzkbrokercount -1.0\n"),
        Err(ErrorKind::Malformed)
    );
    assert_eq!(
        count("kafka_controller_kafkacontroller_zkmigrationstate 1.0\n"),
        Err(ErrorKind::WithoutMetric)
    );
}
