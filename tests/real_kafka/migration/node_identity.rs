//! Identifies nodes of two clusters, nodes without declared ids, and nodes behind unreachable addresses.
//! Also reads exporters with custom metric names.

use std::thread::sleep;
use std::time::Duration;

use crate::KAFKA;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::exporter::Flavour;
use crate::harness::phases::{Expected, PhaseTable, STAGES, ask, brokers, controllers, findings, whole};
use crate::harness::sampling::ask_without_log;
use crate::harness::verdict::Verdict;
use crate::harness::verdict::Verdict::{Blocked, Complete, NotYet, Unknown};

const TWO_CLUSTERS: &[Expected] = &[
    Expected {
        phase: "its own cluster id",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "the cluster id matches --expect-cluster-id",
    },
    Expected {
        phase: "another cluster id",
        verdicts: [Blocked; 4],
        why: "the cluster id differs from --expect-cluster-id",
    },
    Expected {
        phase: "controllers of another cluster",
        verdicts: [Blocked; 4],
        why: "the controllers report another cluster id",
    },
    Expected {
        phase: "two leaders",
        verdicts: [Blocked; 4],
        why: "two controllers lead in the same epoch",
    },
];

#[test]
#[ignore = "the suite replays its recordings, so only a slice repeats it"]
fn nodes_of_two_clusters_block_every_stage() {
    let kafka = Distribution::fetch(KAFKA);
    let mut walk = PhaseTable::along("two-clusters", TWO_CLUSTERS, whole);
    let one = Cluster::migrating(&kafka, SMALLEST);
    let other = Cluster::born_in_kraft(
        &kafka,
        Shape {
            first_controller: 4001,
            ..SMALLEST
        },
    );
    let id = |cluster: &Cluster| {
        let told = ask("finalized", &whole(cluster))["cluster"]["id"].clone();
        format!("--expect-cluster-id={}", told.as_str().expect("an id"))
    };
    let declared = |cluster| [whole(&one), vec![id(cluster)]].concat();
    walk.judge_with("its own cluster id", &declared(&one));
    walk.judge_with("another cluster id", &declared(&other));

    let scrapes = ["--metrics".to_owned(), format!("{},{}", one.scrapes(), other.scrapes())];
    let strange = [&brokers(&one)[..], &controllers(&other), &scrapes].concat();
    walk.judge_with("controllers of another cluster", &strange);
    assert_eq!(
        findings(&ask("finalized", &strange), "other-cluster"),
        ["quorum blocked"]
    );

    let both = [
        "-C".to_owned(),
        format!("{},{}", one.controllers(), other.controllers()),
    ];
    let two = [&brokers(&one)[..], &both, &scrapes].concat();
    walk.judge_with("two leaders", &two);
    assert_eq!(findings(&ask("finalized", &two), "two-leaders"), ["quorum blocked"]);
    walk.end(2);
}

/// Small clusters have the same node ids, leader and epoch, and logs of similar length.
#[test]
fn controllers_of_a_lookalike_cluster_are_detected() {
    let kafka = Distribution::fetch(KAFKA);
    let [one, other] = [(), ()].map(|()| Cluster::born_in_kraft(&kafka, SMALLEST));
    let scrapes = ["--metrics".to_owned(), other.scrapes()];
    let mixed = [&brokers(&one)[..], &controllers(&other), &scrapes].concat();
    for stage in STAGES {
        assert_eq!(
            Verdict::of(&ask(stage, &whole(&one))),
            Complete,
            "{stage} with the cluster's own controllers"
        );
        let document = ask(stage, &mixed);
        assert_eq!(Verdict::of(&document), Blocked, "{stage}: {document:#}");
        assert_eq!(findings(&document, "other-cluster"), ["quorum blocked"]);
        assert!(
            document["warnings"].to_string().contains("cluster-ids-differ"),
            "{document:#}"
        );
    }
}

const OWN_NAMES: &[Expected] = &[
    Expected {
        phase: "with --metric",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "the name was given",
    },
    Expected {
        phase: "without --metric",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "the log contains the migration state, whatever the metrics are called",
    },
    Expected {
        phase: "rules that drop the state",
        verdicts: [Complete, Complete, NotYet, NotYet],
        why: "the log contains the migration state",
    },
];

/// Assigned to the controllers in this order.
const NAMES: &[Flavour] = &[
    Flavour::ValueSuffix,
    Flavour::Short,
    Flavour::ShortLowercase,
    Flavour::Snake,
    Flavour::Untyped,
    Flavour::Renamed,
    Flavour::WithoutState,
];

#[test]
#[ignore = "the suite covers its verdicts, so only a slice runs it"]
fn custom_metric_names_are_supported() {
    let mut walk = PhaseTable::along("own-names", OWN_NAMES, whole);
    let shape = Shape {
        controllers: 7,
        first_controller: 4001,
        scrapes: NAMES,
        ..SMALLEST
    };
    let cluster = Cluster::migrating(&Distribution::fetch(KAFKA), shape);
    let page_of = |flavour: Flavour| {
        let place = NAMES.iter().position(|name| *name == flavour).expect("one of them");
        let id = cluster.controller_ids().nth(place).expect("a controller for each");
        let scrape = vec!["--metrics".to_owned(), format!("{id}={}", cluster.scrape(id))];
        [brokers(&cluster), controllers(&cluster), scrape].concat()
    };
    for flavour in &NAMES[..5] {
        assert_eq!(verdict_from_metrics_only(&page_of(*flavour)), Complete, "{flavour:?}");
    }
    let name = "zk-migration-state=migration_phase{what=\"state\"}";
    let named = [page_of(Flavour::Renamed), vec!["--metric".to_owned(), name.to_owned()]].concat();
    walk.judge_with("with --metric", &named);
    walk.judge_with("without --metric", &page_of(Flavour::Renamed));
    walk.judge_with("rules that drop the state", &page_of(Flavour::WithoutState));
    walk.end(2 + 2 + 2);
    assert_eq!(verdict_from_metrics_only(&named), Complete, "the name was given");
    assert_eq!(
        verdict_from_metrics_only(&page_of(Flavour::Renamed)),
        Unknown,
        "a custom metric name requires --metric"
    );
    assert_eq!(
        verdict_from_metrics_only(&page_of(Flavour::WithoutState)),
        Unknown,
        "the exporter omits the migration state"
    );
}

/// Ignores the metadata log, which would report the state without metrics.
fn verdict_from_metrics_only(flags: &[String]) -> Verdict {
    Verdict::of(&ask_without_log(flags)("brokers-in-migration"))
}

/// Judges all stages by addresses without node ids.
pub(crate) fn verdicts_by_addresses(cluster: &Cluster) -> [Verdict; 4] {
    STAGES.map(|stage| Verdict::of(&ask(stage, &addresses(cluster))))
}

/// All brokers must run KRaft. Broker 2 is suspended until it is fenced.
pub(crate) fn assert_silent_broker_is_expected(cluster: &Cluster) {
    let document = ask("brokers-migrated", &addresses(cluster));
    let nodes: Vec<&str> = document["nodes"]
        .as_array()
        .expect("nodes")
        .iter()
        .filter_map(|node| node["node"].as_str())
        .collect();
    assert_eq!(
        nodes,
        [
            "broker/1",
            "broker/2",
            "controller/3001",
            "controller/3002",
            "controller/3003"
        ]
    );
    // A suspended broker is expected while another broker lists it. Once it is fenced, its registration has the same
    // effect.
    cluster.hold(2, true);
    assert_eq!(Verdict::of(&ask("brokers-migrated", &addresses(cluster))), Unknown);
    sleep(UNTIL_FENCED);
    assert_eq!(verdicts_by_addresses(cluster), [Unknown, Unknown, Unknown, NotYet]);
    let declared = [
        addresses(cluster),
        vec!["--expect-brokers".to_owned(), "1-2".to_owned()],
    ]
    .concat();
    assert_eq!(
        STAGES.map(|stage| Verdict::of(&ask(stage, &declared))),
        [Unknown, Unknown, Unknown, NotYet],
        "brokers in --expect-brokers are required"
    );
    cluster.hold(2, false);
}

/// Longer than `broker.session.timeout.ms`.
const UNTIL_FENCED: Duration = Duration::from_secs(12);

/// One broker address, and the controllers without their ids.
fn addresses(cluster: &Cluster) -> Vec<String> {
    let plain: Vec<String> = cluster
        .controller_ids()
        .map(|id| cluster.endpoint(id).to_string())
        .collect();
    let flags = [
        "-b",
        &cluster.endpoint(1).to_string(),
        "-C",
        &plain.join(","),
        "--metrics",
        &cluster.scrapes(),
    ];
    flags.map(ToOwned::to_owned).to_vec()
}

#[test]
fn unreachable_advertised_address_is_explained() {
    let cluster = Cluster::migrating(&Distribution::fetch(KAFKA), SMALLEST);
    let from_outside = |place: String| {
        let mut flags = whole(&cluster);
        flags[1] = place;
        ask("brokers-in-migration", &flags)
    };
    let outside = cluster.second_endpoint(1);
    let lost = from_outside(outside.to_string());
    assert_eq!(Verdict::of(&lost), Unknown, "{lost:#}");
    let words = lost.to_string();
    assert!(
        words.contains("connection refused") && words.contains(&format!("-b 1@{outside}")),
        "{lost:#}"
    );
    assert_eq!(Verdict::of(&from_outside(format!("1@{outside}"))), Complete);
}
