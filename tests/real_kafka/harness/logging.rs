//! The logging of a node at level INFO.

use std::fs;
use std::path::Path;

use crate::harness::distribution::Distribution;

/// Writes a file into the folder, and returns the option of the JVM that names it.
pub(crate) fn configure(kafka: &Distribution, folder: &Path) -> String {
    let file = folder.join("log4j.properties");
    let (property, text) = if kafka.is_four() {
        ("log4j2.configurationFile", LOGGING_OF_FOUR)
    } else {
        ("log4j.configuration", LOGGING)
    };
    fs::write(&file, text).expect("a written file");
    format!("-D{property}=file:{}", file.display())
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
