//! Runs `wait`: probes the cluster until the wait ends or a signal arrives.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, interval, sleep};

use crate::cli::config::{self, CliError, Live, Waiting};
use crate::cli::waiting::WaitArgs;
use crate::commands::hooks::Hooks;
use crate::commands::observe::{Purpose, can_read_more_as_node, is_content_due, is_node_away, remark, snapshot_for};
use crate::commands::one_shot::with_connection;
use crate::commands::reading::{Reading, TICK};
use crate::commands::runtime::{block_on, interrupted_error};
use crate::commands::{CommandOutput, Goal, RunResult, soak};
use crate::facts::migration_state::is_migrated;
use crate::facts::view::ClusterView;
use crate::kafka::server_properties::ServerProperties;
use crate::probe::network::TcpNetwork;
use crate::probe::pool::ConnectionPool;
use crate::probe::snapshot::{Depth, Snapshot, recording};
use crate::probe::{ContentPlan, Plan};
use crate::questions::wait::addresses::AddressCheck;
use crate::questions::wait::event::{Event, EventKind, Listener};
use crate::questions::wait::former_brokers::FormerBrokers;
use crate::questions::wait::{Next, ProbeTaken, WAKES_LATE_MAX, Wait, size};
use crate::render::json;
use crate::report::exit::Exit;
use crate::report::settings::{Origin, Settings};
use crate::report::wait::WaitEnd;
use crate::report::{Report, Verdict, exit};

pub(crate) fn run(args: &WaitArgs, settings: &Settings, listener: &mut dyn Listener) -> RunResult {
    soak::refuse_replacement(&args.probe, None)?;
    let (goal, former_processes) = Goal::of_wait(args, settings)?;
    let goal = goal.named(settings);
    let mut waiting = config::waiting(&args.probe, goal.depth(), &args.flags.waiting, settings)?;
    goal.declare(&mut waiting.live.expected);
    waiting.live.expected.former_processes = former_processes;
    waiting.live.expected.waits = true;
    if args.flags.no_hooks {
        waiting.hooks.clear();
    }
    if goal.is_gate() && *settings.origin("samples") == Origin::Default {
        // The step follows at once, so an open gate doesn't have to stay open.
        waiting.rules.samples = 1;
    }
    let command = vec!["wait".to_owned(), args.goal.clone()];
    let access = waiting.live.access.clone();
    remark(&waiting.live.notices, listener);
    let mut waiter = Waiter::new(goal, waiting, command);
    let result = block_on(async {
        let network = Arc::new(ConnectionPool::new(TcpNetwork::new(access)));
        waiter.run(&network, listener).await
    })?;
    let ended_by = match result {
        Ok(ended_by) => ended_by?,
        Err(exit) => Some(waiter.interrupted(exit, listener)),
    };
    if let Some((report, _)) = waiter.last.as_ref()
        && ended_by.is_some_and(|end| exit::for_wait(end) == &exit::COMPLETE)
    {
        waiter.goal.write_file(waiter.tried.as_ref(), report)?;
    }
    let Some((report, snapshot)) = waiter.into_report(ended_by) else {
        // Only a signal ends a wait before the first probe has finished.
        return Err(interrupted_error(ended_by.map_or(&exit::INTERRUPTED, exit::for_wait)));
    };
    let recording = args
        .probe
        .snapshot
        .clone()
        .map(|file| (file, recording::write(&snapshot)));
    let report = with_connection(report, &snapshot.expected, settings);
    Ok(CommandOutput {
        document: Box::new(report),
        files: recording.into_iter().collect(),
    })
}

/// The state of a running wait. After a signal, it still contains the last report.
#[derive(Debug)]
pub struct Waiter {
    goal: Goal,
    waiting: Waiting,
    command: Vec<String>,
    began: Instant,
    wait: Wait,
    addresses: AddressCheck,
    brokers: FormerBrokers,
    last: Option<(Report, Snapshot)>,
    /// The `server.properties` that was tried for the last report.
    tried: Option<ServerProperties>,
}

/// When a probe reads the topics, settings and ACLs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Content {
    IfDue,
    Always,
}

impl Waiter {
    pub fn new(goal: Goal, waiting: Waiting, command: Vec<String>) -> Self {
        let wait = Wait::new(waiting.rules);
        Self {
            goal,
            waiting,
            command,
            began: Instant::now(),
            wait,
            addresses: AddressCheck::default(),
            brokers: FormerBrokers::default(),
            last: None,
            tried: None,
        }
    }

    /// Probes until the wait ends, and then waits for running hooks.
    /// Returns None if no configured host can be resolved. The last report then decides the exit code.
    pub async fn run(
        &mut self,
        network: &Arc<ConnectionPool>,
        listener: &mut dyn Listener,
    ) -> Result<Option<WaitEnd>, CliError> {
        let mut hooks = Hooks::new(&self.waiting.hooks, &self.waiting.live.notices.secret_variables);
        listener.on_event(&self.event(EventKind::Started(self.waiting.rules)));
        let ended_by = loop {
            let (next, events) = self.probe(network, &mut hooks, listener).await?;
            for event in &events {
                listener.on_event(event);
                let document = json::event(event, &self.command);
                hooks.call(|trigger| trigger.matches(&event.kind), &document);
            }
            match next {
                Next::Probe(_) if self.addresses.are_unusable(self.began.elapsed()) => break None,
                // The wait itself measures how late the next probe begins.
                Next::Probe(pause) => {
                    self.drive(sleep(pause), &mut hooks, listener).await;
                }
                Next::End(end) => break Some(end),
            }
        };
        hooks.close();
        while let Some((trigger, result)) = hooks.next().await {
            listener.on_event(&self.event(EventKind::Hook(trigger, result)));
        }
        Ok(ended_by)
    }

    pub fn interrupted(&self, exit: &'static Exit, listener: &mut dyn Listener) -> WaitEnd {
        let signal_ends = [WaitEnd::HungUp, WaitEnd::Interrupted, WaitEnd::Terminated];
        let end = signal_ends
            .into_iter()
            .find(|end| exit::for_wait(*end) == exit)
            .unwrap_or(WaitEnd::Terminated);
        listener.on_event(&self.event(EventKind::Interrupted(end)));
        end
    }

    /// Returns None if no probe has finished.
    pub fn into_report(self, ended_by: Option<WaitEnd>) -> Option<(Report, Snapshot)> {
        let wait = ended_by.map(|ended_by| self.wait.ended(ended_by, self.began.elapsed()));
        self.last
            .map(|(report, snapshot)| (Report { wait, ..report }, snapshot))
    }

    async fn probe(
        &mut self,
        network: &Arc<ConnectionPool>,
        hooks: &mut Hooks,
        listener: &mut dyn Listener,
    ) -> Result<(Next, Vec<Event>), CliError> {
        let began = self.began.elapsed();

        let (judged, suspended) = self
            .drive(Box::pin(self.judge_with_file(network)), hooks, listener)
            .await;
        let (mut report, snapshot, tried) = judged?;
        // ZooKeeper can be reached from here, so a lost response matters from now on.
        let has_znodes = snapshot
            .probes
            .last()
            .is_some_and(|probe| probe.zookeeper.result.is_ok());
        self.waiting.live.expected.zookeeper |= has_znodes;
        self.brokers.remember(&snapshot);
        // Nothing lists a controller that somebody wants to add.
        let listed = if self.goal.is_membership() { None } else { report.only };
        for problem in self.addresses.after(&snapshot, listed) {
            listener.note(0, &problem);
        }
        report.warnings.extend(self.waiting.live.notices.all_warnings());
        let ended = self.began.elapsed();
        let chance = fastrand::f64();
        let sample = ProbeTaken {
            began,
            ended,
            suspended,
            report: &report,
            size: snapshot.probes.last().map_or(0, size),
            chance,
        };
        let decision = self.wait.after(&sample);
        // The timeout of the wait can cut off the last probe. Its nodes then only seem to be down, or nothing confirms
        // it.
        let is_cut_off = self.began.elapsed() >= self.waiting.rules.timeout
            || decision.0 == Next::End(WaitEnd::Deadline)
                && snapshot.depth == Depth::Health
                && snapshot.probes.len() < 2;
        if self.last.is_none() || !is_cut_off {
            (self.last, self.tried) = (Some((report, snapshot)), tried);
        }
        Ok(decision)
    }

    /// Trying the file logs in as the node. So it only happens in the first probe, and if it can change the answer.
    async fn judge_with_file(
        &self,
        network: &Arc<ConnectionPool>,
    ) -> Result<(Report, Snapshot, Option<ServerProperties>), CliError> {
        let (report, snapshot) = self.judge(network, Content::IfDue).await?;
        let file_decides = self.goal.starts_controllers() || is_node_away(&report);
        // The file can settle a doubt that would end the wait.
        let is_waiting =
            matches!(report.verdict, Verdict::NotYet | Verdict::Unknown) && !file_decides && !report.needs_person;
        if !self.goal.has_file() || self.last.is_some() && is_waiting {
            return Ok((report, snapshot, None));
        }
        let with_file = self.try_file(snapshot, network).await?;
        let may_open = |report: &Report| report.verdict == Verdict::Complete || is_content_due(&self.goal, report);
        let opens_by_file = !may_open(&report) && may_open(&with_file.0);
        if !opens_by_file && !can_read_more_as_node(network, &with_file.1) {
            return Ok(with_file);
        }
        // The snapshot still lacks what an open gate needs.
        let (_, snapshot) = self.judge(network, Content::Always).await?;
        self.try_file(snapshot, network).await
    }

    async fn try_file(
        &self,
        mut snapshot: Snapshot,
        network: &Arc<ConnectionPool>,
    ) -> Result<(Report, Snapshot, Option<ServerProperties>), CliError> {
        let tried = self
            .goal
            .try_file(&mut snapshot, network, &self.waiting.live.plan)
            .await?;
        Ok((self.goal.judge(&snapshot)?, snapshot, tried))
    }

    /// Reading all topics, settings and ACLs is expensive, so it usually only happens once the answer is yes without them.
    async fn judge(&self, network: &Arc<ConnectionPool>, content: Content) -> Result<(Report, Snapshot), CliError> {
        let Waiting {
            live:
                Live {
                    plan,
                    expected,
                    timeout,
                    ..
                },
            rules,
            ..
        } = &self.waiting;
        let previous = self.last.as_ref().map(|(_, snapshot)| snapshot);
        let judge_with = async |plan: &Plan, purpose| {
            // A long read continues, because the next probe would only start it again.
            let is_long = purpose == Purpose::Answer && (self.goal.is_gate() || plan.content != ContentPlan::Never);
            let limit = if is_long { rules.timeout } else { *timeout };
            let deadline = self.began + rules.timeout.min(self.began.elapsed() + limit);
            let snapshot =
                snapshot_for(&self.goal, network, plan, expected.clone(), deadline, purpose, previous).await?;
            Ok::<_, CliError>((self.goal.judge(&snapshot)?, snapshot))
        };
        let mut plan = Plan {
            content: ContentPlan::Never,
            ..plan.clone()
        };
        let purpose = if self.goal.is_gate() {
            Purpose::Preview
        } else {
            Purpose::Answer
        };
        let (mut report, mut snapshot) = judge_with(&plan, purpose).await?;
        if let Some(brokers) = self.brokers.complete(&plan.brokers, &report, &snapshot) {
            plan.brokers = brokers;
            (report, snapshot) = judge_with(&plan, purpose).await?;
        }
        // An everyday restart is open without the content, until a difference has been read.
        let may_close =
            report.verdict == Verdict::Complete && self.goal.missing_content(&mut snapshot) != ContentPlan::Never;
        let is_due = may_close
            || is_content_due(&self.goal, &report) && (self.goal.is_gate() || self.needs_last_warnings(&snapshot));
        if is_due || content == Content::Always {
            plan.content = self.goal.content();
            return judge_with(&plan, Purpose::Answer).await;
        }
        Ok((report, snapshot))
    }

    /// For a stage, the content only adds warnings about the metadata migration, and only the last answer is read.
    fn needs_last_warnings(&self, snapshot: &Snapshot) -> bool {
        self.wait.ends_if_complete(self.began.elapsed()) && !is_migrated(&ClusterView::latest(snapshot)).is_proven()
    }

    /// Runs `work`, and passes hook results and ticks to the listener. Also returns how long the process was suspended.
    /// The first tick is immediate, because the last event might have changed the progress.
    async fn drive<T>(
        &self,
        work: impl Future<Output = T>,
        hooks: &mut Hooks,
        listener: &mut dyn Listener,
    ) -> (T, Duration) {
        let mut work = pin!(work);
        let mut ticks = interval(TICK);
        let reading = Reading::begin();
        let mut woke = Instant::now();
        let mut suspended = Duration::ZERO;
        loop {
            let output = tokio::select! {
                output = &mut work => Some(output),
                Some((trigger, result)) = hooks.next() => {
                    listener.on_event(&self.event(EventKind::Hook(trigger, result)));
                    None
                }
                _ = ticks.tick() => {
                    match reading.progress() {
                        Some(progress) => listener.on_read(progress),
                        None => listener.on_tick(self.wait.progress(self.began.elapsed())),
                    }
                    None
                }
            };
            // A running process wakes up for every tick.
            suspended += woke.elapsed().saturating_sub(TICK + WAKES_LATE_MAX);
            woke = Instant::now();
            if let Some(output) = output {
                return (output, suspended);
            }
        }
    }

    fn event(&self, kind: EventKind) -> Event {
        self.wait.event(self.began.elapsed(), kind)
    }
}
