//! The beginning of a line in a log: the prefix of the tool that prints it, and the header of Log4j.

use jiff::civil::DateTime;

const LEVELS: [&str; 6] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"];
const SYSTEMD: &str = "systemd";

/// A line without the prefix of `journalctl`, `docker logs`, `docker compose logs` or `kubectl logs`.
pub(super) struct Line<'a> {
    /// The time in the prefix.
    pub(super) time: Option<&'a str>,
    /// The name of the writer, which only the journal has.
    program: Option<&'a str>,
    pub(super) text: &'a str,
}

pub(super) struct Header<'a> {
    pub(super) time: &'a str,
    pub(super) level: &'static str,
    pub(super) message: &'a str,
}

/// The lines that aren't empty. systemd logs "Started" after it has created the process, which can write first. The
/// announcement is then moved before that output.
pub(super) fn in_order(text: &str) -> Vec<Line<'_>> {
    let mut lines: Vec<Line<'_>> = Vec::new();
    for line in text.lines().map(Line::parse) {
        if line.text.trim().is_empty() {
            continue;
        }
        let early_output = lines.iter().rev().take_while(|earlier| line.announces(earlier)).count();
        lines.insert(lines.len() - early_output, line);
    }
    lines
}

impl<'a> Line<'a> {
    fn parse(line: &'a str) -> Self {
        Self::of_journal(line).unwrap_or_else(|| Self::of_container(line))
    }

    /// Until it has started the program, the child of systemd has that name in parentheses.
    pub(super) fn is_of_systemd(&self) -> bool {
        self.program
            .is_some_and(|name| name == SYSTEMD || name.starts_with('('))
    }

    /// Whether this line announces the process that has written the earlier one. Output from another second can be the
    /// last words of the former process.
    fn announces(&self, earlier: &Self) -> bool {
        let is_announcement = self.program == Some(SYSTEMD) && self.text.starts_with("Started ");
        is_announcement && earlier.program != Some(SYSTEMD) && earlier.second() == self.second()
    }

    fn second(&self) -> Option<&'a str> {
        self.time?.split('.').next()
    }

    /// Parses `TIME HOST PROGRAM[PID]: TEXT`. The time can begin with the name of the month.
    fn of_journal(line: &'a str) -> Option<Self> {
        let (prefix, text) = line.split_once("]: ")?;
        if Header::parse(line).is_some() {
            return None;
        }
        let (prefix, pid) = prefix.rsplit_once('[')?;
        let (prefix, program) = prefix.rsplit_once(' ')?;
        let (time, _host) = prefix.rsplit_once(' ')?;
        let is_prefix =
            pid.parse::<u32>().is_ok() && is_time(time.trim_start_matches(char::is_alphabetic).trim_start());
        is_prefix.then_some(Self {
            time: Some(time),
            program: Some(program),
            text,
        })
    }

    /// Removes `SERVICE | ` or `[pod/NAME] `, and the time of `--timestamps`.
    fn of_container(line: &'a str) -> Self {
        let of_compose = line
            .split_once(" | ")
            .filter(|(name, _)| !name.trim_end().contains(' '));
        let of_pod = || line.strip_prefix("[pod/")?.split_once("] ");
        let line = of_compose.or_else(of_pod).map_or(line, |(_, rest)| rest);
        let stamped = line
            .split_once(' ')
            .filter(|(time, _)| is_time(time) && Header::parse(line).is_none());
        Self {
            time: stamped.map(|(time, _)| time),
            program: None,
            text: stamped.map_or(line, |(_, rest)| rest),
        }
    }
}

impl<'a> Header<'a> {
    /// Parses `[TIME] LEVEL MESSAGE`, the layout of Kafka 3 and 4. Strimzi omits the brackets, and Log4j 2 without a
    /// configuration writes `TIME [THREAD] LEVEL MESSAGE`.
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        let (time, rest) = if let Some(inner) = text.strip_prefix('[') {
            inner.split_once("] ")?
        } else {
            let end = text.get(..text.find(|it| !is_in_time(it))?)?.rfind(' ')?;
            let time = text.get(..end)?;
            let rest = text.get(end + 1..)?;
            let thread = rest.strip_prefix('[').and_then(|inner| inner.split_once("] "));
            (
                time,
                thread.filter(|(name, _)| !is_time(name)).map_or(rest, |(_, rest)| rest),
            )
        };
        let (level, message) = rest.split_once(' ')?;
        if !is_time(time) {
            return None;
        }
        Some(Self {
            time,
            level: LEVELS.into_iter().find(|known| *known == level)?,
            message: message.trim(),
        })
    }
}

fn is_time(text: &str) -> bool {
    let with_colons = text.split(' ').filter(|word| word.contains(':'));
    text.starts_with(|it: char| it.is_ascii_digit()) && text.chars().all(is_in_time) && with_colons.count() == 1
}

fn is_in_time(character: char) -> bool {
    character.is_ascii_digit() || " -+:,.TZ".contains(character)
}

/// The seconds since an arbitrary day, for a time such as `2026-01-02 03:04:05,678`. The zone doesn't count.
pub(super) fn seconds(time: &str) -> Option<u64> {
    let time: DateTime = time.get(.."2026-01-02 03:04:05".len())?.parse().ok()?;
    time.duration_since(DateTime::ZERO).as_secs().try_into().ok()
}
