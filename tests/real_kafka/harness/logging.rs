//! The logging of a node, and the referee for what kraft-check leaves in a log.

use std::fs;
use std::path::Path;

use crate::harness::distribution::Distribution;

/// Writes a file into the folder, and returns the option of the JVM that names it.
pub(crate) fn configure(kafka: &Distribution, folder: &Path, level: &str) -> String {
    let file = folder.join("log4j.properties");
    let (property, text) = if kafka.is_four() {
        ("log4j2.configurationFile", LOGGING_OF_FOUR)
    } else {
        ("log4j.configuration", LOGGING)
    };
    fs::write(&file, text.replace("INFO", level)).expect("a written file");
    format!("-D{property}=file:{}", file.display())
}

/// The warnings and errors in a log, each with its stack trace, except for those that `docs/security.md` allows.
pub(crate) fn complaints(log: &str) -> impl Iterator<Item = &str> {
    let is_complaint = |entry: &&str| {
        let first = entry.lines().next().unwrap_or_default();
        ["] WARN ", "] ERROR ", "] FATAL "].iter().any(|it| first.contains(it))
    };
    let is_allowed = |entry: &str| entry.contains("AuthorizationException") || entry.contains("Failed authentication");
    log.split("\n[").filter(is_complaint).filter(move |it| !is_allowed(it))
}

/// Kafka 3.4 and 3.5 log the steps of a takeover only at level DEBUG.
const LOGGING: &str = "\
log4j.rootLogger=INFO, stdout
log4j.logger.kafka.request.logger=WARN
log4j.logger.org.apache.kafka.metadata.migration=DEBUG
log4j.appender.stdout=org.apache.log4j.ConsoleAppender
log4j.appender.stdout.layout=org.apache.log4j.PatternLayout
log4j.appender.stdout.layout.ConversionPattern=[%d] %p %m (%c)%n
";

const LOGGING_OF_FOUR: &str = "\
appender.stdout.type=Console
appender.stdout.name=stdout
appender.stdout.layout.type=PatternLayout
appender.stdout.layout.pattern=[%d] %p %m (%c)%n
rootLogger.level=INFO
rootLogger.appenderRef.stdout.ref=stdout
";
