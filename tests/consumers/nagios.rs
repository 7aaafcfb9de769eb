//! Runs `docs/recipes/nagios.cfg` and the command in the README with a real Nagios and reads the results from its
//! `status.dat`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{fs, thread};

use support::nagios::{Nagios, example_host, recipe, value};
use support::programs::{example, on_path};

use crate::recorded::{BLOCKED, COMPLETE, NOT_YET, Ran, Recorded, UNKNOWN, recording};
use crate::shell::HeldSimulation;

const PATIENCE: Duration = Duration::from_mins(1);

fn host(name: &str, flags: &str) -> String {
    format!(
        "define host {{\nuse generic-host\nhost_name {name}\naddress 127.0.0.1\nhostgroups kraft-migrations\n_KRAFT {flags}\n}}\n"
    )
}

/// Intervals count in seconds instead of minutes.
fn start(site: &Recorded, objects: &str) -> Nagios {
    let binary = Path::new(env!("CARGO_BIN_EXE_kraft-check"));
    Nagios::start(&site.file(""), binary, Duration::from_secs(1), objects)
}

/// Also adds the example host from the recipe's comment, with addresses that refuse connections.
fn with_recipe(hosts: &[(&str, String)]) -> String {
    let brokers = [1, 2, 3].map(|port| format!("127.0.0.1:{port}"));
    let mut objects = recipe() + &example_host(brokers, Path::new("/dev/null"));
    for (name, flags) in hosts {
        objects += &host(name, flags);
    }
    objects
}

/// Waits until every service has been checked.
fn first_results(objects: &str) -> BTreeMap<(String, String), Shown> {
    let site = Recorded::absent();
    let mut nagios = start(&site, objects);
    let deadline = Instant::now() + PATIENCE;
    loop {
        let services = nagios.services();
        if !services.is_empty() && services.iter().all(|block| value(block, "has_been_checked") == "1") {
            return services.iter().map(|block| Shown::of(block)).collect();
        }
        assert!(
            Instant::now() < deadline,
            "not every service was checked within {PATIENCE:?}: {}",
            nagios.log()
        );
        thread::sleep(Duration::from_millis(100));
    }
}

#[derive(Debug, PartialEq)]
struct Shown {
    state: i32,
    text: String,
    more: String,
    numbers: String,
}

impl Shown {
    fn of(block: &str) -> ((String, String), Self) {
        let owned = |key| value(block, key).to_owned();
        let shown = Self {
            state: value(block, "current_state").parse().expect("a state"),
            text: owned("plugin_output"),
            more: owned("long_plugin_output"),
            numbers: owned("performance_data"),
        };
        ((owned("host_name"), owned("service_description")), shown)
    }

    /// The output of kraft-check, split the way Nagios splits it.
    fn expected(recorded: &str) -> Self {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kraft-check"));
        command
            .args(["status", "-o", "nagios", "--from"])
            .arg(recording(recorded));
        let ran = Recorded::absent().run(command);
        let (first, rest) = ran.stdout.split_once('\n').expect("a line");
        let (text, numbers) = first.split_once(" | ").expect("performance data after the text");
        let more = rest.trim_end().replace('\n', "\\n");
        // Nagios replaces semicolons on the first line, because they separate fields in its own files.
        Self {
            state: ran.code,
            text: text.replace(';', ":"),
            more,
            numbers: numbers.to_owned(),
        }
    }
}

#[test]
fn nagios_shows_the_expected_state_for_every_result() {
    let from = |name| format!("--from '{}'", recording(name).display());
    let services = first_results(&with_recipe(&[
        ("complete", from(COMPLETE)),
        ("not-yet", from(NOT_YET)),
        ("blocked", from(BLOCKED)),
        ("broker-down", from(UNKNOWN)),
        ("mistyped", "--bootstrap-sever b1.example:9092".to_owned()),
        ("misplaced", from("no-such-recording")),
    ]));
    assert_eq!(services.len(), 14, "two services per host");
    let of = |host: &str| &services[&(host.to_owned(), "migration to KRaft".to_owned())];
    for (host, name, state, words) in [
        ("complete", COMPLETE, 0, "OK - Stage 3 of 4"),
        ("not-yet", NOT_YET, 0, "OK - Stage 3 of 4"),
        ("broker-down", UNKNOWN, 1, "WARNING - Broker "),
        ("blocked", BLOCKED, 2, "CRITICAL - Blocked: "),
    ] {
        let shown = of(host);
        assert_eq!((shown, shown.state), (&Shown::expected(name), state), "{host}");
        assert!(shown.text.starts_with(&format!("KRAFT {words}")), "{shown:?}");
    }
    for (host, words) in [("mistyped", "--bootstrap-sever"), ("misplaced", "no-such-recording")] {
        let shown = of(host);
        assert_eq!((shown.state, shown.numbers.as_str()), (3, ""), "{shown:?}");
        assert!(
            shown.text.starts_with("KRAFT UNKNOWN - ") && shown.text.contains(words),
            "{shown:?}"
        );
    }
    // This host runs a live probe, which also tests the flags in the recipe's comment.
    let silent = of("orders");
    assert!(
        silent.state == 2 && silent.text.starts_with("KRAFT CRITICAL - Can't reach any broker: "),
        "{silent:?}"
    );
}

#[test]
fn nagios_pages_for_an_outage_and_notifies_of_a_lasting_warning() {
    // A script chooses the flags. The host `restarting` is WARNING, except for two unknown answers.
    let folder = Recorded::absent();
    let counter = folder.file("checks");
    let script = folder.file("choose");
    let choose = format!(
        r#"[ "$1" != restarting ] || echo >>{0}
        case $1,$(cat {0} | wc -l) in
        orders,*) echo -H 127.0.0.1 -p 1 ;;
        blind,* | *,11 | *,12) echo --from unreadable ;;
        *) echo --from {1} ;;
        esac"#,
        counter.display(),
        recording("3.9.2/health/a-stopped-broker").display()
    );
    fs::write(&script, choose).expect("a script");
    let recipe = recipe().replace("$_HOSTKRAFT$", &format!("`sh {} $HOSTNAME$`", script.display()));
    let hosts = ["restarting", "blind", "orders"].map(|name| host(name, "none"));
    let began = Instant::now();
    let nagios = start(&folder, &(recipe + &hosts.concat()));
    let deadline = Instant::now() + PATIENCE * 2;
    let pages = loop {
        let pages: BTreeSet<String> = nagios.notifications().into_iter().map(|(page, _)| page).collect();
        let checks = fs::read(&counter).unwrap_or_default().len();
        if pages.len() >= 3 && checks >= 20 {
            break pages;
        }
        assert!(Instant::now() < deadline, "after {checks} checks: {}", nagios.log());
        thread::sleep(Duration::from_millis(200));
    };
    assert_eq!(
        Vec::from_iter(pages),
        [
            "blind;Kafka outage;UNKNOWN",
            "orders;Kafka outage;CRITICAL",
            "restarting;migration to KRaft;WARNING"
        ]
    );
    assert!(
        began.elapsed() >= Duration::from_secs(29),
        "a short warning notifies no one"
    );
}

#[test]
fn readme_command_reports_the_stage_in_nagios() {
    for (phase, state, text) in [
        (
            "broker-1-on-kraft",
            1,
            "KRAFT WARNING - simulated: Not yet: 1 of 2 brokers run KRaft. Remaining: broker 2.",
        ),
        (
            "broker-2-on-kraft",
            0,
            "KRAFT OK - simulated: Complete: both brokers run KRaft.",
        ),
    ] {
        let held = HeldSimulation::at(phase);
        let command = example("README.md", "## Automation", "text").replace("9092", &held.port());
        let command = command.replace("b1,b2,b3", "127.0.0.1");
        let host = "define host {\nuse generic-host\nhost_name b1\naddress 127.0.0.1\n}\n";
        let service = "define service {\nuse generic-service\nhost_name b1\nservice_description stage\n\
                       check_command brokers_migrated\ncheck_interval 1\nmax_check_attempts 1\n}\n";
        let services = first_results(&[&command, host, service].concat());
        let shown: Vec<_> = services
            .values()
            .map(|shown| (shown.state, shown.text.as_str()))
            .collect();
        assert_eq!(shown, [(state, text)]);
    }
}

/// Parses performance data with Perl's `Monitoring::Plugin`. Returns label, value, unit and threshold status.
fn read_by_perl(numbers: &str) -> String {
    const READ: &str = "print join(' ', $_->label, $_->value . ($_->uom // ''), $_->threshold->get_status($_->value)), \
         qq(\\n) for Monitoring::Plugin::Performance->parse_perfstring(shift)";
    let mut command = Command::new(on_path("perl"));
    command.args(["-MMonitoring::Plugin::Performance", "-e", READ, numbers]);
    let Ran {
        code, stdout, stderr, ..
    } = Recorded::absent().run(command);
    assert_eq!(
        (code, stderr.as_str()),
        (0, ""),
        "to install missing programs, run: sh tests/install.sh full"
    );
    stdout
}

#[test]
fn perl_plugin_library_parses_the_performance_data() {
    for (recorded, expected) in [
        (
            COMPLETE,
            ["brokers_migrated 3 0", "brokers_down 0 0", "voters_lag_max 0 0"],
        ),
        (
            NOT_YET,
            ["brokers_migrated 1 1", "brokers_down 0 0", "voters_lag_max 0 0"],
        ),
        (
            BLOCKED,
            ["brokers_in_migration 1 1", "brokers_down 0 0", "voters_lag_max 0 0"],
        ),
        (
            UNKNOWN,
            ["brokers_migrated 3 0", "brokers_down 1 1", "voters_lag_max 0 0"],
        ),
    ] {
        let numbers = Shown::expected(recorded).numbers;
        let read = read_by_perl(&numbers);
        let lines: Vec<&str> = read.lines().collect();
        let (duration, others) = lines.split_last().expect("numbers");
        assert_eq!(others, expected, "{numbers}");
        assert!(
            duration.starts_with("duration ") && duration.ends_with("s 0"),
            "{duration}"
        );
        assert_eq!(
            lines.len(),
            numbers.split(' ').count(),
            "the library dropped invalid values: {numbers}"
        );
    }
}
