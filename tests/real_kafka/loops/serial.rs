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

/// The play of the manual, which renders a draft.
pub(super) fn with_draft() -> String {
    example("docs/automation.md", "## Ansible", "yaml")
}

/// The same play, changed as the manual says for an edit in place.
fn in_place() -> String {
    let mut play = with_draft();
    let from_to = |play: &str, first: &str, next: &str| play.find(first).expect(first)..play.find(next).expect(next);
    let first_tasks = example("docs/automation.md", "### Plays that edit in place", "yaml");
    play.replace_range(
        from_to(&play, "    - name: Render", "    - name: Take the step"),
        &first_tasks,
    );
    play.replace_range(
        from_to(&play, "        - name: Install the file", "        - name: Restart"),
        "",
    );
    play
}

/// The edits of a playbook that knows nothing of kraft-check, as a script for sed.
fn changes(site: &Site, step: &str) -> String {
    match step {
        "brokers-in-migration" => format!(
            "$a zookeeper.metadata.migration.enable=true\\ncontroller.listener.names=CONTROLLER\\n\
             controller.quorum.voters={}\\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            site.voters()
        ),
        "brokers-migrated" => "/^zookeeper/d; s/^broker.id=/process.roles=broker\\nnode.id=/".to_owned(),
        _ => "/^zookeeper/d".to_owned(),
    }
}

pub(super) fn edit(site: &Site, step: &str, id: i32) {
    let command = format!("sed -i --follow-symlinks '{}' {}", changes(site, step), file(id));
    site.hosts.as_root(&host(id), &command);
}

/// The template has the next file of each node.
pub(super) fn write_template(site: &Site, step: &str, nodes: [i32; 3]) {
    let branches = nodes.map(|id| {
        let command = format!("sed '{}' {}", changes(site, step), file(id));
        let text = site.hosts.as_root(&host(id), &command);
        format!("{{% if node == '{}' %}}\n{text}\n{{% endif %}}\n", name(id))
    });
    site.hosts
        .write(OPERATOR, "/srv/sre/server.properties.j2", &branches.concat());
}

fn take_step(site: &Site, playbook: &str, step: &str, order: [i32; 3]) {
    site.hosts.write(OPERATOR, "/srv/sre/serial.yml", playbook);
    write_template(site, step, order);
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

fn migrate_with_leader_at(position: usize, playbook: &str) {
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
#[ignore = "a further migration, so only a slice runs it"]
fn playbook_of_the_manual_finalizes_with_the_active_controller_first() {
    migrate_with_leader_at(0, &with_draft());
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn role_finalizes_with_the_active_controller_in_the_middle() {
    migrate_with_leader_at(1, WITH_ROLE);
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn playbook_that_edits_in_place_finalizes_with_the_active_controller_last() {
    migrate_with_leader_at(2, &in_place());
}

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn playbook_and_role_work_on_hosts_with_python_2_7_and_3_6() {
    Site::with_producer(USUAL, |site| {
        let program = python("ansible-2.16", "requirements-ansible-2.16.txt").join("ansible-playbook");
        let link = format!("ln -s {} /usr/local/bin", program.display());
        site.hosts.as_root(OPERATOR, &link);
        set_up_ansible(site, &BROKERS, |id| {
            let interpreter = old_python(if id % 2 == 0 { "2.7" } else { "3.6" });
            json!({"ansible_python_interpreter": interpreter, "ansible_pipelining": true, "node": name(id), "file": file(id)})
        });
        take_step(site, &with_draft(), "brokers-in-migration", BROKERS);
        take_step(site, WITH_ROLE, "brokers-migrated", BROKERS);
        take_step(site, WITH_ROLE, "finalized", CONTROLLERS);
    });
}

pub(super) fn waive_soak_period(site: &Site) {
    // The role asks its gate on the host of the operator.
    for name in site
        .layout
        .controllers
        .iter()
        .copied()
        .map(host)
        .chain([OPERATOR.to_owned()])
    {
        site.hosts
            .as_root(&name, "echo \"soak = '0'\" >>/etc/kraft-check/config.toml");
    }
}
