//! Three hosts, each with ZooKeeper, a broker and a controller. The commands of the manual migrate them, roll back
//! while a broker is dead, migrate again, finalize and clean up.

use std::time::Instant;

use crate::harness::hosts::{Stop, UNITS};
use crate::harness::site::{BROKERS, CONTROLLERS, Outcome, SHARED, Site, host};
use crate::loops::manual::{of_manual, remove_controllers};

const DEAD: i32 = 3;
const SURVIVORS: [i32; 2] = [1, 2];

/// Runs a command with the setup that the manual has for shared hosts.
pub(super) fn on_shared_hosts(site: &Site, command: &str) -> Outcome {
    site.run(&(of_manual("### Several nodes on one host") + command))
}

#[test]
#[ignore = "two further migrations, so only a slice runs it"]
fn shared_hosts_migrate_roll_back_with_a_dead_broker_and_clean_up() {
    Site::with_client(SHARED, |site, client| {
        let dependency = "[Unit]\nRequires=zookeeper.service\nAfter=zookeeper.service\n";
        for id in BROKERS {
            site.hosts.amend_service(&host(id), "kafka", dependency);
        }
        let began = Instant::now();
        let mut named = migrate(site);
        client.assert_undisturbed(began);

        named.extend(roll_back_with_a_dead_broker(site));
        site.start_controllers();
        client.take_refusals();

        let began = Instant::now();
        named.extend(migrate(site));
        let finalized = on_shared_hosts(site, &of_manual("### Finalizing").replace("72h", "5s"));
        assert_eq!((finalized.code, finalized.restarts.len()), (Some(0), CONTROLLERS.len()));
        named.extend(named_nodes(&finalized));
        clean_up(site);
        client.assert_undisturbed(began);

        let (restarts, others): (Vec<_>, Vec<_>) = site.hosts.stops().into_iter().partition(|it| it.is_restart);
        let nodes = |stops: Vec<Stop>| stops.into_iter().map(|stop| stop.node).collect::<Vec<_>>();
        assert_eq!(nodes(restarts), named);
        assert_eq!(nodes(others), ["b3", "c1", "c2", "c3", "zk1", "zk2", "zk3"]);
    });
}

/// The hosts in lines such as `broker/2 on b2, 2 of 3`.
fn named_nodes(outcome: &Outcome) -> Vec<String> {
    let lines = outcome
        .output
        .lines()
        .filter(|line| line.ends_with(" of 3") || line.ends_with(" of 2"));
    let names = lines.filter_map(|line| line.split_once(" on ")?.1.split_once(", "));
    names.map(|(name, _)| name.to_owned()).collect()
}

fn migrate(site: &Site) -> Vec<String> {
    let migrated = on_shared_hosts(site, &of_manual("## Migration"));
    named_nodes(migrated.ended(0, &[BROKERS, BROKERS].concat()))
}

fn roll_back_with_a_dead_broker(site: &Site) -> Vec<String> {
    site.hosts.as_root(&host(DEAD), "systemctl kill --signal=KILL kafka");
    site.expect_running(&[&SURVIVORS[..], &CONTROLLERS].concat());
    let refused = on_shared_hosts(site, &format!("{} --timeout 30s", of_manual("## Rollback").trim()));
    refused.ended(124, &[]).printed("--accept=broker-answers:3");

    let rollback = of_manual("### Several nodes on one host") + &of_manual("### With a dead broker");
    let paused = site.run(&rollback);
    let mut named = named_nodes(paused.ended(2, &SURVIVORS).printed("orders"));
    remove_controllers(site, paused, &rollback, &SURVIVORS);
    let back = site.run(&rollback);
    assert_eq!((back.code, back.restarts.len()), (Some(0), SURVIVORS.len()));
    named.extend(named_nodes(back.printed("start broker 3")));

    let start = of_manual("### The return of that broker");
    site.run(&start).ended(0, &[]);
    site.until("gate rollback", 4);
    named
}

/// Follows the list of `plan`, with its commands.
fn clean_up(site: &Site) {
    let plan = site.until("plan", 0);
    let tasks = plan["plan"]["clean_up"].as_array().expect("tasks").iter();
    let mut tasks = tasks.filter_map(|task| task.as_str());
    let find = tasks
        .find_map(|task| task.split_once(": systemctl "))
        .expect("a command");
    let reload = tasks.next().expect("a task");
    assert!(reload.contains("systemctl daemon-reload"), "{reload}");
    for id in BROKERS {
        let dependents = || site.hosts.as_root(&host(id), &format!("systemctl {}", find.1));
        assert!(dependents().contains("RequiredBy=kafka.service"));
        let remove = format!("sed -i /zookeeper/d {UNITS}/kafka.service.d/*; systemctl daemon-reload");
        site.hosts.as_root(&host(id), &remove);
        assert!(!dependents().contains("kafka"));
    }
    assert!(tasks.next().expect("a task").starts_with("Stop and disable ZooKeeper"));
    for id in BROKERS {
        site.hosts.as_root(&host(id), "systemctl stop zookeeper");
        site.until("health", 0);
    }
}
