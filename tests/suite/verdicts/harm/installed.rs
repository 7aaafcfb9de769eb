//! A next file that is already installed takes its step at the next crash.

use kraft_check::engine::addendum::Addendum;
use kraft_check::framework::tool_command::{Tool, ToolCommand};
use kraft_check::probe::snapshot::trial::Trait;
use kraft_check::questions::ask_with;
use kraft_check::questions::migration::gates::FINALIZED;
use kraft_check::questions::migration::soak::without_proof;
use kraft_check::report::Verdict;
use support::simulated::hosts::Start;

use super::changes::Host;
use crate::harness::next_file::trial;
use crate::verdicts::restart::lost_disks::text;
use crate::verdicts::restart::step_by_start::in_phase;

#[tokio::test(start_paused = true)]
async fn installed_file_blocks_only_while_its_step_would_do_lasting_harm() {
    let soaking = || without_proof("no snapshot", ToolCommand::local(Tool::KraftCheck));
    // Only one of the controllers has its turn.
    for id in [3001, 3002, 3003] {
        let host = Host::new(in_phase("broker-3-on-kraft"), id, Start::Controller { has_flag: false });
        let draft = host.snapshot_of(&FINALIZED).await;
        let mut installed = draft.clone();
        trial(&mut installed).traits.insert(Trait::Installed);
        let ask = |addendum, snapshot| ask_with(&FINALIZED, &host.arguments(&FINALIZED), addendum, snapshot);

        assert_eq!(ask(soaking(), &draft).verdict, Verdict::NotYet);
        let closed = ask(soaking(), &installed);
        assert!(
            text(&closed).starts_with("Blocked: put the old file back"),
            "{}",
            text(&closed)
        );
        assert_eq!(
            (closed.problems[0].id, closed.actions[0].id),
            ("file-not-installed", "restore-old-file")
        );
        let verdicts = [&draft, &installed].map(|it| ask(Addendum::default(), it).verdict);
        assert_eq!(verdicts[0], verdicts[1]);
    }
}
