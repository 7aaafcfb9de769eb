//! `nodes BROKERS FILE PORTS`: simulates a cluster in which every broker runs KRaft and no controller is finalized.
//! Writes a config file and the ports of the brokers, then prints `ready`.

use std::env;
use std::fmt::Write as _;
use std::fs;
use std::io;
use std::time::Duration;

use kraft_check::simulator::{Rehearsal, Version, phases};
use kraft_check_figures::end_with_standard_input;

const CONTROLLERS: u16 = 3;

fn main() -> io::Result<()> {
    let words: Vec<String> = env::args().skip(1).collect();
    let [brokers, file, ports] = words.as_slice() else { panic!("nodes BROKERS FILE PORTS") };
    let brokers: u16 = brokers.parse().expect("a number of brokers");
    end_with_standard_input();
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let mut rehearsal = Rehearsal::start(Version::V3_9, brokers, CONTROLLERS, &[]).await?;
        // Reachable from any phase in a few steps, however many brokers there are.
        let phase = phases(&[], &[]).into_iter().find(|phase| phase.id == "again-all-on-kraft").expect("the phase");
        rehearsal.act(|cluster| phase.enter(cluster)).await?;
        fs::write(file, config(&rehearsal, brokers))?;
        let listened: Vec<_> = rehearsal.brokers().iter().map(|(_, address)| address.port().to_string()).collect();
        fs::write(ports, listened.join("\n"))?;
        println!("ready");
        loop {
            // The simulation only advances on access. Without this loop the first response would have to catch up.
            rehearsal.with(|_| ());
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    })
}

/// Lists every broker, because kraft-check probes at most 5,000 discovered ones.
fn config(rehearsal: &Rehearsal, brokers: u16) -> String {
    let quoted = |places: Vec<String>| places.iter().map(|place| format!("\"{place}\"")).collect::<Vec<_>>().join(", ");
    let parse_api_versions = rehearsal.brokers().iter().map(|(id, address)| format!("{id}@{address}")).collect();
    let controllers = rehearsal.controllers();
    let voters = controllers.iter().map(|(id, address, _)| format!("{id}@{address}")).collect();
    let pages = controllers.iter().map(|(id, _, page)| format!("{id}=http://{page}/metrics")).collect();
    let mut text = String::new();
    let _ = writeln!(text, "bootstrap-server = [{}]", quoted(parse_api_versions));
    let _ = writeln!(text, "bootstrap-controller = [{}]", quoted(voters));
    let _ = writeln!(text, "metrics = [{}]", quoted(pages));
    let _ = writeln!(text, "broker-metrics = \"{}\"", rehearsal.broker_pages());
    let _ = writeln!(text, "expect-brokers = \"1-{brokers}\"");
    // Long timeouts, because kraft-check is slow under valgrind.
    let _ = writeln!(text, "timeout = \"30m\"\nrequest-timeout = \"5m\"\npage-timeout = \"5m\"");
    text
}
