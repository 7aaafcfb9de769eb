//! Reserves ports for one cluster.

use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::process;
use std::time::Duration;

// Below the ephemeral ports of Linux (32768 and up), so no outgoing connection takes the port of a restarting node.
const FIRST: u16 = 20_000;
const BLOCK: u16 = 40;
const BLOCKS: u16 = 300;

/// A block of free ports, reserved until the value is dropped.
///
/// The first port stays bound, which keeps other test processes away. The kernel releases it when a process dies.
pub(crate) struct Ports {
    claim: TcpListener,
    taken: u16,
}

impl Ports {
    pub(crate) fn claim() -> Self {
        // Processes that start together begin their search at different blocks.
        let first = u16::try_from(process::id() % u32::from(BLOCKS)).expect("below 375");
        (first..BLOCKS)
            .chain(0..first)
            .find_map(|block| Self::claim_block(FIRST + block * BLOCK))
            .expect("a block of 40 free ports between 20000 and 32000")
    }

    fn claim_block(first: u16) -> Option<Self> {
        let claim = bind(first)?;
        let rest_is_free = (1..BLOCK).all(|offset| bind(first + offset).is_some());
        rest_is_free.then_some(Self { claim, taken: 0 })
    }

    pub(crate) fn take_local(&mut self) -> SocketAddr {
        SocketAddr::from((Ipv4Addr::LOCALHOST, self.take()))
    }

    fn take(&mut self) -> u16 {
        self.taken += 1;
        assert!(self.taken < BLOCK, "a cluster has at most {BLOCK} ports");
        let first = self.claim.local_addr().expect("a bound socket").port();
        first + self.taken
    }
}

fn bind(port: u16) -> Option<TcpListener> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()
}

/// The kernel drops connections to a port whose queue is full, as a firewall does.
pub(crate) fn drop_connections(address: SocketAddr) -> impl Sized {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_io()
        .build()
        .expect("a runtime");
    let listener = runtime.block_on(async {
        let socket = tokio::net::TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        socket.listen(1)?.into_std()
    });
    let queued = (0..10).map_while(|_| TcpStream::connect_timeout(&address, Duration::from_millis(300)).ok());
    (listener.expect("a listener"), queued.collect::<Vec<_>>())
}

/// Passes on connections until it is dropped, which also closes them.
pub(crate) fn relay(from: SocketAddr, to: SocketAddr) -> impl Sized {
    serve(from, move |mut client| async move {
        let mut server = tokio::net::TcpStream::connect(to).await?;
        tokio::io::copy_bidirectional(&mut client, &mut server).await.map(drop)
    })
}

/// Handles connections until it is dropped, which also closes them.
pub(crate) fn serve<F>(address: SocketAddr, handle: impl Fn(tokio::net::TcpStream) -> F + Send + 'static) -> impl Sized
where
    F: Future<Output = std::io::Result<()>> + Send + 'static,
{
    let (guard, dropped) = tokio::sync::oneshot::channel::<()>();
    let accept = async move {
        let listener = tokio::net::TcpListener::bind(address).await.expect("a listener");
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(handle(client));
        }
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime");
    runtime.spawn(accept);
    std::thread::spawn(move || runtime.block_on(dropped));
    guard
}
