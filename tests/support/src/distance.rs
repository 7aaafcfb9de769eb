//! A relay that delays each response, as a distant cluster does, and counts the traffic.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

/// The way from a server to its clients. Several relays can share the counts.
#[derive(Default)]
pub struct Link {
    pub delay: Duration,
    /// The limit for each connection.
    pub bytes_per_second: Option<u32>,
    pub requests: AtomicU64,
    pub response_bytes: AtomicU64,
}

/// Returns its address, and runs until the process ends.
pub fn relay(target: SocketAddr, delay: Duration) -> SocketAddr {
    let link = Link {
        delay,
        ..Link::default()
    };
    relay_over(target, Arc::new(link))
}

pub fn relay_over(target: SocketAddr, link: Arc<Link>) -> SocketAddr {
    let listener = (19_000..20_000)
        .find_map(|port| TcpListener::bind(("127.0.0.1", port)).ok())
        .expect("a free port");
    let address = listener.local_addr().expect("an address");
    thread::spawn(move || -> io::Result<()> {
        loop {
            let client = listener.accept()?.0;
            // The target can be restarting.
            let Ok(server) = TcpStream::connect(target) else {
                continue;
            };
            forward_requests(client.try_clone()?, server.try_clone()?, Arc::clone(&link));
            forward_responses(server, client, Arc::clone(&link));
        }
    });
    address
}

/// The requests of Kafka and ZooKeeper begin with their length. A command of four letters looks like a long one.
fn forward_requests(mut from: TcpStream, mut to: TcpStream, link: Arc<Link>) {
    thread::spawn(move || {
        to.set_nodelay(true)?;
        let mut length = [0; 4];
        while from.read_exact(&mut length).is_ok() {
            link.requests.fetch_add(1, Ordering::Relaxed);
            to.write_all(&length)?;
            if io::copy(&mut (&from).take(u32::from_be_bytes(length).into()), &mut to).is_err() {
                break;
            }
        }
        to.shutdown(Shutdown::Write)
    });
}

/// Bytes that are sent together arrive together, unless the link is narrow.
fn forward_responses(mut from: TcpStream, mut to: TcpStream, link: Arc<Link>) {
    let (sender, in_flight) = mpsc::channel();
    let delay = link.delay;
    thread::spawn(move || {
        let mut buffer = [0; 16 * 1024];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            let _ = sender.send((Instant::now() + delay, buffer[..length].to_vec()));
        }
    });
    thread::spawn(move || {
        to.set_nodelay(true)?;
        for (arrival, bytes) in in_flight {
            let length = u32::try_from(bytes.len()).expect("a short buffer");
            let transfer = link
                .bytes_per_second
                .map_or_default(|rate| Duration::from_secs(1) * length / rate);
            thread::sleep(arrival.saturating_duration_since(Instant::now()) + transfer);
            link.response_bytes.fetch_add(length.into(), Ordering::Relaxed);
            to.write_all(&bytes)?;
        }
        to.shutdown(Shutdown::Write)
    });
}
