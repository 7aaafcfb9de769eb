//! Plays with `serial: 1` finalize in the order of their inventory, wherever the active controller is in it.

use serde_json::json;
use support::programs::{example, old_python, python};

use crate::harness::site::{BROKERS, CONTROLLERS, OPERATOR, Site, USUAL, file, host, name};
use crate::loops::role::set_up_ansible;

/// The role also writes the file.
pub(super) const WITH_ROLE: &str = "
- hosts: \"{{ 'kafka_controllers' if step == 'finalized' else 'kafka_brokers' }}\"
  serial: 1
  become: true
  vars: {kraft_stage: '{{ step }}', kraft_node: '{{ node }}', kraft_properties: '{{ file }}'}
  roles: [kraft_check.migration.roll]
";

/// The edits of a playbook that knows nothing of kraft-check.
pub(super) fn edit(site: &Site, step: &str, id: i32) {
    let script = match step {
        "brokers-in-migration" => format!(
            "$a zookeeper.metadata.migration.enable=true\\ncontroller.listener.names=CONTROLLER\\n\
             controller.quorum.voters={}\\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            site.voters()
        ),
        "brokers-migrated" => "/^zookeeper/d; s/^broker.id=/process.roles=broker\\nnode.id=/".to_owned(),
        _ => "/^zookeeper/d".to_owned(),
    };
    let command = format!("sed -i --follow-symlinks '{script}' {}", file(id));
    site.hosts.as_root(&host(id), &command);
}

/// `None` stands for the playbook of the manual.
fn take_step(site: &Site, playbook: Option<&str>, step: &str, order: [i32; 3]) {
    let of_manual = example("docs/automation.md", "## Ansible", "yaml");
    site.hosts
        .write(OPERATOR, "/srv/sre/serial.yml", playbook.unwrap_or(&of_manual));
    if playbook.is_none() {
        for id in order {
            edit(site, step, id);
        }
    }
    if step == "finalized" {
        waive_soak_period(site);
    }
    // The hosts of an earlier inventory come first.
    let group = if step == "finalized" {
        "kafka_controllers"
    } else {
        "kafka_brokers"
    };
    let hosts = order.map(host).join("\n");
    site.hosts
        .write(OPERATOR, "/srv/sre/order.ini", &format!("[{group}]\n{hosts}\n"));
    let play =
        format!("ANSIBLE_GATHERING=explicit ansible-playbook -i order.ini -i inventory.yml serial.yml -e step={step}");
    site.run(&play).ended(0, &order);
    if step == "finalized" {
        site.run(&play).ended(0, &[]);
    }
    site.until(&format!("stage {step} --health"), 0);
}

fn migrate_with_leader_at(position: usize, playbook: Option<&str>) {
    Site::with_producer(USUAL, |site| {
        set_up_ansible(
            site,
            &BROKERS,
            |id| json!({"ansible_pipelining": true, "node": name(id), "file": file(id)}),
        );
        take_step(site, playbook, "brokers-in-migration", [3, 1, 2]);
        take_step(site, playbook, "brokers-migrated", [2, 3, 1]);
        let leader = site.leader();
        let mut order = CONTROLLERS;
        order.sort_by_key(|id| *id != leader);
        order.swap(0, position);
        take_step(site, playbook, "finalized", order);
    });
}

#[test]
#[ignore = "a further migration, so only the release tier runs it"]
fn playbook_of_the_manual_finalizes_with_the_active_controller_first() {
    migrate_with_leader_at(0, None);
}

#[test]
#[ignore = "a further migration, so only the release tier runs it"]
fn role_finalizes_with_the_active_controller_in_the_middle() {
    migrate_with_leader_at(1, Some(WITH_ROLE));
}

#[test]
#[ignore = "a further migration, so only the release tier runs it"]
fn playbook_of_the_manual_finalizes_with_the_active_controller_last() {
    migrate_with_leader_at(2, None);
}

#[test]
#[ignore = "a further migration, so only the release tier runs it"]
fn playbook_and_role_work_on_hosts_with_python_2_7_and_3_6() {
    Site::with_producer(USUAL, |site| {
        let program = python("ansible-2.16", "requirements-ansible-2.16.txt").join("ansible-playbook");
        let link = format!("ln -s {} /usr/local/bin", program.display());
        site.hosts.as_root(OPERATOR, &link);
        set_up_ansible(site, &BROKERS, |id| {
            let interpreter = old_python(if id % 2 == 0 { "2.7" } else { "3.6" });
            json!({"ansible_python_interpreter": interpreter, "ansible_pipelining": true, "node": name(id), "file": file(id)})
        });
        take_step(site, None, "brokers-in-migration", BROKERS);
        take_step(site, Some(WITH_ROLE), "brokers-migrated", BROKERS);
        take_step(site, Some(WITH_ROLE), "finalized", CONTROLLERS);
    });
}

pub(super) fn waive_soak_period(site: &Site) {
    // The role asks its gate on the host of the operator.
    for name in CONTROLLERS.map(host).into_iter().chain([OPERATOR.to_owned()]) {
        site.hosts
            .as_root(&name, "echo \"soak = '0'\" >>/etc/kraft-check/config.toml");
    }
}
