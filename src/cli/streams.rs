//! All output of the process: standard output, standard error, the status line and files.

mod access;
pub mod status_line;

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, IsTerminal, Write};
use std::os::unix::fs::{FileTypeExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;
use std::time::{Duration, Instant};

use rustix::io::Errno;
use tempfile::TempDir;
use tokio::net::unix::pipe;
use tokio::time::sleep;

use crate::cli::streams::access::Access;
use crate::cli::streams::status_line::StatusLine;

/// A closed pipe isn't an error, because the reader can stop reading at any time.
pub fn write(document: &str) -> io::Result<()> {
    match write_to_reader(document) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}

pub(crate) fn write_to_reader(document: &str) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    stdout.write_all(document.as_bytes()).and_then(|()| stdout.flush())
}

pub trait LiveOutput {
    fn stdout(&mut self, text: &str);
    /// Writes to standard error.
    fn remark(&mut self, text: &str);
    /// Maximum length of the status line, or None if standard error isn't a terminal.
    fn line_width(&self) -> Option<usize>;
    /// Replaces the line below all other output. Any other output removes it, and so does an empty line.
    fn status_line(&mut self, line: &str);
}

#[derive(Debug, Default)]
pub struct Streams {
    failed: Option<io::Error>,
    bottom: StatusLine,
}

impl Streams {
    pub fn finish(self) -> io::Result<()> {
        self.failed.map_or(Ok(()), Err)
    }
}

impl LiveOutput for Streams {
    fn stdout(&mut self, text: &str) {
        if io::stdout().is_terminal() {
            write_stderr(&self.bottom.update(""));
        }
        if self.failed.is_none() {
            self.failed = write(text).err();
        }
    }

    fn remark(&mut self, text: &str) {
        write_stderr(&(self.bottom.update("") + text));
    }

    fn line_width(&self) -> Option<usize> {
        status_line::max_width()
    }

    fn status_line(&mut self, line: &str) {
        status_line::install_panic_hook();
        write_stderr(&self.bottom.update(line));
    }
}

/// Captures the output for tests.
#[derive(Debug, Default)]
pub struct CapturedOutput {
    pub stdout: String,
    pub stderr: String,
    /// Line width if standard error is treated as a terminal.
    pub room: Option<usize>,
    bottom: StatusLine,
}

impl CapturedOutput {
    pub fn on_terminal(width: usize) -> Self {
        Self {
            room: Some(width),
            ..Self::default()
        }
    }
}

impl LiveOutput for CapturedOutput {
    fn stdout(&mut self, text: &str) {
        self.stdout.push_str(text);
    }

    fn remark(&mut self, text: &str) {
        self.status_line("");
        self.stderr.push_str(text);
    }

    fn line_width(&self) -> Option<usize> {
        self.room
    }

    fn status_line(&mut self, line: &str) {
        self.stderr.push_str(&self.bottom.update(line));
    }
}

/// Ignores errors, because there is nowhere left to report them.
pub fn write_stderr(line: &str) {
    let _ = io::stderr().write_all(line.as_bytes());
}

/// What standard output supports. The default is a pipe or a file.
#[derive(Debug, Clone, Copy, Default)]
pub struct Terminal {
    pub coloured: bool,
    /// `None` if standard output isn't a terminal.
    pub width: Option<usize>,
}

impl Terminal {
    pub fn of_stdout() -> Self {
        let unset = |name| std::env::var_os(name).is_none_or(|value| value.is_empty());
        let width = status_line::width(&io::stdout());
        Self {
            coloured: width.is_some() && unset("NO_COLOR") && !is_dumb(),
            width,
        }
    }
}

fn is_dumb() -> bool {
    std::env::var_os("TERM").is_some_and(|term| term == "dumb")
}

/// How long to wait for a program to open a named pipe, because it could have been started at the same time.
const READER_TIMEOUT: Duration = Duration::from_secs(5);
const READER_INTERVAL: Duration = Duration::from_millis(20);

const PRIVATE: u32 = 0o600;

/// Replaces a regular file atomically.
/// Descriptors, devices and pipes are written directly. Otherwise, root could replace `/dev/null`, and
/// `-o json=/dev/stdout >> log` would replace the log.
pub fn write_file(file: &Path, text: &str) -> io::Result<()> {
    let result = match (descriptor(file), fs::metadata(file)) {
        (Some(1), _) => write(text),
        (Some(2), _) => io::stderr().write_all(text.as_bytes()),
        (None, Ok(metadata)) if metadata.is_file() => {
            // Replaces the target of a symbolic link instead of the link.
            fs::canonicalize(file)
                .and_then(|file| replace(&file, text, PRIVATE, |part| Access::of(&file)?.imitate(part)))
        }
        (_, Ok(metadata)) => {
            let is_pipe = metadata.file_type().is_fifo();
            // Another descriptor of a regular file starts at its beginning.
            let target = if is_pipe {
                open_pipe(file)
            } else {
                OpenOptions::new().append(true).open(file)
            };
            target.and_then(|mut target| target.write_all(text.as_bytes()))
        }
        (_, Err(_)) => replace(file, text, 0o666, |_| Ok(())),
    };
    result.map_err(|error| with_path(file, &error))
}

/// Writes a file that the same users can read as another one. Its content is never readable for others in between.
pub(crate) fn write_like(original: Option<&Path>, file: &Path, bytes: &[u8]) -> io::Result<()> {
    let access = original
        .map(|it| Access::of(it).map_err(|error| with_path(it, &error)))
        .transpose()?;
    let result = match fs::metadata(file) {
        Ok(existing) if !existing.is_file() => Err(io::Error::other("not a regular file")),
        _ => {
            let target = fs::canonicalize(file).unwrap_or_else(|_| file.to_owned());
            match &access {
                Some(access) => replace(&target, bytes, PRIVATE, |part| access.keep_readers(part)),
                // Without an original, the file has no secrets. The user of Kafka must read it, whatever the umask is.
                None => replace(&target, bytes, PRIVATE, |part| {
                    part.set_permissions(fs::Permissions::from_mode(0o644))
                }),
            }
        }
    };
    result.map_err(|error| with_path(file, &error))
}

/// The number of a descriptor of this process, also through links. For example, `/dev/stdout` is 1.
fn descriptor(file: &Path) -> Option<u32> {
    let descriptors = fs::canonicalize("/proc/self/fd").ok()?;
    let mut file = file.to_owned();
    // The kernel also follows at most 40 links.
    for _ in 0..40 {
        let folder = fs::canonicalize(Path::new(".").join(file.parent()?)).ok()?;
        let name = file.file_name()?;
        if folder == descriptors {
            return name.to_str()?.parse().ok();
        }
        file = folder.join(fs::read_link(folder.join(name)).ok()?);
    }
    None
}

/// Opening a pipe without a reader would block, whatever `--timeout` says.
fn open_pipe(file: &Path) -> io::Result<File> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let began = Instant::now();
        loop {
            match pipe::OpenOptions::new().open_sender(file) {
                Err(error) if Errno::from_io_error(&error) != Some(Errno::NXIO) => return Err(error),
                Err(_) if began.elapsed() < READER_TIMEOUT => sleep(READER_INTERVAL).await,
                Err(_) => return Err(io::Error::new(io::ErrorKind::TimedOut, "no program reads this pipe")),
                Ok(sender) => return sender.into_blocking_fd().map(File::from),
            }
        }
    })
}

fn with_path(file: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", file.display()))
}

/// The new file is created with `mode`. `prepare` receives it before it has content.
fn replace(
    file: &Path,
    text: impl AsRef<[u8]>,
    mode: u32,
    prepare: impl FnOnce(&File) -> io::Result<()>,
) -> io::Result<()> {
    let mut part =
        tempfile::Builder::new()
            .suffix(".part")
            .make_in(Path::new(".").join(file).with_file_name(""), |path| {
                // `tempfile_in` would add the random name to the error.
                OpenOptions::new().write(true).create_new(true).mode(mode).open(path)
            })?;
    prepare(part.as_file())?;
    part.as_file_mut().write_all(text.as_ref())?;
    part.as_file().sync_all()?;
    part.persist(file)?;
    Ok(())
}

/// A temporary directory that only this user can open.
pub(crate) fn private_directory() -> io::Result<TempDir> {
    tempfile::Builder::new()
        .prefix("kraft-check-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir()
}

/// A file that is removed on drop, unless another process has replaced it. The heading identifies it as ours.
#[derive(Debug)]
pub struct TemporaryFile {
    path: &'static Path,
    heading: &'static str,
    text: String,
}

impl TemporaryFile {
    /// Fails with `AlreadyExists` if there is a file without this heading, which another program or user wrote.
    pub fn claim(path: &'static Path, heading: &'static str) -> io::Result<Self> {
        let file = Self {
            path,
            heading,
            text: String::new(),
        };
        match fs::symlink_metadata(path) {
            Ok(_) if !file.is_ours() => {
                let message = format!("{} exists and belongs to another program", path.display());
                Err(io::Error::new(io::ErrorKind::AlreadyExists, message))
            }
            _ => Ok(file),
        }
    }

    pub fn write(&mut self, text: &str) -> io::Result<()> {
        self.text = format!("{}{text}", self.heading);
        // kraft-check rejects a config file that other users can change, which depends on the umask.
        let result = replace(self.path, &self.text, PRIVATE, |part| {
            part.set_permissions(Permissions::from_mode(0o644))
        });
        result.map_err(|error| with_path(self.path, &error))
    }

    fn is_ours(&self) -> bool {
        fs::read_to_string(self.path).is_ok_and(|text| text.starts_with(self.heading))
    }
}

impl Drop for TemporaryFile {
    fn drop(&mut self) {
        if fs::read_to_string(self.path).is_ok_and(|text| text == self.text) {
            // The next `claim` accepts a leftover file.
            let _ = fs::remove_file(self.path);
        }
    }
}
