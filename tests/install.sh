#!/bin/sh
# Installs what the tests need and is missing, by name: from Debian's packages, Maven Central, PyPI, crates.io, npm and
# Go's module proxy, and from conda-forge if micromamba is installed.
# `tests/run.sh` starts with this script.
#
#   sh tests/install.sh             for `sh tests/run.sh`: Java, Maven, OpenSSL, Kafka's jars
#   sh tests/install.sh full        for `sh tests/run.sh full`: also linters, jq, Ansible, Nagios, Prometheus, MCP, cargo-deny,
#                                   old Kafka clients, a Kerberos server, systemd, sshd, sudo and Docker Compose
#   sh tests/install.sh networks    the first group, and a firewall for network namespaces
#   sh tests/install.sh puppet      the first group, and Puppet
#   sh tests/install.sh packages    the first group, and what builds, tests and measures the packages
#   sh tests/install.sh release     all of these, Samba and the MCP inspector
set -eu
cd "$(dirname "$0")/.."

tier=${1:-default}
case $tier in
default | full | networks | puppet | packages | release) ;;
*)
    echo "unknown tier '$tier': use no argument, full, networks, puppet, packages or release" >&2
    exit 64
    ;;
esac

if ! command -v cargo >/dev/null; then
    echo "Rust is missing: install it from https://rustup.rs and open a new shell." >&2
    exit 1
fi

wants() { # group
    [ "$tier" = "$1" ] || [ "$tier" = release ]
}

# Asks once, and only on a terminal.
has_consent=false
as_root() { # command
    if [ -t 0 ] && [ "$has_consent" = false ]; then
        printf 'The tests need Debian packages%s. Run apt-get as root? [y/N] ' "${missing:+:$missing}" >&2
        read -r reply || reply=
        case $reply in
        y | Y | yes) has_consent=true ;;
        *)
            echo "No package was installed. cargo test runs the tests that need only Rust." >&2
            exit 1
            ;;
        esac
    fi
    if [ "$(id -u)" = 0 ]; then
        "$@"
    else
        sudo "$@"
    fi
}

missing=
need() { # Debian package, a command that succeeds where it is installed
    package=$1
    shift
    "$@" >/dev/null 2>&1 || missing="$missing $package"
}
# Kafka 3, the last one that can migrate, doesn't support Java 25. The compiler as well, for plug-ins and clients.
find_java_17() {
    for home in /usr/lib/jvm/*; do
        if [ -x "$home/bin/javac" ] && grep -qs '^JAVA_VERSION="17[."]' "$home/release"; then
            echo "$home"
            return
        fi
    done
    return 1
}
need openjdk-17-jdk-headless find_java_17
need maven command -v mvn
need openssl command -v openssl
need util-linux command -v setpriv
need bsdutils command -v script
need build-essential command -v cc
need g++ command -v c++
if wants full; then
    need git command -v git
    need shellcheck command -v shellcheck
    need jq command -v jq
    need openssh-client command -v ssh-keygen
    need busybox command -v busybox
    # They write key stores.
    need libnss3-tools command -v pk12util
    need libbcprov-java test -e /usr/share/java/bcprov.jar
    # For a client with Sarama, and for actionlint.
    need golang-go command -v go
    need python3-venv python3 -c 'import ensurepip, venv'
    need libmonitoring-plugin-perl perl -e 'use Monitoring::Plugin::Performance'
fi
if wants release; then
    # An Active Directory.
    need samba-ad-dc test -e /usr/sbin/samba
    need samba-ad-provision test -d /usr/share/samba/setup/ad-schema
    need ldb-tools command -v ldbmodify
    need npm command -v npm
fi
if wants full || wants networks || wants packages; then
    need iproute2 command -v ip
    need nftables command -v nft
fi
if wants puppet; then
    need puppet-agent command -v puppet
fi
if wants packages; then
    need kcat command -v kcat
    need python3-venv python3 -c 'import ensurepip, venv'
    need musl-tools command -v musl-gcc
    need gcc-aarch64-linux-gnu command -v aarch64-linux-gnu-gcc
    need libc6-dev-arm64-cross test -e /usr/aarch64-linux-gnu/include/stdio.h
    need qemu-user-static command -v qemu-aarch64-static
    need rpm command -v rpmbuild
    need umoci command -v umoci
    need debootstrap command -v debootstrap
    need cpio command -v cpio
    need dnf command -v dnf
    need podman command -v podman
fi

# The test starts its own Samba server, so the packages must start none, now or at the next boot.
install_without_starting_samba() (
    services='smbd nmbd winbind samba-ad-dc'
    # shellcheck disable=SC2064 # the list doesn't change
    trap "as_root systemctl unmask --quiet $services; disable_services $services" EXIT
    trap 'exit 130' INT TERM
    # shellcheck disable=SC2086 # the services are words
    as_root systemctl mask --quiet $services
    install_missing
)

disable_services() { # names
    for service; do
        # This fails if the installation has failed.
        as_root systemctl disable --quiet "$service" || true
    done
}

install_missing() {
    # shellcheck disable=SC2086 # the packages are words
    as_root env DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends $missing
}

if [ -n "$missing" ]; then
    if ! command -v apt-get >/dev/null; then
        echo "Install your system's equivalents of these Debian packages:$missing" >&2
        exit 1
    fi
    echo "installing:$missing"
    as_root apt-get update -q
    if wants release && [ ! -e /usr/sbin/samba ] && command -v systemctl >/dev/null; then
        install_without_starting_samba
    else
        install_missing
    fi
fi

for component in rustfmt clippy; do
    cargo "$(echo "$component" | sed 's/rust//')" --version >/dev/null 2>&1 || rustup component add "$component"
done

# The same folder as in tests/support/src/programs.rs.
cache=${KRAFT_CHECK_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kraft-check}/consumers
mkdir -p "$cache"
cache=$(cd "$cache" && pwd)
ln -sfn "$(find_java_17)" "$cache/java-17"

# Other versions are downloaded by the tests that need them.
sh tests/jars.sh 3.9.2 4.0.2 4.4.0

if wants packages; then
    rustup target add x86_64-unknown-linux-musl aarch64-unknown-linux-musl
fi
wants full || exit 0

# Their parsers judge settings in tests/consumers/releases.rs.
sh tests/jars.sh 2.8.2 4.1.2 4.2.1 4.3.1

# Compiling cargo-deny takes several minutes, so the build of conda-forge comes first.
download_cargo_deny() (
    command -v micromamba >/dev/null || return 1
    partial=$(mktemp -d)
    trap 'rm -rf "$partial"' EXIT
    micromamba create --quiet --yes --prefix "$partial/env" --override-channels --channel conda-forge 'cargo-deny>=0.19' &&
        install -D "$partial/env/bin/cargo-deny" "${CARGO_HOME:-$HOME/.cargo}/bin/cargo-deny"
)
# Versions before 0.19 can't read all of today's advisories.
has_cargo_deny() {
    cargo deny --version 2>/dev/null | grep -Eqv ' 0\.([0-9]|1[0-8])\.'
}
if ! has_cargo_deny; then
    echo "installing: cargo-deny"
    { download_cargo_deny && has_cargo_deny; } || cargo install cargo-deny --force --locked --version '^0.20'
fi

# The Pythons of RHEL 7 and 8, and the last one that runs ansible-core 2.16.
for version in 2.7 3.6 3.12; do
    if [ ! -x "$cache/python-$version/bin/python" ]; then
        if ! conda=$(command -v micromamba || command -v conda); then
            echo "Python $version is missing. Install micromamba, which downloads it." >&2
            exit 1
        fi
        echo "installing: Python $version"
        "$conda" create --quiet --yes --prefix "$cache/python-$version" --override-channels --channel conda-forge "python=$version"
    fi
done

install_python() { # folder, what it has, pinned versions, Python
    if ! cmp -s "$3" "$cache/$1/requirements.txt"; then
        echo "installing: $2"
        rm -rf "${cache:?}/$1"
        "${4:-python3}" -m venv "$cache/$1"
        "$cache/$1/bin/pip" install --quiet --disable-pip-version-check -r "$3"
        cp "$3" "$cache/$1/requirements.txt"
    fi
}
install_python python "ansible-core, kubernetes-validate" tests/consumers/requirements.txt
install_python ansible-2.16 "an ansible-core for old hosts" tests/consumers/requirements-ansible-2.16.txt \
    "$cache/python-3.12/bin/python"
install_python sanity "what ansible-test needs" tests/consumers/requirements-sanity.txt
install_python mcp "the MCP SDK" tests/consumers/requirements-mcp.txt
install_python mcp-1 "an earlier MCP SDK" tests/consumers/requirements-mcp-1.txt
install_python linters "ruff, mypy" tests/consumers/requirements-linters.txt

if [ ! -x "$cache/actionlint/actionlint" ]; then
    echo "building: actionlint"
    GOBIN=$cache/actionlint go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
fi

# Compose 2 or newer, which needs no engine for the tests. Debian 12 only has Compose 1.
install_compose() (
    target=$cache/compose/docker-compose
    for plugins in "$HOME/.docker" /usr/local/lib/docker /usr/libexec/docker /usr/lib/docker; do
        if [ -x "$plugins/cli-plugins/docker-compose" ]; then
            install -D "$plugins/cli-plugins/docker-compose" "$target"
            return
        fi
    done
    if ! command -v micromamba >/dev/null; then
        echo "Docker Compose is missing. Install its plug-in for Docker, or micromamba, which downloads it." >&2
        exit 1
    fi
    partial=$(mktemp -d)
    trap 'rm -rf "$partial"' EXIT
    micromamba create --quiet --yes --prefix "$partial/env" --override-channels --channel conda-forge 'docker-compose>=2.29'
    install -D "$partial/env/bin/docker-compose" "$target"
)
if [ ! -x "$cache/compose/docker-compose" ]; then
    echo "installing: docker-compose"
    install_compose
fi

# Kafka clients of several ages. Those for Java are downloaded by the test.
clients=tests/real_kafka/upgrade/old_clients
install_python kafka-python "kafka-python 1.4" "$clients/requirements.txt"
if ! cmp -s "$clients/sarama/main.go" "$cache/sarama/main.go"; then
    echo "building: a client with Sarama 1.38"
    mkdir -p "$cache/sarama"
    (cd "$clients/sarama" && go build -o "$cache/sarama/client" .)
    cp "$clients/sarama/main.go" "$cache/sarama"
fi

# Unpacked, not installed: the daemons need nothing but the C library, while their packages would bring a mail server and
# start them at every boot.
unpack() { # folder, Debian packages...
    folder=$1
    shift
    [ ! -d "$cache/$folder" ] || return 0
    echo "unpacking: $*"
    partial=$(mktemp -d)
    (
        cd "$partial"
        # A fresh machine has no package lists yet.
        apt-get download -q "$@" || { as_root apt-get update -q && apt-get download -q "$@"; }
        for package in *.deb; do
            dpkg-deb --extract "$package" unpacked
        done
        mv unpacked "$cache/$folder"
    )
    rm -r "$partial"
}
unpack nagios4 nagios4-core
unpack prometheus prometheus prometheus-node-exporter

# `download` doesn't resolve libraries. `--reinstall` includes a package that is installed.
unpack_with_libraries() { # folder, Debian packages...
    folder=$1
    shift
    [ "$(cat "$cache/$folder/packages" 2>/dev/null)" != "$*" ] || return 0
    echo "unpacking: $*"
    partial=$(mktemp -d)
    mkdir "$partial/partial" "$partial/unpacked"
    as_root apt-get update -q
    as_root apt-get install -qy --no-install-recommends --reinstall --download-only -o Dir::Cache::archives="$partial" "$@"
    # As on an installed system, these directories are links into /usr.
    for name in bin lib sbin; do
        mkdir -p "$partial/unpacked/usr/$name"
        ln -s "usr/$name" "$partial/unpacked/$name"
    done
    for package in "$partial"/*.deb; do
        dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C "$partial/unpacked"
    done
    echo "$*" >"$partial/unpacked/packages"
    rm -rf "${cache:?}/$folder"
    mv "$partial/unpacked" "$cache/$folder"
    as_root rm -r "$partial"
}
unpack_with_libraries krb5 krb5-kdc krb5-admin-server krb5-user
# Only the hosts of the tests get these files, so this machine gets no user, key or server.
unpack_with_libraries hosts openssh-server sudo systemd acl attr procps

if wants release && [ ! -d "$cache/inspector" ]; then
    echo "installing: the MCP inspector"
    npm install --silent --no-audit --no-fund --prefix "$cache/inspector" @modelcontextprotocol/inspector@0.15.0
fi
