//! `nodes BROKERS FILE PORTS [TOPICS]`: simulates a cluster in which every broker runs KRaft and no controller is finalized.
//! Writes a config file and the ports of the brokers, then prints `ready`. Each topic has ten partitions with three
//! replicas.

use std::env;
use std::fmt::Write as _;
use std::fs;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use kraft_check::simulator::{Partition, Rehearsal, Topic, Version, phases};
use kraft_check_figures::end_with_standard_input;

const CONTROLLERS: u16 = 3;

fn main() -> io::Result<()> {
    let words: Vec<String> = env::args().skip(1).collect();
    let [brokers, file, ports, topics @ ..] = words.as_slice() else { panic!("nodes BROKERS FILE PORTS [TOPICS]") };
    let brokers: u16 = brokers.parse().expect("a number of brokers");
    end_with_standard_input();
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let mut rehearsal = Rehearsal::start(Version::V3_9, brokers, CONTROLLERS, &[]).await?;
        // Reachable from any phase in a few steps, however many brokers there are.
        let phase = phases(&[], &[]).into_iter().find(|phase| phase.id == "again-all-on-kraft").expect("the phase");
        rehearsal.act(|cluster| phase.enter(cluster)).await?;
        if let [count] = topics {
            let topics = (0..count.parse().expect("a number of topics")).map(|number| topic(number, brokers.into()));
            rehearsal.with(|cluster| cluster.topics = Arc::new(topics.collect()));
        }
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

fn topic(number: i32, brokers: i32) -> Topic {
    let partition = |index: i32| {
        let replicas: Vec<i32> = (0..3).map(|replica| (number + index + replica) % brokers + 1).collect();
        Partition { leader: Some(replicas[0]), in_sync: replicas.clone(), replicas, ..Partition::default() }
    };
    Topic {
        name: format!("team.service.events-{number}").leak(),
        min_in_sync: 2,
        partitions: (0..10).map(partition).collect(),
    }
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
