//! Options of the JVM in the environment variable `KAFKA_OPTS`, as for Kafka's own tools.

use std::env;

/// `name` ends with `=`. A JVM uses the last occurrence.
pub(crate) fn jvm_option(name: &str) -> Option<String> {
    let arguments = shlex::split(&env::var("KAFKA_OPTS").ok()?)?;
    arguments
        .iter()
        .rev()
        .find_map(|argument| argument.strip_prefix(name))
        .map(ToOwned::to_owned)
}
