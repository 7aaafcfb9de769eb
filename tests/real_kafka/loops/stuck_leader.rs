//! The race of `migration::stuck_leaders`, on real hosts. Every test here can meet it by chance.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::harness::ask;
use crate::harness::hosts::BRIDGE;
use crate::harness::polling::{eventually, require};
use crate::harness::ports::serve;
use crate::harness::site::stuck_leader::STUCK;
use crate::harness::site::{BROKERS, ONE_CONTROLLER, Site, file, host};
use crate::loops::serial::edit;
use crate::migration::stuck_leaders::{lines_behind_relay, relay_with_slow_isr_changes};

const STEP: &str = "brokers-in-migration";
const FOLLOWER: i32 = 3;

#[test]
#[ignore = "a further cluster, so only a slice runs it"]
fn script_continues_after_the_printed_restart() {
    Site::with_producer(ONE_CONTROLLER, |site| {
        let is_slow = Arc::new(AtomicBool::new(false));
        // Either of them can be the ZooKeeper controller.
        let relays = [1, 2].map(|id| join_behind_relay(site, id, Arc::clone(&is_slow)));

        site.systemctl("stop", FOLLOWER);
        is_slow.store(true, Ordering::Relaxed);
        site.systemctl("start", FOLLOWER);
        await_isr_change(site);
        edit(site, STEP, FOLLOWER);
        site.systemctl("restart", FOLLOWER);
        site.until(&format!("stage {STEP}"), 0);

        let confirm = format!("kraft-check stage {STEP} --health --wait");
        site.run(&confirm).ended(0, &[]).printed(STUCK);
        // The cluster needs its relays until the end.
        std::mem::forget(relays);
    });
}

fn join_behind_relay(site: &Site, id: i32, is_slow: Arc<AtomicBool>) -> impl Sized + use<> {
    let own = site.broker(id);
    let advertised = SocketAddr::from((BRIDGE, 19_000 + u16::try_from(id).expect("a small id")));
    let relay = serve(advertised, move |client| {
        relay_with_slow_isr_changes(client, own, Arc::clone(&is_slow))
    });
    let append = format!("echo '{}' >>{}", lines_behind_relay(advertised), file(id));
    site.hosts.as_root(&host(id), &append);
    edit(site, STEP, id);
    site.systemctl("restart", id);
    site.until(&format!("stage {STEP} {id} --health"), 0);
    relay
}

/// The controller has made the change, and the leader is still receiving the response.
fn await_isr_change(site: &Site) {
    eventually(Duration::from_mins(2), || {
        let metadata = ask::metadata(site.broker(1)).map_err(|error| error.to_string())?;
        let has_changed = ask::partitions(&metadata).any(|it| it.isr_nodes.len() == BROKERS.len());
        require(has_changed, || format!("{metadata:?}"))
    });
}
