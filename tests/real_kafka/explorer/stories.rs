//! A migration that goes forward and back through open gates, and meets one episode after the other.

use fastrand::Rng;

use crate::explorer::content::Content;
use crate::explorer::deployment::Deployment;
use crate::explorer::episodes::{Episode, back_up_zookeeper};
use crate::explorer::history::{Fault, History, Outcome};
use crate::explorer::layouts::Layout;
use crate::explorer::operator::Operator;
use crate::explorer::questions::{Intent, Question};
use crate::explorer::referees::Referees;

/// More than a rollback from the soak period needs.
const ROLLBACK_STEPS_MAX: usize = 12;

struct Story<'a> {
    deployment: Deployment,
    referees: Referees,
    history: &'a mut History,
    step: u64,
}

/// Ends after the episode that reaches this number of steps.
pub(super) fn tell(seed: u64, steps: u64, history: &mut History) {
    let random = &mut Rng::with_seed(seed);
    let layout = Layout::choose_careless(random);
    let content = Content::choose(random, &layout);
    history.describe(&layout, &content);
    let deployment = layout.build(&content);
    content.create(&deployment);
    let mut story = Story {
        referees: Referees::new(content, &deployment),
        deployment,
        history,
        step: 0,
    };
    for episode in Episode::story(seed, random) {
        if story.play(episode, random.usize(episode.restarts())).is_none() || story.step >= steps {
            return;
        }
    }
}

impl Story<'_> {
    /// Each method returns `None` if the cluster is abandoned.
    fn play(&mut self, episode: Episode, restarts: usize) -> Option<()> {
        while self.restarts() > *episode.restarts().end() {
            self.ask("gate rollback")?;
        }
        while self.restarts() < restarts {
            self.advance()?;
        }
        if episode == Episode::ChangeOfMind {
            self.ask("gate rollback")?;
            return self.advance();
        }
        let topic = format!("late-{}", self.step);
        self.take_step(|operator| operator.rescue(episode, topic))?;
        if matches!(episode, Episode::ForgottenStall | Episode::RestoredZookeeper) {
            self.roll_back()?;
        }
        Some(())
    }

    /// One for each broker in migration mode, and two for each KRaft broker.
    fn restarts(&self) -> usize {
        let count = |id| {
            usize::from(!self.deployment.is_before_migration(id)) + usize::from(!self.deployment.is_on_zookeeper(id))
        };
        self.deployment.brokers().into_iter().map(count).sum()
    }

    fn advance(&mut self) -> Option<()> {
        if self.deployment.controllers().is_empty() {
            back_up_zookeeper(&self.deployment);
        }
        let question = Question::migrate(&mut self.deployment);
        self.ask(&question.words)
    }

    fn roll_back(&mut self) -> Option<()> {
        for _ in 0..ROLLBACK_STEPS_MAX {
            if self.deployment.controllers().is_empty() {
                return Some(());
            }
            self.deployment.is_rolling_back = true;
            self.ask("gate rollback")?;
        }
        panic!("the rollback doesn't end");
    }

    fn ask(&mut self, gate: &str) -> Option<()> {
        self.take_step(|operator| operator.work(Vec::new(), &Question::new(gate, Intent::Advance)))
    }

    fn take_step(&mut self, work: impl FnOnce(Operator<'_>) -> Outcome) -> Option<()> {
        self.step += 1;
        self.history.begin_step(self.step);
        let outcome = work(Operator::new(&mut self.deployment, &mut self.referees, self.history));
        if outcome == Outcome::Closed {
            self.history
                .fault(Fault::DeadEnd, "the gate stays closed without a disturbance");
        }
        self.history.keep_logs(&self.deployment);
        self.history.end_step(outcome);
        (![Outcome::Abandoned, Outcome::Closed].contains(&outcome)).then_some(())
    }
}
