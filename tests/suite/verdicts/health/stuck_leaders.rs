//! Only a broker that ran in migration mode when the controllers took over can be a stuck leader.

use crate::simulator::rehearsed::HeldRehearsal;

#[test]
fn guide_is_only_recommended_while_the_leader_can_be_stuck() {
    for (phase, can_be_stuck) in [
        ("nothing-begun", false),
        ("broker-2-in-migration-mode", false),
        ("metadata-copied", true),
        ("broker-3-on-kraft", false),
    ] {
        let answer = HeldRehearsal::at(phase, "--brokers 3 --fault 3=under-replicated").ask("health");
        let action = &answer["next_actions"][0];
        assert_eq!(action["id"], "wait-for-replicas", "{answer:#}");
        let cautions = action["cautions"].as_array().expect("cautions");
        let is_recommended = cautions.iter().any(|it| it["id"] == "read-stuck-leader");
        assert_eq!(is_recommended, can_be_stuck, "{answer:#}");
    }
}
