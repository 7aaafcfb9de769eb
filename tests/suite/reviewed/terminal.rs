//! Tests for the terminal output of `wait`, mostly in a pseudo-terminal with 80 columns.

use std::ffi::OsString;
use std::io::{Read, Write};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::Duration;

use kraft_check::cli::streams;
use kraft_check::cli::streams::{CapturedOutput, Streams};
use kraft_check::commands::invoke::invoke_with;
use kraft_check::questions::wait::event::{EventKind, Listener, WaitProgress};
use support::answers::RULES;

use crate::output::wait_output::{event, sample};
use crate::reviewed;
use crate::simulator::rehearsed::HeldRehearsal;

/// The program that provides a pseudo-terminal, and the command that installs it.
const SCRIPT: (&str, &str) = ("script", "apt-get install bsdutils");
const COLUMNS: usize = 90;
/// Set when a test runs this binary in a terminal to make it panic there.
const GOES_WRONG: &str = "KRAFT_CHECK_TEST_GOES_WRONG";

/// Interprets terminal output and records every state of each line.
#[derive(Debug, Default)]
struct Screen {
    /// Each line when the cursor returned to its start or left it, without consecutive duplicates.
    shown: Vec<Shown>,
    left: Vec<String>,
    line: Vec<char>,
    column: usize,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Shown {
    /// Overwritten later.
    Drawn(String),
    /// Remains on the screen.
    Left(String),
}

impl Screen {
    fn of(bytes: &[u8]) -> Self {
        let mut screen = Self::default();
        let mut rest = std::str::from_utf8(bytes).expect("text");
        while let Some(c) = rest.chars().next() {
            rest = &rest[c.len_utf8()..];
            if let Some(sequence) = rest.strip_prefix('[')
                && c == '\u{1b}'
            {
                let end = sequence
                    .find(|c: char| c.is_ascii_alphabetic())
                    .expect("a whole sequence");
                match &sequence[..=end] {
                    "K" => screen.line.truncate(screen.column),
                    colour => assert!(colour.ends_with('m'), "unexpected escape sequence: {colour}"),
                }
                rest = &sequence[end + 1..];
            } else {
                screen.write(c);
            }
        }
        assert!(
            screen.line.is_empty(),
            "the output ends without a line feed: {:?}",
            screen.line
        );
        screen
    }

    fn write(&mut self, c: char) {
        match c {
            '\r' => {
                self.keep(Shown::Drawn);
                self.column = 0;
            }
            '\n' => {
                // The carriage return before this line feed recorded the line as overwritten.
                let line = self.line.iter().collect::<String>();
                if self.shown.last() == Some(&Shown::Drawn(line.clone())) {
                    self.shown.pop();
                }
                self.keep(Shown::Left);
                self.left.push(line);
                self.line.clear();
            }
            c => {
                assert!(!c.is_control(), "{c:?}");
                let end = self.line.len().min(self.column + 1);
                self.line.splice(self.column..end, [c]);
                self.column += 1;
            }
        }
    }

    fn keep(&mut self, how: fn(String) -> Shown) {
        let shown = how(self.line.iter().collect());
        if !self.line.is_empty() && self.shown.last() != Some(&shown) {
            self.shown.push(shown);
        }
    }

    fn is_clean(&self) -> bool {
        self.left
            .iter()
            .all(|line| !line.contains(" | ") && !line.contains("^C"))
    }

    /// The recorded lines with placeholders for times and probe counts, without consecutive duplicates.
    fn transcript(&self) -> String {
        let mut lines: Vec<String> = self
            .shown
            .iter()
            .map(|shown| match shown {
                Shown::Drawn(line) => format!("drawn  {}", timeless(line)),
                Shown::Left(line) => format!("left   {}", timeless(line)),
            })
            .collect();
        lines.dedup();
        lines.concat()
    }
}

/// Replaces times with `TIME` and the number of probes with `N`.
fn timeless(line: &str) -> String {
    let is_time = |word: &str| {
        let number = word.trim_end_matches(|c: char| c.is_ascii_lowercase());
        let unit = &word[number.len()..];
        number.parse::<u32>().is_ok() && ["ms", "s", "m"].contains(&unit)
    };
    let mut words: Vec<&str> = Vec::new();
    for word in line.split(' ') {
        let (bare, end) = word.split_at(word.trim_end_matches([',', ':', '.']).len());
        let word = match (is_time(bare), end) {
            (true, "") => "TIME",
            (true, ".") => "TIME.",
            (true, _) => "TIME,",
            (false, _) if word.starts_with("[0:") => "[TIME]",
            (false, _) => word,
        };
        if word.starts_with("probes)") {
            words.pop();
            words.push("(N");
        }
        if word.starts_with("TIME") && words.last() == Some(&"TIME") {
            words.pop();
        }
        words.push(word);
    }
    words.join(" ") + "\n"
}

struct Terminal {
    process: Child,
    shown: Vec<u8>,
}

impl Terminal {
    fn with(held: &HeldRehearsal, line: &str) -> Self {
        let (program, install) = SCRIPT;
        let sized = format!("stty cols {COLUMNS} rows 24; {line}");
        let process = Command::new(program)
            .args(["--quiet", "--return", "--flush", "--command", &sized, "/dev/null"])
            .current_dir(held.host.path("work"))
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap_or_default())
            .env("TERM", "xterm")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap_or_else(|error| panic!("{program}: {error}; {install}"));
        Self {
            process,
            shown: Vec::new(),
        }
    }

    fn shows(&mut self, words: &str) {
        let stdout = self.process.stdout.as_mut().expect("its output");
        while !String::from_utf8_lossy(&self.shown).contains(words) {
            let mut some = [0; 1024];
            let read = stdout.read(&mut some).expect("bytes");
            assert!(
                read > 0,
                "the output ended without {words}: {}",
                String::from_utf8_lossy(&self.shown)
            );
            self.shown.extend_from_slice(&some[..read]);
        }
    }

    fn types(&mut self, keys: &[u8]) {
        self.process
            .stdin
            .as_mut()
            .expect("standard input")
            .write_all(keys)
            .expect("writable standard input");
    }

    /// Waits for the program to end. Returns all output and the exit code.
    fn over(mut self) -> (Vec<u8>, Option<i32>) {
        self.process
            .stdout
            .take()
            .expect("its output")
            .read_to_end(&mut self.shown)
            .expect("bytes");
        (self.shown, self.process.wait().expect("an end").code())
    }
}

/// Tests that run in the background ignore SIGINT. The program would inherit that, and miss Ctrl-C.
fn tool(args: &str) -> String {
    let program = env!("CARGO_BIN_EXE_kraft-check");
    format!("exec env --default-signal '{program}' {args}")
}

#[test]
#[ignore = "needs the program script: sh tests/run.sh runs it"]
fn wait_output_matches_the_reviewed_transcript() {
    let mut held = HeldRehearsal::at("broker-1-on-kraft", "--brokers 3");
    let line = tool("wait brokers-migrated --interval 2s --timeout 5m --stable-for 1s");
    let mut terminal = Terminal::with(&held, &line);
    // The cluster changes right after a probe, so that no probe runs during the change.
    for (looked, phase) in [
        ("1 of 3 brokers", "broker-2-on-kraft"),
        ("2 of 3 brokers", "broker-3-on-kraft"),
    ] {
        terminal.shows(looked);
        held.go_on_to(phase);
    }
    let (bytes, code) = terminal.over();
    let screen = Screen::of(&bytes);
    assert_eq!(code, Some(0));
    for Shown::Drawn(line) | Shown::Left(line) in &screen.shown {
        assert!(line.chars().count() < COLUMNS, "{line}");
    }
    assert!(screen.is_clean(), "{:#?}", screen.left);
    let [.., verdict, waited] = screen.left.as_slice() else {
        panic!("{:#?}", screen.left)
    };
    assert_eq!(
        verdict, "simulated: Complete: all 3 brokers run KRaft.",
        "the report is the last output"
    );
    assert!(waited.starts_with("Waited "), "{waited}");
    reviewed::hold("terminal-transcript.txt", &screen.transcript());
}

#[test]
#[ignore = "needs the program script: sh tests/run.sh runs it"]
fn progress_line_is_redrawn_at_most_four_times_a_second() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2");
    let (bytes, code) = Terminal::with(&held, &tool("wait brokers-migrated --interval 10ms --timeout 5s")).over();
    assert_eq!(code, Some(124));
    let text = String::from_utf8(bytes).expect("text");
    // The tool's own clock counts, because this test may read the output late.
    let second = |drawn: &str| drawn.strip_prefix('[')?.split(" | ").nth(1).map(ToOwned::to_owned);
    let seconds: Vec<String> = text.split('\r').filter_map(second).collect();
    let most = seconds.chunk_by(|one, other| one == other).map(<[String]>::len).max();
    assert!(seconds.len() > 3 && most <= Some(4), "{seconds:?}");
}

#[test]
#[ignore = "needs the program script: sh tests/run.sh runs it"]
fn interrupted_wait_leaves_only_the_report_on_screen() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2");
    let mut terminal = Terminal::with(&held, &tool("wait brokers-migrated"));
    terminal.shows("| not yet: brokers 1, 2");
    terminal.types(b"\x03");
    let (bytes, code) = terminal.over();
    let screen = Screen::of(&bytes);
    assert_eq!(code, Some(130));
    assert!(screen.is_clean(), "{:#?}", screen.left);
    assert!(
        screen
            .left
            .iter()
            .any(|line| line.ends_with("(1 probe): interrupted by SIGINT.")),
        "{:#?}",
        screen.left
    );
}

#[test]
#[ignore = "needs the program script: sh tests/run.sh runs it"]
fn a_defect_is_told_on_a_line_of_its_own() {
    let here = concat!(module_path!(), "::a_defect_is_told_on_a_line_of_its_own");
    let here = here.strip_prefix("suite::").expect("the name of this program");
    if std::env::var_os(GOES_WRONG).is_some() {
        let args = ["kraft-check", "wait", "finalized", "-b", "h:1"].map(OsString::from);
        let outcome = invoke_with(
            &args,
            streams::Terminal::default(),
            &mut Streams::default(),
            |_, _, listener| {
                listener.on_tick(WaitProgress {
                    rules: RULES,
                    elapsed: Duration::ZERO,
                    last_probe: None,
                });
                panic!("a defect")
            },
        );
        assert_eq!(outcome.exit.code, 70);
        return;
    }
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2");
    let itself = std::env::current_exe().expect("this test");
    let line = format!(
        "{GOES_WRONG}=1 exec '{}' --exact {here} --ignored --nocapture",
        itself.display()
    );
    let (bytes, code) = Terminal::with(&held, &line).over();
    let screen = Screen::of(&bytes);
    assert_eq!(code, Some(0), "{:#?}", screen.left);
    assert!(
        screen
            .shown
            .contains(&Shown::Drawn("0s of 15m | first probe".to_owned())),
        "{:#?}",
        screen.shown
    );
    assert!(screen.is_clean(), "{:#?}", screen.left);
    let begins = |line: &&String| line.starts_with(&format!("thread '{here}'")) && line.contains("panicked at");
    assert_eq!(screen.left.iter().filter(begins).count(), 1, "{:#?}", screen.left);
}

#[test]
#[ignore = "needs the program script: sh tests/run.sh runs it"]
fn progress_line_respects_terminal_width_and_flags() {
    let held = HeldRehearsal::at("metadata-copied", "--brokers 2");
    let run = |before: &str, flags: &str| {
        let line = format!(
            "{before}{}",
            tool(&format!("wait brokers-migrated -t 3s --interval 300ms {flags}"))
        );
        let (bytes, code) = Terminal::with(&held, &line).over();
        assert_eq!(code, Some(124));
        let screen = Screen::of(&bytes);
        assert!(screen.is_clean(), "{:#?}", screen.left);
        let drawn: Vec<String> = screen
            .shown
            .iter()
            .filter_map(|shown| {
                if let Shown::Drawn(line) = shown {
                    Some(line.clone())
                } else {
                    None
                }
            })
            .collect();
        (drawn, screen.left)
    };
    thread::scope(|scope| {
        scope.spawn(|| {
            let (drawn, _) = run("stty cols 0; ", "");
            assert!(
                drawn.iter().any(|line| line.ends_with("| not yet: brokers 1, 2")),
                "terminal of unknown width: {drawn:?}"
            );
        });
        scope.spawn(|| {
            let (drawn, _) = run("stty cols 20; ", "");
            assert!(drawn.contains(&"[----------] 0/2...".to_owned()), "{drawn:?}");
        });
        scope.spawn(|| {
            let (drawn, left) = run("export TERM=dumb; ", "");
            assert!(
                drawn.is_empty() && left[0].contains("waiting for up to 3s"),
                "{drawn:?}, {left:?}"
            );
        });
        scope.spawn(|| assert_eq!(run("", "-q"), (Vec::new(), Vec::new())));
        scope.spawn(|| {
            let (drawn, left) = run("", "-o jsonl");
            let documents = left
                .iter()
                .filter(|line| serde_json::from_str::<serde_json::Value>(line).is_ok())
                .count();
            assert!(
                documents > 2 && documents + 2 == left.len(),
                "expected JSON events and two other lines: {left:#?}"
            );
            assert!(
                drawn.iter().any(|line| line.ends_with("| not yet: brokers 1, 2")),
                "{drawn:?}"
            );
        });
    });
}

/// What `wait` writes to a terminal if `tell` sends these events.
fn written(flags: &str, tell: impl FnOnce(&mut dyn Listener)) -> String {
    let line = format!("kraft-check wait brokers-migrated -b h:1 {flags}");
    let args: Vec<OsString> = line.split_whitespace().map(OsString::from).collect();
    let mut kept = CapturedOutput::on_terminal(COLUMNS - 1);
    let outcome = invoke_with(&args, streams::Terminal::default(), &mut kept, |_, _, listener| {
        tell(listener);
        panic!("simulated panic")
    });
    assert_eq!(outcome.exit.code, 70);
    kept.stderr
}

#[test]
fn progress_line_is_erased_for_events_and_redrawn() {
    let tick = |listener: &mut dyn Listener, ms| {
        listener.on_tick(WaitProgress {
            rules: RULES,
            elapsed: Duration::from_millis(ms),
            last_probe: None,
        });
    };
    let tell = |listener: &mut dyn Listener| {
        listener.on_event(&event(0, 0, EventKind::Started(RULES)));
        // The third tick is too early to redraw the line.
        for ms in [0, 900, 1_000] {
            tick(listener, ms);
        }
        listener.on_event(&event(1, 1, EventKind::Slow));
        tick(listener, 1_100);
        tick(listener, 1_150);
        // An unchanged sample only updates the progress line, even after a minute.
        listener.on_event(&sample(200, 40, false));
    };
    let expected = "[0:00]  waiting for up to 15m, one probe every 5s\n\
        \r0s of 15m | first probe\u{1b}[K\
        \r\u{1b}[K[0:01]  slow: still Not yet: 1 of 3 brokers run KRaft.\n\
        \r1s of 15m | first probe\u{1b}[K\
        \r\u{1b}[K";
    assert_eq!(written("", tell), expected);
    assert_eq!(written("-q", tell), "");
}
