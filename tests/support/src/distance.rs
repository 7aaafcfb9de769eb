//! A relay that delays each response, as a distant cluster does.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

/// Returns its address, and runs until the process ends.
pub fn relay(target: SocketAddr, delay: Duration) -> SocketAddr {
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
            forward(client.try_clone()?, server.try_clone()?, Duration::ZERO);
            forward(server, client, delay);
        }
    });
    address
}

/// Bytes that are sent together arrive together.
fn forward(mut from: TcpStream, mut to: TcpStream, delay: Duration) {
    let (sender, in_flight) = mpsc::channel();
    thread::spawn(move || {
        let mut buffer = [0; 16 * 1024];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            let _ = sender.send((Instant::now() + delay, buffer[..length].to_vec()));
        }
    });
    thread::spawn(move || {
        to.set_nodelay(true)?;
        for (arrival, bytes) in in_flight {
            thread::sleep(arrival.saturating_duration_since(Instant::now()));
            to.write_all(&bytes)?;
        }
        to.shutdown(Shutdown::Write)
    });
}
