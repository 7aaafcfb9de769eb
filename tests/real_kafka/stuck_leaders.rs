//! A broker that is receiving an `AlterPartition` response when the controllers take over never sends another request.
//!
//! Normally, that response takes milliseconds. A relay in front of the ZooKeeper controller stretches it to a minute.

use std::io;
use std::net::SocketAddr;
use std::thread::sleep;
use std::time::Duration;

use kafka_protocol::messages::ApiKey;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::emergencies::site::Site;
use crate::everyday::ids;
use crate::harness::polling::require;
use crate::harness::ports::serve;

const LEADER: i32 = 1;
const FOLLOWER: i32 = 2;
const TIME_PER_BYTE: Duration = Duration::from_secs(1);
/// Long enough for a restart of the follower and the metadata migration.
const REQUEST_TIMEOUT: Duration = Duration::from_mins(1);

/// Includes the size at its beginning.
async fn read_frame(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let size = stream.read_u32().await?;
    let mut frame = size.to_be_bytes().to_vec();
    stream.take(size.into()).read_to_end(&mut frame).await?;
    Ok(frame)
}

async fn relay_with_slow_isr_changes(mut client: TcpStream, broker: SocketAddr) -> io::Result<()> {
    let mut server = TcpStream::connect(broker).await?;
    loop {
        let request = read_frame(&mut client).await?;
        server.write_all(&request).await?;
        let response = read_frame(&mut server).await?;
        if request[4..].starts_with(&(ApiKey::AlterPartition as i16).to_be_bytes()) {
            for byte in response {
                client.write_u8(byte).await?;
                tokio::time::sleep(TIME_PER_BYTE).await;
            }
        } else {
            client.write_all(&response).await?;
        }
    }
}

/// Returns the relay, which is the advertised listener of the leader.
fn migrate_during_an_isr_change(site: &mut Site) -> impl Sized + use<> {
    let (own, advertised) = (site.lab.broker(LEADER), site.lab.ports.take_local());
    let relay = serve(advertised, move |client| relay_with_slow_isr_changes(client, own));
    let timeout = REQUEST_TIMEOUT.as_millis();
    let lines = format!("advertised.listeners=PLAINTEXT://{advertised}\ncontroller.socket.timeout.ms={timeout}");
    site.await_replicas();
    site.lab.append(LEADER, &lines);
    site.edit_for_migration(LEADER);
    site.restart(&[LEADER]);
    site.await_port(LEADER);
    site.await_replicas();

    // The leader is now the controller too, and asks itself to take the follower back into an ISR.
    site.restart(&[FOLLOWER]);
    site.await_port(FOLLOWER);
    site.lab.eventually(|| {
        let partitions = ["orders", "__consumer_offsets"].map(|topic| site.lab.partitions(topic));
        let has_changed = partitions.iter().flatten().any(|it| it.isr_nodes.len() == 2);
        require(has_changed, || format!("{partitions:?}"))
    });

    site.edit_for_migration(FOLLOWER);
    site.restart(&[FOLLOWER]);
    site.await_migration();
    relay
}

fn count_refused_changes(site: &Site) -> usize {
    let log = site.log(LEADER);
    let failures = log.lines().filter(|line| line.contains("Failed to alter partition"));
    failures.filter(|line| line.contains("OPERATION_NOT_ATTEMPTED")).count()
}

#[test]
#[ignore = "needs a cluster, so only the release tier runs it"]
fn answers_lead_to_the_guide_whose_restart_frees_a_stuck_leader() {
    let mut site = Site::on_zookeeper("stuck-leader");
    site.lab.is_verbose = true;
    site.provision_for_gates();
    let _relay = migrate_during_an_isr_change(&mut site);

    // A request that is only slow has ended after this time.
    sleep(REQUEST_TIMEOUT);
    let refused = count_refused_changes(&site);
    site.lab.eventually(|| {
        require(count_refused_changes(&site) > refused, || {
            "the leader doesn't log what the guide quotes".to_owned()
        })
    });
    for (question, problem) in [
        ("status", "no-under-replicated"),
        ("health", "no-under-replicated"),
        ("gate brokers-migrated", "no-under-replicated"),
        ("gate rollback", "replicas-caught-up"),
    ] {
        let answer = site.until(question, problem);
        let cautions = ids(&answer["next_actions"][0]["cautions"]);
        assert_eq!(answer["exit_code"], 1, "{answer:#}");
        assert!(cautions.contains(&"read-stuck-leader"), "{answer:#}");
    }
    // The leader has the only in-sync replicas, so its restart is the decision of a person.
    site.until(&format!("gate restart {LEADER}"), "may-restart");

    site.restart(&[LEADER]);
    site.lab.until(&format!("gate brokers-migrated {}", site.flags), 0);
    assert!(site.finish().is_empty());
}
