//! Addresses for the mock servers of a test.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::atomic::{AtomicU16, Ordering};

// Below the ephemeral ports of Linux, and between those of rehearsals and of real clusters.
const FIRST: u16 = 18_100;
const COUNT: u16 = 1_900;

/// Takes the ports in turn, so two threads don't get the same one.
pub fn free_address() -> SocketAddr {
    static TAKEN: AtomicU16 = AtomicU16::new(0);
    let next = |_| SocketAddr::from((Ipv4Addr::LOCALHOST, FIRST + TAKEN.fetch_add(1, Ordering::Relaxed) % COUNT));
    (0..COUNT).map(next).find(|address| TcpListener::bind(address).is_ok()).expect("a free port")
}
