//! Every broker applies the dynamic settings and the quota that the cluster began with.

use std::collections::BTreeSet;

use super::OUTAGE;
use crate::explorer::content::{Content, LIMITED_CLIENT};
use crate::explorer::deployment::Deployment;
use crate::harness::ask::admin::{self, Owner};
use crate::harness::polling::within;

/// One sentence for each setting that a broker lacks, except for those that are `known`.
pub(super) fn missing(deployment: &Deployment, content: &Content, known: &BTreeSet<String>) -> BTreeSet<String> {
    let result = within(OUTAGE / 2, || {
        let missing = &read(deployment, content) - known;
        if missing.is_empty() { Ok(()) } else { Err(missing) }
    });
    result.err().unwrap_or_default()
}

fn read(deployment: &Deployment, content: &Content) -> BTreeSet<String> {
    let mut missing = BTreeSet::new();
    for (id, broker) in deployment.live_brokers() {
        for (index, (owner, name, expected)) in content.settings.iter().enumerate() {
            let is_replaced = content.settings[index + 1..].iter().any(|(_, later, _)| later == name);
            let owner = match owner {
                _ if is_replaced => continue,
                Owner::Broker(other) if *other != id => continue,
                Owner::AllBrokers | Owner::Broker(_) => &Owner::Broker(id),
                Owner::Topic(_) => owner,
            };
            let value = admin::setting(broker, owner, name).map_err(|error| error.to_string());
            if value != Ok(Some((*expected).to_owned())) {
                missing.insert(format!("broker {id} reports {name} as {value:?} instead of {expected}"));
            }
        }
        let has_quota = || admin::limited_clients(broker).is_ok_and(|clients| clients == [LIMITED_CLIENT]);
        if content.has_quota && !has_quota() {
            missing.insert(format!("broker {id} doesn't report the quota of {LIMITED_CLIENT}"));
        }
    }
    missing
}
