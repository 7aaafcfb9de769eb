//! The command line of a monitoring plugin, for a link to kraft-check with the name `check_kraft`.

use std::ffi::OsString;
use std::path::Path;

const NAME: &str = "check_kraft";
const HELP: &str = "\
check_kraft monitors the health of a Kafka cluster, and its migration from ZooKeeper to KRaft.

Usage: check_kraft -H HOST [-p PORT] [-t SECONDS] [-v] [FLAGS OF kraft-check status]
       check_kraft stage|gate|health ... -H HOST

  -H, --hostname HOST    broker to start from. List several, such as b1,b2,b3, because each of them restarts
  -p, --port PORT        port of the brokers, 9092 by default
  -t, --timeout SECONDS  timeout of the whole check, 30 by default
      --outages-only     for a pager: OK unless clients or data are affected, or that is unknown
  -v, --verbose          print more details
  -V, --version          print the version

OK: no problem. WARNING: a problem. CRITICAL: a problem that affects clients or data, or a dangerous situation.
UNKNOWN: the state or its impact on clients could not be determined.
";

/// Translates the arguments of the plugin. Others are returned unchanged.
/// The error is the text that `-h` or `-V` prints.
pub fn translate(args: Vec<OsString>) -> Result<Vec<OsString>, String> {
    if args
        .first()
        .and_then(|program| Path::new(program).file_name())
        .is_none_or(|name| name != NAME)
    {
        return Ok(args);
    }
    let mut host = None;
    let mut port = "9092".to_owned();
    let mut flags: Vec<OsString> = Vec::new();
    let mut args = args.into_iter().skip(1);
    while let Some(arg) = args.next() {
        let text = arg.to_str().unwrap_or_default();
        match text {
            "-h" | "--help" => return Err(HELP.to_owned()),
            "-V" | "--version" => return Err(format!("{NAME} {}\n", env!("CARGO_PKG_VERSION"))),
            _ => {}
        }
        let mut value_of = |short: &str, long: &str| {
            if text == short || text == long {
                return Some(args.next().unwrap_or_default().to_string_lossy().into_owned());
            }
            let joined = text.strip_prefix(long).and_then(|rest| rest.strip_prefix('='));
            joined.or_else(|| text.strip_prefix(short)).map(ToOwned::to_owned)
        };
        if let Some(value) = value_of("-H", "--hostname") {
            host = Some(value);
        } else if let Some(value) = value_of("-p", "--port") {
            port = value;
        } else {
            flags.push(arg);
        }
    }
    let has_command = flags
        .first()
        .is_some_and(|first| !first.to_string_lossy().starts_with('-'));
    let command = (!has_command).then(|| "status".into());
    let address = host.map(|hosts| format!("--bootstrap-server={}", addresses(&hosts, &port)));
    let own = address
        .into_iter()
        .chain(["--output=nagios".to_owned()])
        .map(OsString::from);
    Ok([OsString::from(NAME)]
        .into_iter()
        .chain(command)
        .chain(flags)
        .chain(own)
        .collect())
}

/// Adds the port to each host of the list.
fn addresses(hosts: &str, port: &str) -> String {
    let hosts = hosts.trim_end_matches(',').split(',').map(str::trim);
    let addresses: Vec<String> = hosts.map(|host| address(host, port)).collect();
    addresses.join(",")
}

/// A host with one colon has its own port, and one with more colons is an IPv6 address.
fn address(host: &str, port: &str) -> String {
    match host.matches(':').count() {
        0 => format!("{host}:{port}"),
        1 => host.to_owned(),
        _ => format!("[{host}]:{port}"),
    }
}
