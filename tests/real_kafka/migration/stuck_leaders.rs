//! A broker that is receiving an `AlterPartition` response when the controllers take over never sends another request.
//!
//! Normally, that response takes milliseconds. A relay in front of the ZooKeeper controller stretches it to a minute.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::sleep;
use std::time::{Duration, Instant};

use kafka_protocol::messages::ApiKey;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::KAFKA;
use crate::harness::answers::ids;
use crate::harness::ask;
use crate::harness::ask::content::set;
use crate::harness::client::Client;
use crate::harness::operator::{self, Action};
use crate::harness::polling::require;
use crate::harness::ports::serve;
use crate::harness::two_brokers::{CONTROLLER, TwoBrokers};

const LEADER: i32 = 1;
const FOLLOWER: i32 = 2;
const TIME_PER_BYTE: Duration = Duration::from_secs(1);
/// Long enough for a restart of the follower and the metadata migration.
const REQUEST_TIMEOUT: Duration = Duration::from_mins(1);

/// With the throttle, the follower needs over a minute for these records.
const THROTTLED_RECORDS: usize = 40;
const RECORD_BYTES: usize = 500_000;

/// Includes the size at its beginning.
async fn read_frame(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let size = stream.read_u32().await?;
    let mut frame = size.to_be_bytes().to_vec();
    stream.take(size.into()).read_to_end(&mut frame).await?;
    Ok(frame)
}

pub(crate) async fn relay_with_slow_isr_changes(
    mut client: TcpStream,
    broker: SocketAddr,
    is_slow: Arc<AtomicBool>,
) -> io::Result<()> {
    let mut server = TcpStream::connect(broker).await?;
    loop {
        let request = read_frame(&mut client).await?;
        server.write_all(&request).await?;
        let response = read_frame(&mut server).await?;
        let changes_isr = request[4..].starts_with(&(ApiKey::AlterPartition as i16).to_be_bytes());
        if changes_isr && is_slow.load(Ordering::Relaxed) {
            for byte in response {
                client.write_u8(byte).await?;
                tokio::time::sleep(TIME_PER_BYTE).await;
            }
        } else {
            client.write_all(&response).await?;
        }
    }
}

pub(crate) fn lines_behind_relay(relay: SocketAddr) -> String {
    let timeout = REQUEST_TIMEOUT.as_millis();
    format!("advertised.listeners=PLAINTEXT://{relay}\ncontroller.socket.timeout.ms={timeout}")
}

/// Returns the relay, which is the advertised listener of the leader.
fn migrate_during_an_isr_change(cluster: &mut TwoBrokers) -> impl Sized + use<> {
    let own = cluster.lab.broker(LEADER);
    let advertised = cluster.lab.ports.take_local();
    let relay = serve(advertised, move |client| {
        relay_with_slow_isr_changes(client, own, Arc::new(true.into()))
    });
    cluster.await_replicas();
    cluster.lab.append(LEADER, &lines_behind_relay(advertised));
    cluster.edit_for_migration(LEADER);
    cluster.restart(&[LEADER]);
    cluster.await_port(LEADER);
    cluster.await_replicas();

    // The leader is now the controller too, and asks itself to take the follower back into an ISR.
    cluster.restart(&[FOLLOWER]);
    cluster.await_port(FOLLOWER);
    cluster.lab.eventually(|| {
        let partitions = ["orders", "__consumer_offsets"].map(|topic| cluster.lab.partitions(topic));
        let has_changed = partitions.iter().flatten().any(|it| it.isr_nodes.len() == 2);
        require(has_changed, || format!("{partitions:?}"))
    });

    cluster.edit_for_migration(FOLLOWER);
    cluster.restart(&[FOLLOWER]);
    cluster.await_migration();
    relay
}

fn has_restart_of_leader(answer: &Value) -> bool {
    ids(&answer["next_actions"]).contains(&"restart-stuck-leader")
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn operator_frees_a_stuck_leader_whose_partitions_get_records() {
    let mut cluster = TwoBrokers::on_zookeeper("stuck-leader");
    cluster.provision_for_gates();
    let _relay = migrate_during_an_isr_change(&mut cluster);

    // A request that is only slow has ended after this time.
    sleep(REQUEST_TIMEOUT);
    for question in ["status", "health", "gate brokers-migrated"] {
        let answer = cluster.until(question, "leader-adds-followers");
        assert!(answer["exit_code"] == 2 && has_restart_of_leader(&answer), "{answer:#}");
        assert_eq!(Action::first(&answer).nodes(), [LEADER]);
    }
    assert!(has_restart_of_leader(
        &cluster.until("gate rollback", "replicas-caught-up")
    ));
    cluster.until(&format!("gate restart {LEADER}"), "stuck-leader-hands-over");

    // Without records, nothing shows that the follower is connected.
    assert!(cluster.finish().is_empty());
    sleep(Duration::from_secs(1));
    let idle = cluster.until("status", "no-under-replicated");
    let suspicion = Action::first(&idle).caution("read-stuck-leader");
    assert_eq!(
        (&idle["exit_code"], suspicion.map(|it| it.nodes())),
        (&1.into(), Some(vec![LEADER]))
    );

    let client = Client::start(&[LEADER, FOLLOWER].map(|id| cluster.lab.broker(id)), &[("orders", 2)]);
    let answer = cluster.until("status", "leader-adds-followers");
    assert!(operator::free_stuck_leader(&mut cluster.lab, &answer, &[]));
    cluster
        .lab
        .until(&format!("gate brokers-migrated {}", cluster.flags), 0);
    client.assert_kept();
}

/// Ends each connection of the follower with its first request.
async fn relay_without_follower(mut client: TcpStream, broker: SocketAddr, is_cut: Arc<AtomicBool>) -> io::Result<()> {
    let mut server = TcpStream::connect(broker).await?;
    loop {
        let request = read_frame(&mut client).await?;
        let is_of_follower = request.windows(b"fetcher".len()).any(|it| it == b"fetcher");
        if is_of_follower && is_cut.load(Ordering::Relaxed) {
            return Ok(());
        }
        server.write_all(&request).await?;
        client.write_all(&read_frame(&mut server).await?).await?;
    }
}

#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn leader_of_a_disconnected_or_throttled_follower_gets_no_restart() {
    let mut cluster = TwoBrokers::of_release("slow-follower", KAFKA, "replica.lag.time.max.ms=4000");
    let own = cluster.lab.broker(LEADER);
    let is_cut = Arc::new(AtomicBool::new(false));
    let _relay = put_relay_before_leader(&mut cluster, &is_cut);
    cluster.provision_for_gates();
    cluster.enter_migration_mode();
    cluster.lab.until("stage brokers-in-migration --health", 0);

    is_cut.store(true, Ordering::Relaxed);
    assert_only_lags(&cluster);

    for _ in 0..THROTTLED_RECORDS {
        ask::produce_value(own, "orders", 0, vec![0; RECORD_BYTES].into()).expect("a record");
    }
    set(
        own,
        ask::TOPIC,
        "orders",
        "follower.replication.throttled.replicas",
        "*",
    );
    set(own, ask::BROKER, "", "follower.replication.throttled.rate", "200000");
    is_cut.store(false, Ordering::Relaxed);
    assert_only_lags(&cluster);
}

/// The controller ends a shutdown once all brokers have reported the new leaders in a heartbeat. Until then, a follower
/// that was already out of sync keeps fetching, but may not join the in-sync replicas.
#[test]
#[ignore = "needs a cluster, so only a slice runs it"]
fn leader_of_a_follower_that_shuts_down_gets_no_restart() {
    let mut cluster = TwoBrokers::of_release("slow-shutdown", KAFKA, "replica.lag.time.max.ms=4000");
    let is_cut = Arc::new(AtomicBool::new(false));
    let _relay = put_relay_before_leader(&mut cluster, &is_cut);
    cluster.provision(&[CONTROLLER], "broker.session.timeout.ms=240000");
    cluster.enter_migration_mode();
    cluster.lab.until("stage brokers-in-migration --health", 0);
    cluster.lab.append(LEADER, "broker.heartbeat.interval.ms=150000");
    cluster.restart(&[LEADER]);
    cluster.await_port(LEADER);
    cluster.await_replicas();
    let elect = format!(
        "kafka-leader-election.sh --bootstrap-server {} --election-type preferred --all-topic-partitions",
        cluster.lab.broker(FOLLOWER)
    );
    cluster.lab.paste(FOLLOWER, &elect);

    is_cut.store(true, Ordering::Relaxed);
    cluster.lab.await_isr("orders", &[LEADER]);
    cluster.lab.jvm(FOLLOWER).terminate();
    cluster.lab.eventually(|| {
        let partitions = cluster.lab.partitions("orders");
        require(partitions.iter().all(|it| it.leader_id.0 == LEADER), || {
            format!("{partitions:?}")
        })
    });
    is_cut.store(false, Ordering::Relaxed);
    assert_only_lags(&cluster);
    assert!(
        ask::api_versions(cluster.lab.broker(FOLLOWER)).is_ok(),
        "the shutdown has ended"
    );
    assert!(cluster.finish().is_empty());
}

/// While `is_cut` is set, the follower can't fetch.
fn put_relay_before_leader(cluster: &mut TwoBrokers, is_cut: &Arc<AtomicBool>) -> impl Sized + use<> {
    let own = cluster.lab.broker(LEADER);
    let advertised = cluster.lab.ports.take_local();
    cluster
        .lab
        .append(LEADER, &format!("advertised.listeners=PLAINTEXT://{advertised}"));
    let switch = Arc::clone(is_cut);
    serve(advertised, move |client| {
        relay_without_follower(client, own, Arc::clone(&switch))
    })
}

/// Asks for three times as long as a proof takes.
fn assert_only_lags(cluster: &TwoBrokers) {
    cluster.lab.eventually(|| {
        let partitions = cluster.lab.partitions("orders");
        require(partitions[0].isr_nodes.len() == 1, || format!("{partitions:?}"))
    });
    let began = Instant::now();
    while began.elapsed() < Duration::from_secs(30) {
        let answer = cluster.lab.ask(&format!("status {}", cluster.flags));
        assert!(
            answer["exit_code"] != 0 && !has_restart_of_leader(&answer),
            "{answer:#}"
        );
    }
}
