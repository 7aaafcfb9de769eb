//! Runs `packaging/install.sh` with nothing but `BusyBox`, as in Kafka's own image.

use std::net::TcpListener;
use std::process::{Command, Output};
use std::{fs, thread};

use support::programs::on_path;
use support::project;

use crate::stores::Folder;

/// Two releases with the files that the script installs.
const PACKAGES: &str = r#"
    mkdir tools packages
    "$(command -v busybox)" --install -s tools
    for version in 0.9.0 0.10.0; do
        name=kraft-check-$version-$(uname -m)
        mkdir -p "$name/completions" "$name/man" "$name/scripts"
        for file in kraft-check completions/kraft-check.bash completions/kraft-check.fish completions/_kraft-check man/a.1 \
            scripts/roll.sh scripts/restart-node.sh scripts/check-file.sh; do
            echo "$version" >"$name/$file"
        done
        tar -czf "packages/$name.tar.gz" "$name"
    done
    cd packages
    sha256sum *.tar.gz >SHA256SUMS
"#;

fn install(folder: &Folder, address: &str, prefix: &str) -> Output {
    let mut sh = Command::new(folder.0.join("tools/sh"));
    sh.arg(project("packaging/install.sh"))
        .arg(address)
        .current_dir(&folder.0)
        .env_clear();
    sh.env("PATH", folder.0.join("tools"))
        .env("PREFIX", prefix)
        .output()
        .expect("sh starts")
}

#[test]
fn script_installs_a_package_with_the_right_checksum() {
    on_path("busybox");
    let folder = Folder::new("busybox");
    folder.sh(PACKAGES);
    let output = install(&folder, "packages", "installed");
    assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    assert_eq!(
        fs::read_to_string(folder.0.join("installed/bin/check_kraft")).expect("the binary"),
        "0.10.0\n"
    );

    folder.sh("for package in packages/*.tar.gz; do echo >>$package; done");
    let output = install(&folder, "packages", "refused");
    assert!(
        String::from_utf8_lossy(&output.stderr).starts_with("The checksum of "),
        "{output:?}"
    );
    assert!(!output.status.success() && !folder.0.join("refused").exists());

    // wget only connects if it accepts its options.
    let server = (13_001..14_000)
        .find_map(|port| TcpListener::bind(("127.0.0.1", port)).ok())
        .expect("a free port");
    let address = format!("https://{}", server.local_addr().expect("an address"));
    let connection = thread::spawn(move || server.accept().map(drop));
    let output = install(&folder, &address, "refused");
    assert!(connection.is_finished() && !output.status.success(), "{output:?}");
}
