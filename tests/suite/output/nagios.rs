//! Parses plugin output as defined by the Monitoring Plugins Guidelines, for every recording and for large clusters.

use std::collections::BTreeMap;

use kraft_check::cli::config::CliError;
use kraft_check::cli::output_flag::Output;
use kraft_check::probe::snapshot::{Error, ErrorKind, Node, NodeId, Response, Snapshot};
use kraft_check::questions::migration::complete::evaluate;
use kraft_check::questions::migration::stages::STAGES;
use kraft_check::questions::migration::status::status;
use kraft_check::render::{Format, Style, render};
use kraft_check::report::{Report, Verdict, exit};
use support::answers::{
    ON_KRAFT, ON_ZOOKEEPER, broker, leader, probe, probe_response, scrape, silent, snapshot, standby,
};
use support::recordings::snapshots;

use crate::harness::schema;

#[derive(Debug, PartialEq)]
pub(crate) struct Datum {
    value: f64,
    unit: String,
    warn: Option<(f64, f64)>,
    max: Option<f64>,
}

/// Returns the state and the performance data of the first line.
pub(crate) fn parse(text: &str) -> (String, BTreeMap<String, Datum>) {
    let (first, rest) = text.split_once('\n').expect("a line feed");
    assert!(
        first.chars().count() <= 250 && text.len() <= 4096,
        "{} and {}",
        first.len(),
        text.len()
    );
    assert!(!rest.contains('|') && text.ends_with('\n'), "{text}");
    assert!(text.chars().all(|c| c == '\n' || !c.is_control()), "{text:?}");
    let (story, perfdata) = first
        .split_once('|')
        .map_or((first, ""), |(story, data)| (story, data.trim_start()));
    assert!(!perfdata.contains('|'), "{first}");
    let state = story.split_once(" - ").map_or(story, |(state, _)| state);
    let items = perfdata.split(' ').filter(|item| !item.is_empty());
    let mut data = BTreeMap::new();
    for item in items {
        let (label, datum) = item.split_once('=').expect("a label");
        assert!(
            label
                .chars()
                .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_'),
            "{label}"
        );
        assert!(
            data.insert(label.to_owned(), parse_datum(datum)).is_none(),
            "{label} twice"
        );
    }
    (state.to_owned(), data)
}

fn parse_datum(text: &str) -> Datum {
    let mut fields = text.split(';');
    let value = fields.next().expect("a value");
    let end = value
        .find(|c: char| !matches!(c, '0'..='9' | '.' | '-'))
        .unwrap_or(value.len());
    let number = |text: &str| (!text.is_empty()).then(|| text.parse::<f64>().expect("a number"));
    let warn = fields.next().filter(|range| !range.is_empty()).map(|range| {
        let (low, high) = range.split_once(':').unwrap_or(("0", range));
        (
            if low == "~" {
                f64::NEG_INFINITY
            } else {
                number(low).expect("a start")
            },
            number(high).unwrap_or(f64::INFINITY),
        )
    });
    assert_eq!(fields.next().unwrap_or(""), "", "no critical ranges: {text}");
    let min = fields.next().unwrap_or("");
    let max = fields.next().unwrap_or("");
    assert!(min == "0" && fields.next().is_none(), "{text}");
    let unit = value[end..].to_owned();
    assert!(matches!(unit.as_str(), "" | "s"), "{text}");
    Datum {
        value: number(&value[..end]).expect("a value"),
        unit,
        warn,
        max: number(max),
    }
}

fn say(report: &Report, format: Format) -> String {
    render(&report.clone(), format, Style::default(), &[])
}

fn agrees(report: &Report, name: &str) {
    let text = say(report, Format::Nagios);
    let (state, data) = parse(&text);
    let word = match report.verdict {
        Verdict::Complete | Verdict::Done => "OK",
        Verdict::NotYet => "WARNING",
        Verdict::Blocked => "CRITICAL",
        Verdict::Unknown => "UNKNOWN",
    };
    assert_eq!(state, format!("KRAFT {word}"), "{name}");
    let label = report.subject_id().replace('-', "_");
    if let Some(datum) = data.get(&label) {
        let low = datum.warn.expect("a range").0;
        assert_eq!(Some(low), datum.max, "{name}: {text}");
        assert!(
            report.verdict != Verdict::Complete || datum.value >= low,
            "{name}: {text}"
        );
    }
    assert_eq!(data["duration"].unit, "s");
    let listed = text.lines().skip(1).filter(|line| !line.starts_with("[...]")).count();
    let counted = text
        .lines()
        .last()
        .and_then(|line| line.strip_prefix("[...] and "))
        .map_or(0, |rest| {
            rest.trim_end_matches(" more").parse::<usize>().expect("a count")
        });
    if counted == 0 {
        let steps = text.lines().filter(|line| line.starts_with("Next: ")).count();
        assert_eq!(
            steps,
            report.actions.len().max(usize::from(!report.problems.is_empty())),
            "{name}: {text}"
        );
        let problems = text.lines().filter(|line| line.starts_with("Problem: ")).count();
        assert!(
            problems <= report.problems.len() && listed >= steps + problems,
            "{name}: {text}"
        );
    }
}

#[test]
fn every_recording_gives_valid_nagios_output() {
    for (name, snapshot) in snapshots() {
        for stage in STAGES {
            agrees(&evaluate(stage, snapshot), name);
        }
    }
}

#[test]
fn nagios_state_follows_the_worst_problem() {
    for (recording, state, code) in [
        ("3.9.2/forward/01-pure-zookeeper", "OK", 0),
        ("3.9.2/forward/09-one-broker-on-kraft", "OK", 0),
        ("3.9.2/forward/11-a-kraft-broker-stopped", "WARNING", 1),
        ("3.9.2/lost-flags/06-finalized-by-accident", "CRITICAL", 2),
    ] {
        let (_, snapshot) = snapshots()
            .iter()
            .find(|(name, _)| name == recording)
            .expect("a recording");
        let report = status(snapshot, None);
        assert_eq!(
            parse(&say(&report, Format::Nagios)).0,
            format!("KRAFT {state}"),
            "{recording}"
        );
        assert_eq!(Format::Nagios.exit(&report).nagios_code(), code, "{recording}");
    }
    let silent = status(&snapshot(&[1], &[], []), None);
    assert_eq!(parse(&say(&silent, Format::Nagios)).0, "KRAFT UNKNOWN");
}

#[test]
fn performance_data_matches_the_cluster() {
    let brokers = [
        broker(1, ON_KRAFT, false),
        broker(2, ON_ZOOKEEPER, true),
        broker(3, ON_ZOOKEEPER, true),
    ];
    let mut nodes = brokers.to_vec();
    nodes[2].api_versions = silent();
    nodes.extend([leader(11, &[(12, Some(0)), (13, Some(0))]), standby(12), standby(13)]);
    let behind = support::answers::leadership(&mut nodes[3]);
    behind.voters[1].log_end_offset = 2;
    let seen = snapshot(&[1, 2, 3], &[11, 12, 13], [probe(nodes, [scrape(11, 1.0)])]);
    let (_, data) = parse(&say(&evaluate(STAGES[2], &seen), Format::Nagios));
    let value = |label: &str| data.get(label).map(|datum: &Datum| (datum.value, datum.max));
    assert_eq!(value("brokers_migrated"), Some((1.0, Some(3.0))));
    assert_eq!(value("brokers_down"), Some((1.0, Some(3.0))));
    assert_eq!(value("voters_lag_max"), Some((7.0, None)));
    let nobody = snapshot(&[], &[], []);
    let (_, data) = parse(&say(&evaluate(STAGES[2], &nobody), Format::Nagios));
    assert_eq!(
        data.keys().collect::<Vec<_>>(),
        ["duration"],
        "unknown values are omitted"
    );
}

fn response_not_requested<T>() -> Response<T> {
    probe_response(Err(Error::new(ErrorKind::NotAsked, "not asked")))
}

/// Clusters with 60 failing brokers, each with its size limit for JSON output in KiB. The limit is 64 where each broker
/// fails both a check and a guard.
fn wide() -> Vec<(&'static str, usize, Snapshot)> {
    let ids: Vec<NodeId> = (101..=160).collect();
    let cluster = |make: &dyn Fn(NodeId) -> Node| {
        // Only controllers receive these requests.
        let of_brokers = |node| Node {
            quorum: response_not_requested(),
            cluster: response_not_requested(),
            configs: response_not_requested(),
            ..node
        };
        let mut nodes: Vec<Node> = ids.iter().map(|id| of_brokers(make(*id))).collect();
        nodes.extend([leader(11, &[(12, Some(0)), (13, Some(0))]), standby(12), standby(13)]);
        snapshot(&ids, &[11, 12, 13], [probe(nodes, [scrape(11, 1.0)])])
    };
    let quiet = |id| {
        let mut node = broker(id, ON_KRAFT, false);
        (node.api_versions, node.metadata) = (silent(), response_not_requested());
        node
    };
    let flagged = |id| broker(id, ON_KRAFT, true);
    vec![
        ("on ZooKeeper", 64, cluster(&|id| broker(id, ON_ZOOKEEPER, false))),
        ("in migration mode", 32, cluster(&|id| broker(id, ON_ZOOKEEPER, true))),
        ("with the flag left", 32, cluster(&flagged)),
        ("silent", 32, cluster(&quiet)),
    ]
}

#[test]
fn sixty_failing_brokers_fit_every_format() {
    for (name, kib, snapshot) in wide() {
        for stage in STAGES {
            let report = evaluate(stage, &snapshot);
            agrees(&report, name);
            let json = say(&report, Format::Json);
            assert!(
                json.len() <= kib * 1024,
                "{} {name}: {} bytes of JSON",
                stage.id,
                json.len()
            );
            schema::holds(&serde_json::from_str(&json).expect("JSON"));
            let style = Style {
                width: Some(80),
                ..Style::default()
            };
            let human = render(&report, Format::Human, style, &[]);
            assert!(human.lines().count() <= 48, "{} {name}: {human}", stage.id);
            // Properties and commands aren't wrapped, so that they can be pasted.
            let is_literal = |line: &&str| {
                line.starts_with("        ") || line.contains("kafka-storage.sh") || line.contains("kraft-check ")
            };
            let long = human
                .lines()
                .filter(|line| !is_literal(line))
                .find(|line| line.chars().count() > 80);
            assert_eq!(long, None, "{} {name}", stage.id);
        }
    }
    let (_, _, silent) = &wide()[3];
    let human = say(&evaluate(STAGES[2], silent), Format::Human);
    assert!(
        human.contains("101, 102, 103, 104, 105, 106, 107, 108 and 52 more"),
        "{human}"
    );
}

#[test]
fn nagios_error_is_one_line_without_performance_data() {
    let error = CliError::new(&exit::USAGE, "no such thing: 'a|b\nc' \u{1b}[2J".to_owned());
    let text = render(&error, Format::Nagios, Style::default(), &[]);
    assert_eq!(text, "KRAFT UNKNOWN - usage: no such thing: 'a b\\u{a}c' \\u{1b}[2J\n");
    let long = "x|y\n".repeat(400);
    let error = CliError::new(&exit::CONFIG, long);
    let (state, data) = parse(&render(&error, Format::Nagios, Style::default(), &[]));
    assert_eq!((state.as_str(), data.len()), ("KRAFT UNKNOWN", 0));
}

#[test]
fn output_flag_accepts_a_format_and_an_optional_file() {
    let output = |text: &str| text.parse::<Output>();
    assert_eq!(
        output("nagios").ok(),
        Some(Output {
            format: Format::Nagios,
            file: None
        })
    );
    assert_eq!(
        output("json=a=b").ok(),
        Some(Output {
            format: Format::Json,
            file: Some("a=b".into())
        })
    );
    for wrong in ["", "=", "JSON", "json=", "yaml", "yaml=x", "json "] {
        assert!(output(wrong).is_err(), "{wrong}");
    }
}
