//! The time in logins.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

/// Never returns the same microsecond twice, because nodes reject a second login with the same time as a replay.
pub(crate) fn unique_now() -> SystemTime {
    static LAST: AtomicU64 = AtomicU64::new(0);
    let now = SystemTime::now()
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default();
    let now = u64::try_from(now.as_micros()).unwrap_or_default();
    let next = |last: u64| now.max(last + 1);
    let last = LAST.try_update(Ordering::Relaxed, Ordering::Relaxed, |last| Some(next(last)));
    SystemTime::UNIX_EPOCH + Duration::from_micros(next(last.unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn parallel_logins_have_distinct_times() {
        let times = || (0..10_000).map(|_| unique_now()).collect::<Vec<_>>();
        let threads: Vec<_> = (0..4).map(|_| std::thread::spawn(times)).collect();
        let times: Vec<_> = threads
            .into_iter()
            .flat_map(|thread| thread.join().expect("no panic"))
            .collect();
        assert_eq!(times.iter().collect::<BTreeSet<_>>().len(), 40_000);
    }
}
