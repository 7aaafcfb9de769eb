//! Which requests count as old clients, from constructed metrics.

use std::time::Duration;

use kraft_check::kafka::TargetRelease;
use kraft_check::probe::snapshot::{
    Error, ErrorKind, Expected, Metrics, MetricsOwner, Node, NodeId, RequestCount, RequestMetrics, Response, Scrape,
    Snapshot, Timestamp,
};
use kraft_check::questions::upgrade::client_advice::{action, summary};
use kraft_check::questions::upgrade::clients::{ClientVerdict, OldClients, REMOVED, find_old_clients};
use support::answers::{ON_ZOOKEEPER, broker, probe, probe_response, snapshot};

use crate::harness::worded::Worded;

const DAY: Duration = Duration::from_hours(24);
const NOW: Timestamp = Timestamp(1_800_000_000_000);

fn target(release: &str) -> TargetRelease {
    release.parse().expect("a release")
}

fn ago(time: Duration) -> Timestamp {
    Timestamp(NOW.0 - u64::try_from(time.as_millis()).expect("a short time"))
}

fn counts(requests: &[(&str, i16, u64)]) -> Vec<RequestCount> {
    let count = |(request, version, count): &(&str, i16, u64)| RequestCount {
        request: (*request).to_owned(),
        version: *version,
        count: *count,
    };
    requests.iter().map(count).collect()
}

/// The metrics of a broker that started 10 days before [`NOW`].
fn scrape(id: NodeId, at: Timestamp, requests: &[(&str, i16, u64)]) -> Scrape {
    let requests = [&[("ApiVersions", 3, 1)], requests].concat();
    let requests = RequestMetrics {
        started: Some(ago(10 * DAY)),
        requests: counts(&requests),
        ..Default::default()
    };
    let scrape = Metrics {
        requests: Some(Box::new(requests)),
        ..Metrics::default()
    };
    let response = probe_response(Ok(scrape));
    let url = format!("http://node.example/{id}");
    Scrape {
        owner: MetricsOwner::Id(id),
        url,
        metrics: Response { at, ..response },
    }
}

fn with_pages(scrapes: Vec<Scrape>) -> Snapshot {
    let nodes: Vec<Node> = scrapes
        .iter()
        .map(|scrape| match scrape.owner {
            MetricsOwner::Id(id) => broker(id, ON_ZOOKEEPER, false),
            MetricsOwner::Endpoint(_) => unreachable!("all owners have an id"),
        })
        .collect();
    snapshot(&[], &[], [probe(nodes, scrapes)])
}

fn names(clients: &OldClients) -> Vec<(&str, i16, u64)> {
    clients
        .requests
        .iter()
        .map(|old| (old.request.name, old.version, old.count))
        .collect()
}

#[test]
fn exactly_the_removed_versions_are_found() {
    for request in &REMOVED {
        let [old, current] = [request.highest, request.highest + 1].map(|version| {
            let snapshot = with_pages(vec![scrape(1, NOW, &[(request.name, version, 1)])]);
            find_old_clients(&snapshot, None, target("4.4"), DAY).answer()
        });
        assert_eq!(
            (old, current),
            (ClientVerdict::Found, ClientVerdict::NoneFound),
            "{}",
            request.name
        );
    }
    // DeprecatedRequestsPerSec of 3.7 to 3.9.1 counts the first four. The next three come from brokers.
    let supported = [
        ("Produce", 3, 9),
        ("Metadata", 0, 9),
        ("FindCoordinator", 0, 9),
        ("JoinGroup", 0, 9),
        ("Fetch", 3, 9),
        ("FetchFollower", 3, 9),
        ("OffsetForLeaderEpoch", 0, 9),
        ("Produce", 2, 0),
    ];
    let snapshot = with_pages(vec![scrape(1, NOW, &supported)]);
    for (release, expected) in [
        ("4.4", vec![]),
        ("4.0", vec![]),
        ("4.0.1", vec![]),
        ("4.0.0", vec![("JoinGroup", 0, 9)]),
    ] {
        assert_eq!(
            names(&find_old_clients(&snapshot, None, target(release), DAY)),
            expected,
            "{release}"
        );
    }
}

#[test]
fn requests_of_all_brokers_are_added_up() {
    let snapshot = with_pages(vec![
        scrape(1, NOW, &[("OffsetCommit", 1, 2), ("Produce", 2, 3)]),
        scrape(2, NOW, &[("Produce", 2, 4), ("Produce", 11, 5)]),
    ]);
    let clients = find_old_clients(&snapshot, None, target("4.4"), DAY);
    assert_eq!(names(&clients), [("Produce", 2, 7), ("OffsetCommit", 1, 2)]);
    assert_eq!(clients.requests[0].brokers, [1, 2].into());
    let expected =
        "Some producers and consumers will stop working on Kafka 4.4: brokers 1 and 2 received 9 old requests.";
    assert_eq!(summary(&clients), expected);
}

#[test]
fn a_missing_value_is_unknown() {
    let healthy = || scrape(1, NOW, &[("Produce", 11, 1)]);
    let judge = |snapshot: &Snapshot, required| find_old_clients(snapshot, None, target("4.4"), required);
    let complete = judge(&with_pages(vec![healthy()]), 10 * DAY);
    assert_eq!(
        summary(&complete),
        "Kafka 4.4 supports all client requests of the last 10 days."
    );
    assert_eq!(action(&complete), None);

    let short = judge(&with_pages(vec![healthy()]), 11 * DAY);
    assert_eq!(
        summary(&short),
        "Unknown: broker 1 has counted requests for 10 days, but --observed requires 11 days."
    );
    assert_eq!(
        action(&short).expect("advice").text(),
        "Run this command again in 25 hours."
    );

    let mut without_page = with_pages(vec![healthy()]);
    without_page.probes[0].scrapes.clear();
    let mut without_start = with_pages(vec![healthy()]);
    let metrics = without_start.probes[0].scrapes[0]
        .metrics
        .result
        .as_mut()
        .expect("metrics")
        .requests
        .as_mut();
    metrics.expect("request metrics").started = None;
    let mut on_kafka_4 = with_pages(vec![healthy()]);
    on_kafka_4.probes[0].nodes[0]
        .api_versions
        .result
        .as_mut()
        .expect("versions")
        .apis = [(1, 4, 18)].into();
    let mut silent = with_pages(vec![healthy()]);
    silent.probes[0].nodes[0].api_versions.result = Err(Error::new(ErrorKind::TimedOut, "no answer"));
    let mut another = with_pages(vec![healthy()]);
    another.expected = Expected {
        brokers: Some([1, 2].into()),
        ..Expected::default()
    };
    let requests = |change: fn(&mut Vec<RequestCount>)| {
        let mut snapshot = with_pages(vec![healthy()]);
        let scrape = snapshot.probes[0].scrapes[0].metrics.result.as_mut().expect("metrics");
        change(&mut scrape.requests.as_mut().expect("request metrics").requests);
        snapshot
    };
    let dropped_by_rules = requests(Vec::clear);
    // An idle broker has a rate of 0, although it has just received ApiVersions.
    let rates = requests(|requests| requests.iter_mut().for_each(|counted| counted.count = 0));
    let some_requests = requests(|requests| requests.retain(|counted| counted.request != "ApiVersions"));
    let no_response = with_pages(Vec::new());
    let snapshots = [
        without_page,
        without_start,
        on_kafka_4,
        silent,
        another,
        dropped_by_rules,
        rates,
        some_requests,
        no_response,
    ];
    for (index, snapshot) in snapshots.iter().enumerate() {
        let clients = judge(snapshot, DAY);
        assert_eq!(clients.answer(), ClientVerdict::Unknown, "{index}: {clients:?}");
        assert_eq!(action(&clients).is_none(), clients.observed.is_empty(), "{index}");
    }
}

#[test]
fn requests_that_no_longer_arrive_count_until_the_required_time_is_over() {
    let old = [("Produce", 2, 7)];
    let earlier = with_pages(vec![scrape(1, ago(3 * DAY), &old)]);
    let judge = |now: &Snapshot, required| find_old_clients(now, Some(&earlier), target("4.4"), required);
    let unchanged = with_pages(vec![scrape(1, NOW, &old)]);
    let marked = judge(&unchanged, 4 * DAY);
    assert_eq!(
        (marked.answer(), marked.requests[0].none_since),
        (ClientVerdict::Found, Some(ago(3 * DAY)))
    );
    assert!(
        summary(&marked).contains("producers might stop"),
        "{}",
        summary(&marked)
    );
    let over = judge(&unchanged, 3 * DAY);
    assert_eq!(
        (over.answer(), over.shortest()),
        (ClientVerdict::NoneFound, Some((1, 3 * DAY)))
    );

    let risen = judge(&with_pages(vec![scrape(1, NOW, &[("Produce", 2, 8)])]), DAY);
    assert_eq!(
        (risen.answer(), risen.requests[0].none_since),
        (ClientVerdict::Found, None)
    );
    // The same number after a restart means new requests.
    let mut restarted = unchanged;
    let metrics = restarted.probes[0].scrapes[0]
        .metrics
        .result
        .as_mut()
        .expect("metrics")
        .requests
        .as_mut();
    metrics.expect("request metrics").started = Some(ago(DAY));
    assert_eq!(judge(&restarted, DAY).answer(), ClientVerdict::Found);
}
