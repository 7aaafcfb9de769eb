//! The number of random test cases and their seed. The seed is fixed, so that no change fails by chance. `tests/run.sh`
//! sets both variables for longer runs.

use proptest::test_runner::{Config, RngSeed};

/// `KRAFT_CHECK_TEST_CASES` is a percentage of `full`. The default is 3 if the run [`is_exhaustive`], and otherwise 1.
pub fn cases(full: u32) -> u32 {
    let percent = number("KRAFT_CHECK_TEST_CASES").unwrap_or(if is_exhaustive() { 3 } else { 1 });
    u32::try_from((u64::from(full) * percent).div_ceil(100)).expect("a number of cases")
}

/// All elements from 100 percent on, every fifth from 3 percent on, and otherwise every thirteenth.
pub fn sample<T>(all: &[T]) -> impl Iterator<Item = &T> {
    let step = match cases(100) {
        ..3 => 13,
        3..100 => 5,
        100.. => 1,
    };
    all.iter().step_by(step)
}

/// The full tier and the release tier set `KRAFT_CHECK_TEST_EXHAUSTIVE`.
pub fn is_exhaustive() -> bool {
    std::env::var_os("KRAFT_CHECK_TEST_EXHAUSTIVE").is_some()
}

/// All cases if the run [`is_exhaustive`], otherwise every eleventh. A prime number doesn't fall into step with the
/// nodes or the faults of nested lists.
pub fn all_or_some<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    cases.into_iter().step_by(if is_exhaustive() { 1 } else { 11 })
}

pub fn seed() -> u64 {
    number("KRAFT_CHECK_TEST_SEED").unwrap_or(1)
}

/// `full` is the number of cases at 100 percent.
pub fn config(full: u32) -> Config {
    Config {
        cases: cases(full),
        rng_seed: RngSeed::Fixed(seed()),
        ..Config::default()
    }
}

pub fn number(variable: &str) -> Option<u64> {
    std::env::var(variable)
        .ok()
        .map(|text| text.parse().unwrap_or_else(|_| panic!("{variable} must be a number")))
}
