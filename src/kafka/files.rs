//! Reads files whose size isn't trusted, and notes each access while it lasts. A pipe without data or a failed disk can
//! block a thread forever, so a watchdog asks for `overdue_access`.

use std::fs::{self, File};
use std::future::poll_fn;
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::pin::pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

/// The maximum size of a file, in bytes.
pub(crate) const LIMIT: u64 = 1024 * 1024;
/// A busy host can need this long for a read that doesn't hang.
const TIMEOUT_MIN: Duration = Duration::from_secs(1);

struct Accesses {
    /// The accesses that haven't ended, in the order of their start.
    running: Vec<Access>,
    timeout: Duration,
}

struct Access {
    thread: ThreadId,
    what: String,
    began: Instant,
}

fn accesses() -> MutexGuard<'static, Accesses> {
    static ACCESSES: Mutex<Accesses> = Mutex::new(Accesses {
        running: Vec::new(),
        timeout: Duration::MAX,
    });
    ACCESSES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Sets how long one access may take.
pub(crate) fn set_timeout(timeout: Duration) {
    accesses().timeout = timeout.max(TIMEOUT_MIN);
}

/// What an access reads that has taken longer than the timeout.
pub(crate) fn overdue_access() -> Option<String> {
    let accesses = accesses();
    let overdue = accesses
        .running
        .iter()
        .find(|it| it.began.elapsed() > accesses.timeout)?;
    // An access can contain another one, which has the more exact name.
    let innermost = accesses.running.iter().rfind(|it| it.thread == overdue.thread)?;
    Some(innermost.what.clone())
}

/// Runs an access that can block. `what` names the file or the files.
pub(crate) fn watched<T>(what: &str, access: impl FnOnce() -> T) -> T {
    struct End(ThreadId);
    impl Drop for End {
        fn drop(&mut self) {
            let running = &mut accesses().running;
            if let Some(index) = running.iter().rposition(|it| it.thread == self.0) {
                running.remove(index);
            }
        }
    }
    let thread = thread::current().id();
    accesses().running.push(Access {
        thread,
        what: what.to_owned(),
        began: Instant::now(),
    });
    let _end = End(thread);
    access()
}

/// Like [`watched`], for work that also waits for the network. These waits have their own timeouts, and don't count.
pub(crate) async fn watched_between_waits<T>(what: &str, work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    poll_fn(|context| watched(what, || work.as_mut().poll(context))).await
}

pub(crate) fn open(path: &Path) -> io::Result<File> {
    watched(&path.to_string_lossy(), || File::open(path))
}

/// Fails if the file has more than `limit` bytes.
pub(crate) fn read_up_to(path: &Path, limit: u64) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let read = || File::open(path)?.take(limit + 1).read_to_end(&mut bytes);
    watched(&path.to_string_lossy(), read).map_err(|error| error.to_string())?;
    if bytes.len() as u64 > limit {
        return Err(format!("larger than {limit} bytes"));
    }
    Ok(bytes)
}

/// Reads at most `limit` bytes of a text.
pub(crate) fn read_start(path: &Path, limit: u64) -> io::Result<String> {
    io::read_to_string(File::open(path)?.take(limit))
}

pub(crate) fn read_limited(path: &Path) -> Result<Vec<u8>, String> {
    read_up_to(path, LIMIT)
}

/// Whether both paths lead to the same file, directly or through links.
pub(crate) fn is_same_file(one: &Path, other: &Path) -> bool {
    let identity = |file| fs::metadata(file).ok().map(|metadata| (metadata.dev(), metadata.ino()));
    identity(one).is_some_and(|one| Some(one) == identity(other))
}
