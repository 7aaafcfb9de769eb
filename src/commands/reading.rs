//! The progress of a read that takes several seconds.

use std::pin::pin;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::kafka::stream::received;
use crate::questions::wait::event::{Listener, ReadProgress};

/// Interval of progress updates.
pub(super) const TICK: Duration = Duration::from_millis(250);
const SHOWN_AFTER: Duration = Duration::from_secs(2);
/// With fewer bytes, the time goes to a silent node or to the pause between two probes.
const BYTES_MIN: usize = 500_000;

pub(super) struct Reading {
    began: Instant,
    earlier_bytes: usize,
}

impl Reading {
    pub(super) fn begin() -> Self {
        Self {
            began: Instant::now(),
            earlier_bytes: received(),
        }
    }

    /// `None` unless the read is long and large.
    pub(super) fn progress(&self) -> Option<ReadProgress> {
        let (elapsed, bytes) = (self.began.elapsed(), received().wrapping_sub(self.earlier_bytes));
        (elapsed >= SHOWN_AFTER && bytes >= BYTES_MIN).then_some(ReadProgress { elapsed, bytes })
    }
}

pub(super) async fn with_progress<T>(work: impl Future<Output = T>, listener: &mut dyn Listener) -> T {
    let (reading, mut work) = (Reading::begin(), pin!(work));
    let mut pause = SHOWN_AFTER;
    loop {
        tokio::select! {
            output = &mut work => return output,
            () = sleep(pause) => pause = TICK,
        }
        if let Some(progress) = reading.progress() {
            listener.on_read(progress);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::streams::CapturedOutput;
    use crate::commands::invoke::wait_reporter::WaitReporter;
    use crate::kafka::stream::count_received;

    async fn shown(mut output: CapturedOutput, seconds: u64, bytes_per_second: usize) -> String {
        let work = async {
            for _ in 0..seconds {
                count_received(bytes_per_second);
                sleep(Duration::from_secs(1)).await;
            }
        };
        let flags = crate::cli::config::layers::output_args_fallback(&[]);
        with_progress(work, &mut WaitReporter::new(&mut output, &flags, Vec::new())).await;
        output.stderr
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_terminal_shows_a_long_and_large_read() {
        let terminal = || CapturedOutput::on_terminal(80);
        let text = shown(terminal(), 4, 1_000_000).await;
        assert!(text.contains("3s | reading the cluster: 4.0 MB"), "{text:?}");
        assert!(text.ends_with("\r\u{1b}[K"), "{text:?}");
        for (output, seconds, bytes) in [
            (terminal(), 1, 9_000_000),
            (terminal(), 9, 900),
            (CapturedOutput::default(), 4, 1_000_000),
        ] {
            assert_eq!(shown(output, seconds, bytes).await, "");
        }
    }
}
