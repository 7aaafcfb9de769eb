//! A real cluster for the measurements in `tests/figures`.

use std::path::PathBuf;
use std::time::Duration;
use std::{env, fs, thread};

use crate::KAFKA;
use crate::harness::cluster::{Cluster, SMALLEST, Shape};
use crate::harness::distribution::Distribution;
use crate::harness::node::BrokerMode;

/// Every broker runs KRaft, and no controller is finalized.
///
/// Writes the addresses into the file named by `KRAFT_CHECK_FIGURES`, and stops when that file is deleted.
#[test]
#[ignore = "not a test: used by sh tests/figures/run.sh"]
fn a_cluster_to_be_measured() {
    let file = PathBuf::from(env::var_os("KRAFT_CHECK_FIGURES").expect("sh tests/figures/run.sh sets the variable"));
    let kafka = Distribution::fetch(KAFKA);
    let classes = kafka.class_path().display().to_string();
    let mut cluster = Cluster::migrating(&kafka, Shape { brokers: 3, controllers: 3, topics: true, ..SMALLEST });
    cluster.restart_brokers(BrokerMode::Kraft);
    let (brokers, controllers, pages) = (cluster.bootstrap_servers(), cluster.controllers(), cluster.pages());
    let controller = cluster.endpoint(*cluster.controller_ids().start());
    let expected = format!("{}-{}", cluster.broker_ids().start(), cluster.broker_ids().end());
    let told = format!(
        "classes={classes}\nbrokers={brokers}\ncontrollers={controllers}\ncontroller={controller}\npages={pages}\n\
         expected={expected}\n"
    );
    // Rename the complete file, because it is read as soon as it exists.
    let partial = file.with_extension("partial");
    fs::write(&partial, told).and_then(|()| fs::rename(&partial, &file)).expect("the file can be written");
    while file.exists() {
        thread::sleep(Duration::from_millis(100));
    }
}
