//! Sockets for the mock servers of a test.

use std::net::{Ipv4Addr, TcpListener};
use std::sync::atomic::{AtomicU16, Ordering};

// Below the ephemeral ports of Linux, and between those of rehearsals and of real clusters.
const FIRST: u16 = 18_100;
const COUNT: u16 = 1_900;

/// Takes the ports in turn, so the client of an earlier test doesn't reach the server of the next.
pub fn blocking_listener() -> TcpListener {
    static TAKEN: AtomicU16 = AtomicU16::new(0);
    let next = |_| {
        TcpListener::bind((
            Ipv4Addr::LOCALHOST,
            FIRST + TAKEN.fetch_add(1, Ordering::Relaxed) % COUNT,
        ))
        .ok()
    };
    (0..COUNT).find_map(next).expect("a free port")
}

pub fn async_listener() -> tokio::net::TcpListener {
    let listener = blocking_listener();
    listener.set_nonblocking(true).expect("a socket for Tokio");
    tokio::net::TcpListener::from_std(listener).expect("a runtime")
}
