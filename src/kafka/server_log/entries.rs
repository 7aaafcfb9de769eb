//! Joins the lines of a log to entries, and reads the causes in their stack traces.

use std::cell::OnceCell;

use crate::kafka::NodeId;
use crate::kafka::server_log::lines::{self, Header, Line};
use crate::kafka::server_log::systemd::{Event, Journal};

/// Kafka 2.8 to 4.4 log this before they read their properties file.
const FIRST_MESSAGE: &str = "kafka:type=kafka.Log4jController";
/// The prefixes with which the server classes log the id of their node.
const SERVERS: [&str; 5] = [
    "[KafkaServer id=",
    "[BrokerServer id=",
    "[ControllerServer id=",
    "[SharedServer id=",
    "[KafkaRaftServer nodeId=",
];
/// How the JVM begins its own last words. They have no header, and Kafka might not have logged anything before.
const JVM_FAILURES: [&str; 9] = [
    "Error: ",
    "Error occurred during initialization",
    "Error opening zip file",
    "Exception in thread \"main\"",
    "Unrecognized ",
    "Invalid maximum heap",
    "Invalid initial heap",
    "# There is insufficient memory",
    "# A fatal error",
];
/// With `-XX:+ExitOnOutOfMemoryError` and `-XX:+CrashOnOutOfMemoryError`, the JVM ends a running node with these words.
const JVM_EXITS: [&str; 2] = ["Terminating due to java.", "Aborting due to java."];
/// After the stack trace of a failed agent, Java says that the agent has ended the start.
const JVM_VERDICT: &str = "FATAL ERROR in native method: ";
/// The limit for the lines that continue one message.
const FURTHER_LINES_MAX: usize = 2;

pub(super) struct Entry<'a> {
    pub(super) time: Option<&'a str>,
    pub(super) level: Option<&'static str>,
    pub(super) role: Role,
    /// Whether this is the first entry of an attempt to start the node.
    pub(super) begins_run: bool,
    message: &'a str,
    /// The lines up to the next entry.
    body: Vec<&'a str>,
    gist: OnceCell<Vec<u8>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Start,
    /// The start is complete.
    Ready,
    /// The process has received a signal to stop.
    Signal,
    /// systemd reports an end of the process that isn't a failure.
    Exit,
    /// systemd reports that the process has exited with an error. Its reason is usually in an earlier entry.
    FailedExit,
    /// systemd reports any other failure, such as a kill or a missing file.
    ServiceFailure,
    /// The JVM itself has failed before Kafka ran.
    JvmFailure,
    /// A line of a script or of the JVM before Kafka's first entry, or a line in an unknown layout.
    Output,
    Fatal,
    Error,
    /// A warning, or a failure at a lower level.
    Complaint,
    Other,
}

pub(super) fn parse(text: &str) -> Vec<Entry<'_>> {
    let mut entries: Vec<Entry<'_>> = Vec::new();
    let mut journal = Journal::default();
    // Whether Java has written something since the latest start.
    let mut has_run = false;
    for line in lines::in_order(text) {
        let entry = if line.is_of_systemd() {
            journal.read(line.text).map(|event| Entry::of_systemd(&line, event))
        } else if let Some(header) = Header::parse(line.text) {
            Some(Entry::of(&header))
        } else if let Some(role) = role_without_header(line.text, entries.last()) {
            let begins_run = role == Role::JvmFailure && has_run;
            Some(Entry::without_header(&line, role, begins_run))
        } else {
            if let Some(entry) = entries.last_mut() {
                entry.body.push(line.text);
            }
            None
        };
        if let Some(entry) = entry {
            has_run = has_run && !entry.begins_run || entry.level.is_some() || entry.role == Role::JvmFailure;
            entries.push(entry);
        }
    }
    entries
}

/// `None` if the line continues the previous entry.
fn role_without_header(text: &str, previous: Option<&Entry<'_>>) -> Option<Role> {
    if JVM_FAILURES.iter().any(|start| text.starts_with(start)) {
        return (!previous.is_some_and(|it| it.is_continued_by(text))).then_some(Role::JvmFailure);
    }
    if JVM_EXITS.iter().any(|start| text.starts_with(start)) {
        return Some(Role::Fatal);
    }
    if text.starts_with("Exception in thread ") {
        return Some(Role::Error);
    }
    let is_continuation = match previous {
        None => false,
        Some(entry) if entry.role == Role::Output => is_frame(text) || exception(text).is_some(),
        Some(entry) => !entry.is_of_systemd(),
    };
    (!is_continuation).then_some(Role::Output)
}

/// The name of a topic can contain any of these words.
fn announces_exit(message: &str) -> bool {
    let mut words = message.split(|it: char| !it.is_alphanumeric() && !"._-".contains(it));
    words.any(|word| ["fatal", "exiting", "halting"].contains(&word.trim_end_matches('.')))
}

fn role_of_kafka(Header { level, message, .. }: &Header<'_>) -> Role {
    let lowercase = message.to_ascii_lowercase();
    let has_any = |words: &[&str]| words.iter().any(|word| lowercase.contains(word));
    match *level {
        "FATAL" => Role::Fatal,
        "ERROR" if announces_exit(&lowercase) => Role::Fatal,
        "ERROR" => Role::Error,
        "WARN" => Role::Complaint,
        _ if message.contains(FIRST_MESSAGE) => Role::Start,
        _ if has_any(&["kafka server started"]) || has_any(&["[kafkaserver id="]) && has_any(&["] started"]) => {
            Role::Ready
        }
        _ if has_any(&["terminating process due to signal"]) => Role::Signal,
        "INFO" if has_any(&["error ", "failed ", "unable to "]) => Role::Complaint,
        _ => Role::Other,
    }
}

impl<'a> Entry<'a> {
    fn of(header: &Header<'a>) -> Self {
        let role = role_of_kafka(header);
        Self {
            time: Some(header.time),
            level: Some(header.level),
            role,
            begins_run: role == Role::Start,
            message: without_logger(header.message),
            body: Vec::new(),
            gist: OnceCell::new(),
        }
    }

    fn without_header(line: &Line<'a>, role: Role, begins_run: bool) -> Self {
        Self {
            time: line.time,
            level: None,
            role,
            begins_run,
            message: line.text,
            body: Vec::new(),
            gist: OnceCell::new(),
        }
    }

    fn of_systemd(line: &Line<'a>, event: Event) -> Self {
        let (role, begins_run) = match event {
            Event::Start => (Role::Start, true),
            Event::Refusal => (Role::ServiceFailure, true),
            Event::Failure => (Role::ServiceFailure, false),
            Event::FailedExit => (Role::FailedExit, false),
            Event::Exit => (Role::Exit, false),
        };
        Self::without_header(line, role, begins_run)
    }

    pub(super) fn is_of_systemd(&self) -> bool {
        self.level.is_none()
            && matches!(
                self.role,
                Role::Start | Role::Exit | Role::FailedExit | Role::ServiceFailure
            )
    }

    /// The JVM reports one failure in up to three lines, and several of them can look like a beginning.
    fn is_continued_by(&self, text: &str) -> bool {
        let is_complete = self.body.len() >= FURTHER_LINES_MAX || self.body.iter().any(|it| exception(it).is_some());
        self.role == Role::JvmFailure && self.message != text && !is_complete
    }

    pub(super) fn is_fatal(&self) -> bool {
        matches!(self.role, Role::Fatal | Role::JvmFailure)
    }

    pub(super) fn is_error(&self) -> bool {
        self.is_fatal() || self.role == Role::Error
    }

    pub(super) fn is_failure_of_service(&self) -> bool {
        matches!(self.role, Role::FailedExit | Role::ServiceFailure)
    }

    pub(super) fn is_about_own_request(&self) -> bool {
        ["clientId=kraft-check", "softwareName=kraft-check"]
            .iter()
            .any(|it| self.message.contains(it))
    }

    /// A ZooKeeper broker has the id -1 until it has generated one.
    pub(super) fn node_id(&self) -> Option<NodeId> {
        let (_, rest) = SERVERS.iter().find_map(|prefix| self.message.split_once(prefix))?;
        rest.split_once(']')?.0.parse().ok().filter(|id| *id >= 0)
    }

    /// Whether both entries have the same deepest cause, or else the same message. Numbers don't count.
    pub(super) fn resembles(&self, other: &Self) -> bool {
        self.gist() == other.gist()
    }

    fn gist(&self) -> &[u8] {
        /// Bounds the work for a huge entry, in lines and in bytes.
        const COMPARED_MAX: usize = 300;
        self.gist.get_or_init(|| {
            let mut last_lines = self.body.iter().rev().take(COMPARED_MAX);
            let deepest = last_lines.find_map(|line| exception(line));
            let bytes = deepest.unwrap_or(self.message).bytes().take(COMPARED_MAX);
            bytes.filter(u8::is_ascii_alphabetic).take(COMPARED_MAX / 3).collect()
        })
    }

    /// The last line of the body, unless it belongs to the message, to a stack trace or to the last words of the JVM.
    pub(super) fn foreign_line(&self) -> Option<&'a str> {
        if self.role == Role::JvmFailure {
            return None;
        }
        let line = *self.body.last()?;
        let is_of_kafka = line.starts_with(char::is_whitespace)
            || is_frame(line)
            || exception(line).is_some()
            || without_logger(line) != line;
        (!is_of_kafka).then_some(line)
    }

    /// Only an error keeps its further lines. Other entries use them for lists, such as all settings.
    pub(super) fn whole_message(&self) -> String {
        let message = continued(self.message, if self.is_error() { &self.body } else { &[] });
        match self.body.iter().find(|line| line.starts_with(JVM_VERDICT)) {
            Some(verdict) if !message.contains(verdict) => format!("{message} {verdict}"),
            _ => message,
        }
    }

    /// The exceptions from the outermost to the deepest, without those that only repeat their cause.
    pub(super) fn causes(&self) -> Vec<String> {
        let mut causes: Vec<String> = Vec::new();
        for lines in self.body.chunk_by(|_, next| exception(next).is_none()) {
            let Some((first, rest)) = lines.split_first() else {
                continue;
            };
            let Some(first) = exception(first) else { continue };
            let cause = match rest.first() {
                // Without a message, only the place says something.
                Some(frame) if !first.contains(':') && is_frame(frame) => format!("{first} {}", frame.trim()),
                _ => continued(first, rest),
            };
            causes.pop_if(|outer| outer.split_once(": ").is_some_and(|(_, text)| text.starts_with(first)));
            causes.push(cause);
        }
        causes
    }
}

fn continued(first: &str, following: &[&str]) -> String {
    let further = following
        .iter()
        .take_while(|line| !is_frame(line) && exception(line).is_none());
    let further = further.take(FURTHER_LINES_MAX).map(|line| without_logger(line.trim()));
    let parts: Vec<_> = [first].into_iter().chain(further).collect();
    parts.join(" ")
}

fn is_frame(line: &str) -> bool {
    ["at ", "... "].iter().any(|start| line.trim_start().starts_with(start))
}

/// Returns `CLASS: MESSAGE` if the line begins an exception. Suppressed exceptions are indented, and don't count.
fn exception(line: &str) -> Option<&str> {
    let name = line.split([':', ' ']).next()?;
    line.strip_prefix("Caused by: ")
        .or_else(|| is_class(name).then_some(line))
}

fn is_class(name: &str) -> bool {
    name.rsplit_once('.')
        .is_some_and(|(_, last)| last.starts_with(char::is_uppercase))
        && name.chars().all(|it| it.is_ascii_alphanumeric() || "._$".contains(it))
}

fn without_logger(message: &str) -> &str {
    let parts = message.strip_suffix(')').and_then(|rest| rest.rsplit_once(" ("));
    parts
        .filter(|(_, logger)| is_class(logger))
        .map_or(message, |(text, _)| text)
}
