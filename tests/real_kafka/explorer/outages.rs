//! Disturbs a cluster again and again, so that the referee for the impact sees many outages in a short time.

use fastrand::Rng;

use crate::explorer::content::Content;
use crate::explorer::disturbances::{self, Disturbance};
use crate::explorer::history::{History, Outcome};
use crate::explorer::layouts::{Layout, Origin};
use crate::explorer::operator::Operator;
use crate::explorer::questions::Question;
use crate::explorer::referees::Referees;

/// Three seeds in a row are on ZooKeeper, in the migration and on KRaft.
pub(super) fn endure(seed: u64, steps: u64, history: &mut History) {
    let random = &mut Rng::with_seed(seed);
    let layout = choose_layout(seed, random);
    let content = Content::choose(random, &layout);
    history.describe(&layout, &content);
    let mut deployment = layout.build(&content);
    content.create(&deployment);
    let mut referees = Referees::new(content, &deployment);
    for step in 1..=layout.migration_steps + steps {
        history.begin_step(step);
        let outcome = if step <= layout.migration_steps {
            let question = Question::migrate(&mut deployment);
            Operator::new(&mut deployment, &mut referees, history).work(Vec::new(), &question)
        } else {
            let mut chosen = disturbances::choose_many(2, &mut random.fork(), &deployment, referees.content());
            chosen.retain(Disturbance::settles);
            Operator::new(&mut deployment, &mut referees, history).endure(chosen)
        };
        history.keep_logs(&deployment);
        history.end_step(outcome);
        if outcome == Outcome::Abandoned {
            return;
        }
    }
}

fn choose_layout(seed: u64, random: &mut Rng) -> Layout {
    loop {
        let layout = Layout::choose(random);
        let phase = match layout.origin {
            Origin::Zookeeper { .. } if layout.migration_steps <= 1 => 0,
            Origin::Zookeeper { .. } => 1,
            Origin::Kraft { .. } => 2,
        };
        if phase == seed % 3 && layout.rollback_steps.is_none() {
            return layout;
        }
    }
}
