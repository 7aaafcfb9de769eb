//! A real Nagios daemon in a folder of the test.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::programs::nagios;
use crate::project;

/// The main file of a Nagios site. HERE, USER, GROUP and MINUTE are placeholders.
const SITE: &str = "\
cfg_file=HERE/objects.cfg
resource_file=HERE/resource.cfg
log_file=HERE/nagios.log
status_file=HERE/status.dat
object_cache_file=HERE/objects.cache
precached_object_file=HERE/objects.precache
lock_file=HERE/nagios.lock
temp_file=HERE/nagios.tmp
temp_path=HERE
log_archive_path=HERE
check_result_path=HERE
command_file=HERE/nagios.cmd
query_socket=HERE/nagios.qh
nagios_user=USER
nagios_group=GROUP
check_for_updates=0
check_external_commands=0
enable_notifications=1
log_notifications=1
retain_state_information=0
interval_length=MINUTE
illegal_macro_output_chars=`~$&|'\"<>
status_update_interval=1
";
const TEMPLATES: &str = "\
define timeperiod {
    timeperiod_name never
    alias never
}
define timeperiod {
    timeperiod_name always
    alias always
    day 1 - -1 00:00-24:00
}
define command {
    command_name nothing
    command_line /bin/true
}
define contact {
    contact_name nobody
    host_notification_period never
    service_notification_period always
    service_notification_options w,u,c,r
    host_notification_commands nothing
    service_notification_commands nothing
}
define host {
    name generic-host
    contacts nobody
    max_check_attempts 1
    register 0
}
define service {
    name generic-service
    contacts nobody
    register 0
}
";

pub fn recipe() -> String {
    fs::read_to_string(project("docs/recipes/nagios.cfg")).expect("the recipe")
}

/// The host in the comment of the recipe, with the addresses of three brokers and this file for the login.
pub fn example_host(brokers: [String; 3], login: &Path) -> String {
    let recipe = recipe();
    let lines = recipe.lines().filter_map(|line| line.strip_prefix("#   "));
    let lines: Vec<&str> = lines.skip_while(|line| !line.starts_with("define host")).collect();
    let mut host = lines.join("\n") + "\n";
    for (number, address) in (1..).zip(brokers) {
        host = host.replace(&format!("b{number}.orders.example"), &address);
    }
    host.replace("/etc/nagios/orders.properties", &login.display().to_string())
}

/// Runs until it is dropped.
pub struct Nagios {
    daemon: Child,
    folder: PathBuf,
}

impl Nagios {
    /// `binary` becomes the plugin. `minute` is how long an interval of 1 takes.
    pub fn start(folder: &Path, binary: &Path, minute: Duration, objects: &str) -> Self {
        std::os::unix::fs::symlink(binary, folder.join("check_kraft")).expect("a link");
        let here = folder.display().to_string().trim_end_matches('/').to_owned();
        let main = SITE
            .replace("USER", &own("-u"))
            .replace("GROUP", &own("-g"))
            .replace("MINUTE", &minute.as_secs().to_string())
            .replace("HERE", &here);
        for (file, text) in [
            ("nagios.cfg", main),
            ("resource.cfg", format!("$USER1$={here}\n")),
            ("objects.cfg", TEMPLATES.to_owned() + objects),
        ] {
            fs::write(folder.join(file), text).expect("a written file");
        }
        let log = fs::File::create(folder.join("output")).expect("a file");
        let daemon = Command::new("setpriv")
            .args(["--pdeathsig", "TERM"])
            .arg(nagios())
            .arg(folder.join("nagios.cfg"))
            .stdin(Stdio::null())
            .stdout(log.try_clone().expect("a second handle"))
            .stderr(log)
            .spawn()
            .expect("setpriv starts");
        Self {
            daemon,
            folder: folder.to_owned(),
        }
    }

    /// The block of each service in `status.dat`. Fails if the daemon has ended.
    pub fn services(&mut self) -> Vec<String> {
        let ended = self.daemon.try_wait().expect("a child can be waited for");
        assert!(ended.is_none(), "nagios4 ended: {}", self.read("output"));
        let file = self.read("status.dat");
        let blocks = file.split("servicestatus {").skip(1);
        blocks
            .map(|rest| rest.split("\n\t}").next().unwrap_or(rest).to_owned())
            .collect()
    }

    /// Each notification so far, as `HOST;SERVICE;STATE` and the first line of the plugin.
    pub fn notifications(&self) -> Vec<(String, String)> {
        let log = self.log();
        let notifications = log.lines().filter_map(|line| {
            let (_, notification) = line.split_once("SERVICE NOTIFICATION: nobody;")?;
            let (page, text) = notification.split_once(";nothing;")?;
            Some((page.to_owned(), text.to_owned()))
        });
        notifications.collect()
    }

    pub fn log(&self) -> String {
        self.read("nagios.log")
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.folder.join(file)).unwrap_or_default()
    }
}

impl Drop for Nagios {
    fn drop(&mut self) {
        // SIGTERM lets the daemon stop its workers. The child hasn't been reaped, so its pid is still valid.
        let _ = Command::new("sh")
            .args(["-c", "kill \"$1\"", "sh", &self.daemon.id().to_string()])
            .output();
        let _ = self.daemon.wait();
    }
}

/// A value in the block of a service.
pub fn value<'a>(block: &'a str, key: &str) -> &'a str {
    let found = block
        .lines()
        .find_map(|line| line.trim_start().strip_prefix(key)?.strip_prefix('='));
    found.unwrap_or_default()
}

fn own(which: &str) -> String {
    let output = Command::new("id").arg(which).output().expect("id starts");
    String::from_utf8(output.stdout).expect("a number").trim().to_owned()
}
