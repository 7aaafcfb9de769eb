//! A large cluster for `tests/figures`. Each topic has ten partitions with one replica, and four ACLs.
//!
//! The brokers are unchanged. Their data is in memory, and they register no metrics, which makes partitions cheap.

use std::env;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::publish;
use crate::KAFKA;
use crate::harness::ask::{self, content};
use crate::harness::bench::{ACL_AUTHORIZER, CONTROLLER, FLAG, STANDARD_AUTHORIZER};
use crate::harness::distribution::Distribution;
use crate::harness::lab::{Lab, ZOOKEEPER_IDS};
use crate::harness::polling::{eventually, require};

/// Each broker keeps a file open for each of its partitions, and a common limit is 20,000.
const BROKERS: [i32; 3] = [1, 2, 3];
const PARTITIONS: i32 = 10;
const TOPICS_AT_ONCE: usize = 50;
const PATIENCE: Duration = Duration::from_mins(20);
const COMMON: &str = "super.users=User:ANONYMOUS\nmetrics.jmx.exclude=.*\nbroker.session.timeout.ms=60000\n\
    zookeeper.session.timeout.ms=40000\n";

/// Writes a config file of kraft-check to `KRAFT_CHECK_FIGURES` during the dual write, and ends when that file
/// is deleted.
#[test]
#[ignore = "not a test: used by sh tests/figures/run.sh"]
fn a_cluster_to_be_measured() {
    let variable = |name| env::var(name).expect("sh tests/figures/run.sh sets the variable");
    let file = PathBuf::from(variable("KRAFT_CHECK_FIGURES"));
    let disk = tempfile::tempdir_in("/dev/shm").expect("a directory in memory");
    let mut lab = start_brokers(disk.path());
    let topics: usize = variable("KRAFT_CHECK_FIGURES_TOPICS").parse().expect("a number");
    let names = Vec::from_iter((0..topics).map(|number| format!("team.service.events-{number}")));
    fill(&lab, disk.path(), &names);
    let brokers = BROKERS.map(|id| format!("\"{id}@{}\"", lab.broker(id))).join(", ");
    let config = format!(
        "bootstrap-server = [{brokers}]\nexpect-brokers = \"1-3\"\n# zookeeper = \"{}\"\n# file = \"{}\"\n",
        lab.zookeeper().server,
        lab.file(3).display()
    );
    await_answer(&lab, "health");

    let voters = migrate(&mut lab);
    await_answer(&lab, "stage brokers-in-migration");
    // After a common start, the migration copies partitions that have no leader yet, and KRaft leaves them so.
    for names in names.chunks(TOPICS_AT_ONCE * 10) {
        eventually(PATIENCE, || {
            content::elect_leaders(lab.broker(1), names, PARTITIONS).map_err(|error| error.to_string())
        });
    }
    await_answer(&lab, "health");
    publish(&file, &format!("{config}bootstrap-controller = [\"{voters}\"]\n"));
}

fn start_brokers(disk: &Path) -> Lab {
    let lines = format!("{COMMON}authorizer.class.name={ACL_AUTHORIZER}\ncontrolled.shutdown.enable=false\n");
    let mut lab = Lab::plan_zookeeper(&Distribution::fetch(KAFKA), 1, &BROKERS, &lines);
    lab.append(ZOOKEEPER_IDS[0], "forceSync=no");
    lab.set_jvm_options(ZOOKEEPER_IDS[0], vec!["-Xmx1g".to_owned()]);
    for id in BROKERS {
        lab.append(id, &format!("log.dirs={}/{id}", disk.display()));
        lab.set_jvm_options(id, vec!["-Xmx2g".to_owned()]);
    }
    lab.boot();
    lab.await_brokers();
    lab
}

fn fill(lab: &Lab, disk: &Path, names: &[String]) {
    let controller = lab.broker(ask::metadata(lab.broker(1)).expect("metadata").controller_id.0);
    let users = Vec::from_iter((0..names.len() * 2 / 5).map(|number| format!("app-{number}")));
    let mut brokers = BROKERS.into_iter().cycle();
    for names in names.chunks(TOPICS_AT_ONCE) {
        let layout = |name: &String| {
            let partitions = brokers.by_ref().take(PARTITIONS as usize).map(|id| vec![id]);
            (name.clone(), partitions.collect(), None)
        };
        let layouts: Vec<ask::Layout> = names.iter().map(layout).collect();
        // On a busy machine, the response is late. The directory shows whether the request has worked.
        let result = ask::create_placed_topics(controller, &layouts);
        let (name, partitions, _) = layouts.last().expect("a topic");
        let newest = disk.join(format!("{}/{name}-0", partitions[0][0]));
        eventually(PATIENCE, || require(newest.exists(), || format!("{result:?}")));
        content::allow_all(controller, names, &users[..4]);
    }
    for users in users.chunks(TOPICS_AT_ONCE) {
        content::add_scram_users(controller, users);
    }
}

/// All brokers restart together. Returns the voters.
fn migrate(lab: &mut Lab) -> String {
    let address = lab.ports.take_local();
    let voters = format!("{CONTROLLER}@{address}");
    let quorum = format!(
        "{FLAG}=true\ncontroller.quorum.voters={voters}\ncontroller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n"
    );
    let file = format!(
        "{COMMON}{quorum}process.roles=controller\nnode.id={CONTROLLER}\nlisteners=CONTROLLER://{address}\nlog.dirs={}\n\
         inter.broker.listener.name=PLAINTEXT\nauthorizer.class.name={STANDARD_AUTHORIZER}\nzookeeper.connect={}\n\
         auto.leader.rebalance.enable=false\n",
        lab.data(CONTROLLER).display(),
        lab.zookeeper().server
    );
    lab.add_host(CONTROLLER, None, Some(address), &file);
    lab.set_jvm_options(CONTROLLER, vec!["-Xmx2g".to_owned()]);
    let cluster_id = ask::metadata(lab.broker(1)).expect("metadata").cluster_id;
    lab.format(&cluster_id.expect("an id"), &[(CONTROLLER, Vec::new())]);
    lab.start(CONTROLLER);
    lab.stop(&BROKERS);
    for id in BROKERS {
        lab.await_end_of_session(id);
        lab.append(id, &quorum);
        lab.start(id);
    }
    voters
}

/// The answers on the way may never say that waiting doesn't help.
fn await_answer(lab: &Lab, question: &str) {
    let answer = lab.ask(&format!("{question} --wait --timeout 20m --interval 5s"));
    assert_eq!(answer["exit_code"], 0, "{answer:#}");
}
