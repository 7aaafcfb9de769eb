//! Runs `clients`: reads the request metrics of all brokers once.

use std::sync::Arc;

use tokio::time::Instant;

use crate::cli::args::ClientsArgs;
use crate::cli::config::{self, CliError, Input, Live};
use crate::commands::connection::connection;
use crate::commands::observe::{recorded, remark};
use crate::commands::runtime::with_runtime;
use crate::commands::{CommandOutput, RunResult};
use crate::kafka::TargetRelease;
use crate::probe::network::TcpNetwork;
use crate::probe::pool::ConnectionPool;
use crate::probe::snapshot::{Depth, Snapshot, recording};
use crate::probe::{Plan, probe};
use crate::questions::upgrade::client_advice;
use crate::questions::upgrade::clients::find_old_clients;
use crate::questions::wait::event::Listener;
use crate::render::clients::ClientsReport;
use crate::report::exit;
use crate::report::settings::Settings;

pub(crate) fn run(args: &ClientsArgs, settings: Settings, listener: &mut dyn Listener) -> RunResult {
    let earlier = recorded(args.since.as_deref())?;
    let (snapshot, warnings, is_recorded) = match config::resolve(&args.probe, Depth::Stage, &settings)? {
        Input::Recorded(snapshot) => (snapshot, Vec::new(), true),
        Input::Live(live) => {
            remark(&live.notices, listener);
            let warnings = live.notices.all_warnings();
            (observe(live, &settings)?, warnings, false)
        }
    };
    for (flag, snapshot) in [
        ("--since", earlier.as_ref()),
        ("--from", is_recorded.then_some(&snapshot)),
    ] {
        let mut scrapes = snapshot
            .iter()
            .flat_map(|snapshot| &snapshot.probes)
            .flat_map(|probe| &probe.scrapes);
        let has_requests = scrapes.any(|scrape| {
            scrape
                .metrics
                .result
                .as_ref()
                .is_ok_and(|metrics| metrics.requests.is_some())
        });
        if snapshot.is_some() && !has_requests {
            let message = "this snapshot has no request metrics. Save one with kraft-check clients --snapshot FILE";
            return Err(CliError::new(&exit::CONFIG, format!("{flag}: {message}")));
        }
    }
    let last = snapshot.probes.last();
    let to = args.release.unwrap_or_else(TargetRelease::newest);
    let clients = find_old_clients(&snapshot, earlier.as_ref(), to, args.observed);
    let report = ClientsReport {
        action: client_advice::action(&clients),
        connection: connection(&snapshot.expected, &settings),
        clients,
        label: settings.label().map(ToOwned::to_owned),
        cluster_name: settings.cluster,
        warnings,
        began: last.map_or_default(|probe| probe.began),
        ended: last.map_or_default(|probe| probe.ended),
        is_recorded,
    };
    let recording = args
        .probe
        .snapshot
        .clone()
        .map(|file| (file, recording::write(&snapshot)));
    Ok(CommandOutput {
        document: Box::new(report),
        files: recording.into_iter().collect(),
    })
}

fn observe(
    Live {
        plan,
        expected,
        timeout,
        access,
        ..
    }: Live,
    settings: &Settings,
) -> Result<Snapshot, CliError> {
    if plan.broker_metrics_url.is_none() && plan.scrapes.is_empty() {
        let message = "clients needs the metrics endpoints of the brokers. Set --broker-metrics URL";
        return Err(config::usage_error(message.to_owned()));
    }
    let plan = Plan { clients: true, ..plan };
    let network = Arc::new(ConnectionPool::one_of(
        settings.clusters_at_once,
        TcpNetwork::new(access),
    ));
    let probe = with_runtime(probe(&network, &plan, Instant::now() + timeout))?;
    Ok(Snapshot {
        depth: plan.depth,
        expected,
        metric_names: plan.metric_names,
        probes: vec![probe],
    })
}
