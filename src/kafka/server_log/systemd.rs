//! What the messages of systemd say about a service. systemd doesn't translate them.

/// Other messages that begin with "Failed to", such as those about cgroups, are only warnings.
const FAILURES: [&str; 13] = [
    "Failed with result",
    "entered failed state",
    "Failed at step",
    "Failed to start ",
    "Failed to load",
    "Failed to locate",
    "Failed to run",
    "Dependency failed",
    "timed out",
    "repeated too quickly",
    "OOM killer",
    "code=killed",
    "code=dumped",
];
/// After these messages, the service has no process.
const ENDS: [&str; 6] = [
    "Failed with result",
    // systemd 219 has only this one.
    "entered failed state",
    "Failed to start ",
    "Deactivated successfully",
    "Succeeded.",
    "Stopped ",
];
/// Java exits with 143 after SIGTERM.
const ORDINARY_EXITS: [&str; 2] = ["status=0/", "status=143/"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Event {
    Start,
    /// A start has failed before systemd announced it.
    Refusal,
    Failure,
    FailedExit,
    Exit,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum State {
    /// If systemd waits for a service, it logs "Starting" first, and "Started" only after the output of the start.
    Starting,
    #[default]
    Started,
    /// The end or a failure has been reported, and the summary follows.
    Ending,
    Ended,
}

#[derive(Default)]
pub(super) struct Journal(State);

impl Journal {
    /// `None` for a message that says nothing new about the beginning or the end of the process.
    pub(super) fn read(&mut self, message: &str) -> Option<Event> {
        let has_any = |parts: &[&str]| parts.iter().any(|part| message.contains(part));
        let (state, event) = match self.0 {
            _ if message.starts_with("Starting ") => (State::Starting, Some(Event::Start)),
            State::Starting if message.starts_with("Started ") => (State::Started, None),
            _ if message.starts_with("Started ") => (State::Started, Some(Event::Start)),
            State::Ending | State::Ended if has_any(&ENDS) => (State::Ended, None),
            _ if has_any(&ENDS) => (State::Ended, has_any(&FAILURES).then_some(Event::Failure)),
            State::Ended if has_any(&FAILURES) => (State::Ending, Some(Event::Refusal)),
            _ if has_any(&FAILURES) => (State::Ending, Some(Event::Failure)),
            _ if has_any(&ORDINARY_EXITS) => (State::Ending, Some(Event::Exit)),
            _ if message.contains("code=exited") => (State::Ending, Some(Event::FailedExit)),
            state => (state, None),
        };
        self.0 = state;
        event
    }
}
