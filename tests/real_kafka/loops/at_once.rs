//! `docs/recipes/roll.yml` migrates six brokers in three racks, two at once, while a topic is created.

use std::fs;
use std::net::TcpStream;
use std::thread::sleep;
use std::time::{Duration, Instant};

use kafka_protocol::messages::MetadataResponse;

use crate::harness::ask;
use crate::harness::client::Client;
use crate::harness::polling::eventually;
use crate::harness::site::{Layout, ONE_CONTROLLER, RUN_MAX, Site, partitions_on};
use crate::loops::role::{of_playbook, set_up_role};
use crate::sidecars::two_at_once::{AT_ONCE, assert_may_be_down};

const BROKERS: [i32; 6] = [1, 2, 3, 4, 5, 6];
const POLL: Duration = Duration::from_millis(250);
const PATIENCE: Duration = Duration::from_mins(1);

#[test]
#[ignore = "a further migration, so only a slice runs it"]
fn playbook_migrates_two_brokers_at_once() {
    let layout = Layout {
        brokers: &BROKERS,
        ..ONE_CONTROLLER
    };
    Site::with_producer(layout, |site| {
        set_up_role(site);
        // The usual referee allows one node at a time. This test has its own.
        fs::remove_file(site.hosts.shared("before-restart")).expect("the referee");
        let began = Instant::now();
        let client = Client::start(&site.brokers(), &[("late", 4)]);
        let mut referee = Referee {
            site,
            has_seen_pair: false,
        };

        referee.watch_play("brokers-in-migration");
        referee.watch_play("brokers-migrated");
        assert!(referee.has_seen_pair, "two brokers were never down together");

        site.run(&of_playbook("soak.json")).ended(0, &[]);
        site.run(&of_playbook("finalized").replace("72h", "1s"))
            .ended(0, &[3001]);
        site.until("stage finalized --health", 0);
        client.assert_undisturbed(began);
    });
}

struct Referee<'a> {
    site: &'a Site,
    has_seen_pair: bool,
}

impl Referee<'_> {
    fn watch_play(&mut self, stage: &str) {
        let site = self.site;
        let mut play = site.start(&format!("{} -e kraft_at_once={AT_ONCE}", of_playbook(stage)));
        let began = Instant::now();
        while !play.has_ended() {
            assert!(began.elapsed() < RUN_MAX, "{:#}", site.ask_on("b1", "status"));
            self.check_brokers();
            sleep(POLL);
        }
        let mut outcome = play.finish();
        outcome.restarts.sort_unstable();
        outcome.ended(0, &BROKERS);
    }

    fn check_brokers(&mut self) {
        let listens = |id: &i32| TcpStream::connect(self.site.broker(*id)).is_ok();
        let (running, down): (Vec<i32>, Vec<i32>) = BROKERS.into_iter().partition(listens);
        if down.len() < 2 {
            return;
        }
        assert_may_be_down(&down, &self.metadata(&running));
        if !self.has_seen_pair {
            self.has_seen_pair = true;
            self.create_late_topic(&running);
        }
    }

    /// Brokers of one rack share its partitions, so the rounds of the first plan are no longer safe.
    fn create_late_topic(&self, running: &[i32]) {
        let topics = [("late".to_owned(), partitions_on(running), Some(2))];
        eventually(PATIENCE, || {
            let controller = self.metadata(running).controller_id.0;
            if !running.contains(&controller) {
                return Err("no running broker is the controller".to_owned());
            }
            ask::create_placed_topics(self.site.broker(controller), &topics).map_err(|error| error.to_string())
        });
    }

    fn metadata(&self, running: &[i32]) -> MetadataResponse {
        let mut answers = running.iter().map(|id| ask::metadata(self.site.broker(*id)));
        answers.find_map(Result::ok).expect("a running broker")
    }
}
