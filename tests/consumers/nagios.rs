//! Runs `docs/recipes/nagios.cfg` and the command in the README with a real Nagios and reads the results from its
//! `status.dat`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{fs, thread};

use support::programs::{example, nagios, on_path};
use support::project;

use crate::recorded::{BLOCKED, COMPLETE, NOT_YET, Ran, Recorded, UNKNOWN, recording};
use crate::shell::HeldSimulation;

const RECIPE: &str = "docs/recipes/nagios.cfg";
const PATIENCE: Duration = Duration::from_mins(1);
/// The main file of a Nagios site. Intervals count in seconds instead of minutes.
/// HERE, USER and GROUP are placeholders.
const SITE: &str = "\
cfg_file=HERE/objects.cfg
resource_file=HERE/resource.cfg
log_file=HERE/nagios.log
status_file=HERE/status.dat
object_cache_file=HERE/objects.cache
precached_object_file=HERE/objects.precache
lock_file=HERE/nagios.lock
temp_file=HERE/nagios.tmp
temp_path=HERE
log_archive_path=HERE
check_result_path=HERE
command_file=HERE/nagios.cmd
query_socket=HERE/nagios.qh
nagios_user=USER
nagios_group=GROUP
check_for_updates=0
check_external_commands=0
enable_notifications=1
log_notifications=1
retain_state_information=0
interval_length=1
illegal_macro_output_chars=`~$&|'\"<>
status_update_interval=1
";
const TEMPLATES: &str = "\
define timeperiod {
    timeperiod_name never
    alias never
}
define timeperiod {
    timeperiod_name always
    alias always
    day 1 - -1 00:00-24:00
}
define command {
    command_name nothing
    command_line /bin/true
}
define contact {
    contact_name nobody
    host_notification_period never
    service_notification_period always
    service_notification_options w,u,c,r
    host_notification_commands nothing
    service_notification_commands nothing
}
define host {
    name generic-host
    contacts nobody
    max_check_attempts 1
    register 0
}
define service {
    name generic-service
    contacts nobody
    register 0
}
";

fn host(name: &str, flags: &str) -> String {
    format!(
        "define host {{\nuse generic-host\nhost_name {name}\naddress 127.0.0.1\nhostgroups kraft-migrations\n_KRAFT {flags}\n}}\n"
    )
}

struct Nagios {
    daemon: Child,
    site: Recorded,
}

impl Nagios {
    /// Also adds the example host from the recipe's comment.
    fn watches(hosts: &[(&str, String)]) -> Self {
        let mut objects = shown(&project(RECIPE));
        for (name, flags) in hosts {
            objects += &host(name, flags);
        }
        Self::start(&(fs::read_to_string(project(RECIPE)).expect("the recipe") + &objects))
    }

    fn start(objects: &str) -> Self {
        let site = Recorded::absent();
        std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_kraft-check"), site.file("check_kraft")).expect("a link");
        let here = site.file("").display().to_string().trim_end_matches('/').to_owned();
        let main = SITE
            .replace("HERE", &here)
            .replace("USER", &own("-u"))
            .replace("GROUP", &own("-g"));
        let objects = TEMPLATES.to_owned() + objects;
        for (file, text) in [
            ("nagios.cfg", main),
            ("resource.cfg", format!("$USER1$={here}\n")),
            ("objects.cfg", objects),
        ] {
            fs::write(site.file(file), text).expect("a written file");
        }
        let log = fs::File::create(site.file("said")).expect("a file");
        let both = log.try_clone().expect("a second handle");
        let mut command = Command::new("setpriv");
        command
            .args(["--pdeathsig", "TERM"])
            .arg(nagios())
            .arg(site.file("nagios.cfg"));
        let daemon = command
            .stdin(Stdio::null())
            .stdout(log)
            .stderr(both)
            .spawn()
            .expect("setpriv starts");
        Self { daemon, site }
    }

    /// Waits until every service has been checked.
    fn shows(&mut self) -> BTreeMap<(String, String), Shown> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let file = fs::read_to_string(self.site.file("status.dat")).unwrap_or_default();
            let blocks = file
                .split("servicestatus {")
                .skip(1)
                .map(|rest| rest.split("\n\t}").next().unwrap_or(rest));
            let services: Vec<&str> = blocks.collect();
            if !services.is_empty() && services.iter().all(|block| value(block, "has_been_checked") == "1") {
                return services.into_iter().map(Shown::of).collect();
            }
            let ended = self.daemon.try_wait().expect("a child can be waited for");
            let said = fs::read_to_string(self.site.file("said")).unwrap_or_default();
            assert!(ended.is_none(), "nagios4 ended: {said}");
            assert!(
                Instant::now() < deadline,
                "not every service was checked within {PATIENCE:?}: {said}"
            );
            thread::sleep(Duration::from_millis(100));
        }
    }
}

impl Drop for Nagios {
    fn drop(&mut self) {
        // SIGTERM lets the daemon stop its workers. The child hasn't been reaped, so its pid is still valid.
        let _ = Command::new("sh")
            .args(["-c", "kill \"$1\"", "sh", &self.daemon.id().to_string()])
            .output();
        let _ = self.daemon.wait();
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

fn value<'a>(block: &'a str, key: &str) -> &'a str {
    let found = block
        .lines()
        .find_map(|line| line.trim_start().strip_prefix(key)?.strip_prefix('='));
    found.unwrap_or_default()
}

/// The example host from the recipe's comment, with addresses that refuse connections.
fn shown(recipe: &Path) -> String {
    let recipe = fs::read_to_string(recipe).expect("the recipe");
    let lines = recipe.lines().filter_map(|line| line.strip_prefix("#   "));
    let lines = lines
        .skip_while(|line| !line.starts_with("define host"))
        .collect::<Vec<_>>();
    let host = lines.join("\n") + "\n";
    host.replace("b1.orders.example", "127.0.0.1")
        .replace("b2.orders.example", "127.0.0.1:2")
        .replace("b3.orders.example", "127.0.0.1:3")
        .replace("-p 9092", "-p 1")
        .replace(":7071", ":1")
}

fn own(which: &str) -> String {
    let output = Command::new("id").arg(which).output().expect("id starts");
    String::from_utf8(output.stdout).expect("a number").trim().to_owned()
}

#[test]
fn nagios_shows_the_expected_state_for_every_result() {
    let from = |name| format!("--from '{}'", recording(name).display());
    let mut nagios = Nagios::watches(&[
        ("complete", from(COMPLETE)),
        ("not-yet", from(NOT_YET)),
        ("blocked", from(BLOCKED)),
        ("broker-down", from(UNKNOWN)),
        ("mistyped", "--bootstrap-sever b1.example:9092".to_owned()),
        ("misplaced", from("no-such-recording")),
    ]);
    let services = nagios.shows();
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
    // This host runs a live probe, which also tests the quotes and braces in the recipe's comment.
    let silent = of("orders");
    assert!(
        silent.state == 2 && silent.text.starts_with("KRAFT CRITICAL - Can't reach any broker: "),
        "{silent:?}"
    );
}

#[test]
fn nagios_pages_for_an_outage_but_not_for_a_restart() {
    // A script chooses the flags. The host `restarting` is WARNING, except for two unknown answers.
    let folder = Recorded::absent();
    let (counter, script) = (folder.file("checks"), folder.file("choose"));
    let choose = format!(
        r#"[ "$1" != restarting ] || echo >>{0}
        case $1,$(cat {0} | wc -l) in
        orders,*) echo -H 127.0.0.1 -p 1 ;;
        blind,* | *,11 | *,12) echo --from unreadable ;;
        *) echo --from {1} ;;
        esac"#,
        counter.display(),
        recording(UNKNOWN).display()
    );
    fs::write(&script, choose).expect("a script");
    let recipe = fs::read_to_string(project(RECIPE)).expect("the recipe");
    let recipe = recipe.replace("$_HOSTKRAFT$", &format!("`sh {} $HOSTNAME$`", script.display()));
    let hosts = ["restarting", "blind", "orders"].map(|name| host(name, "none"));
    let nagios = Nagios::start(&(recipe + &hosts.concat()));
    let deadline = Instant::now() + PATIENCE * 2;
    let pages = loop {
        let log = fs::read_to_string(nagios.site.file("nagios.log")).unwrap_or_default();
        let pages: BTreeSet<String> = log
            .lines()
            .filter_map(|line| {
                line.split_once("SERVICE NOTIFICATION: nobody;")?
                    .1
                    .split_once(";nothing")
            })
            .map(|(page, _)| page.to_owned())
            .collect();
        let checks = fs::read(&counter).unwrap_or_default().len();
        if pages.len() >= 2 && checks >= 20 {
            break pages;
        }
        assert!(Instant::now() < deadline, "after {checks} checks: {log}");
        thread::sleep(Duration::from_millis(200));
    };
    assert_eq!(
        Vec::from_iter(pages),
        ["blind;Kafka outage;UNKNOWN", "orders;Kafka outage;CRITICAL"]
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
        let host = "define host {\nuse generic-host\nhost_name b1\naddress 127.0.0.1\n}\n";
        let service = "define service {\nuse generic-service\nhost_name b1\nservice_description stage\n\
                       check_command brokers_migrated\ncheck_interval 1\nmax_check_attempts 1\n}\n";
        let services = Nagios::start(&[&command, host, service].concat()).shows();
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
            ["brokers_migrated 2 1", "brokers_down 1 1", "voters_lag_max 0 0"],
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
