//! A firewall between two nodes, or between kraft-check and a node.

use std::thread::sleep;
use std::time::{Duration, Instant};

use fastrand::Rng;

use super::deployment::Deployment;
use super::referees::Referees;
use crate::harness::network::{self, ASKER, Filter};

/// Longer than the sessions of the brokers, and than a follower may lag.
const UNTIL_NOTICED: Duration = Duration::from_secs(18);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Cut {
    from: i32,
    to: i32,
    both_ways: bool,
    filter: Filter,
}

impl Cut {
    pub(super) fn choose(random: &mut Rng, deployment: &Deployment) -> Self {
        let from = random
            .choice([deployment.nodes(), vec![ASKER]].concat())
            .expect("a host");
        let mut others = deployment.lab.ids();
        others.retain(|id| *id != from);
        let filter = [Filter::Drop, Filter::Drop, Filter::DropNew, Filter::Refuse][random.usize(..4)];
        Self {
            from,
            to: random.choice(others).expect("another host"),
            both_ways: from != ASKER && random.bool(),
            filter,
        }
    }

    /// Clients keep writing, because an idle follower stays in sync.
    pub(super) fn apply(self, deployment: &Deployment, referees: &mut Referees) {
        network::cut(self.from, deployment.lab.ports_of(self.to), self.filter);
        if self.both_ways {
            network::cut(self.to, deployment.lab.ports_of(self.from), self.filter);
        }
        let began = Instant::now();
        while self.from != ASKER && self.filter != Filter::DropNew && began.elapsed() < UNTIL_NOTICED {
            referees.write(deployment);
            sleep(Duration::from_secs(2));
        }
    }

    pub(super) fn ends(self) -> [i32; 2] {
        [self.from, self.to]
    }

    /// Whether this connection can break a restart without any sign beforehand. `tried` is the node whose file the gate
    /// has tried on its host.
    pub(super) fn can_hide(self, tried: Option<i32>) -> bool {
        self.from != ASKER && tried != Some(self.from) && !(self.both_ways && tried == Some(self.to))
    }
}
