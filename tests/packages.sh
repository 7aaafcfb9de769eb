#!/bin/sh
# Installs kraft-check from source and from each package in dist/ the way its users do, and tries it on a simulated cluster.
#
#   sh packaging/build.sh && sh tests/packages.sh
#   sh packaging/build.sh x86_64 && sh tests/packages.sh x86_64     or aarch64
#   sh tests/packages.sh source                                     needs no packages
# Each subshell has a PATH of its own.
# shellcheck disable=SC2030,SC2031
set -eu
cd "$(dirname "$0")/.."

case ${1:-all} in
all | x86_64 | aarch64 | source) ;;
*)
    echo "unknown argument '$1': use x86_64, aarch64, source or no argument" >&2
    exit 64
    ;;
esac

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The command that docs/installation.md gives for a system.
documented() {
    sed -n "s/^| $1 | \`\(.*\)\` |\$/\1/p" docs/installation.md | sed 's/^sudo //'
}

fail() {
    echo "$*" >&2
    exit 1
}

answers() { # what, command...
    what=$1
    shift
    "$@" rehearse | grep -q '^finalized  *complete  *complete  *complete  *complete' || fail "$what: no table"
    echo "$what: ok"
}

is_plugin() { # what, check_kraft...
    what=$1
    shift
    "$@" -V | grep -q '^check_kraft ' || fail "$what: no check_kraft"
}

# What every package contains in addition.
has_extras() { # what, folder with man pages and completions, check_kraft...
    what=$1
    share=$2
    shift 2
    is_plugin "$what" "$@"
    [ -s "$share/man/man1/kraft-check-status.1.gz" ] || fail "$what: no man pages"
    # The folder for zsh differs.
    for file in "$share"/bash-completion/completions/kraft-check "$share"/fish/*/kraft-check.fish "$share"/zsh/*/_kraft-check \
        "$share"/doc/kraft-check/ingredients.cdx.json "$share"/doc/kraft-check/docs/recipes/roll.yml \
        "$share"/kraft-check/roll.sh "$share"/kraft-check/restart-node.sh "$share"/kraft-check/check-file.sh \
        "$share"/doc/kraft-check/scripts/sidecar.sh \
        "$share"/doc/kraft-check/packaging/ansible/plugins/modules/kraft_check.py; do
        [ -s "$file" ] || fail "$what: no $file"
    done
}

from_source() {
    export CARGO_INSTALL_ROOT="$work/cargo"
    sh quickstart.sh >"$work/log"
    grep -q '^brokers 1-3  *ApiVersions.zkMigrationReady  *true  *true' "$work/log" || fail "quickstart.sh: no table"
    answers "source" "$work/cargo/bin/kraft-check"
}

install_script() {
    command=$(grep '^sh packaging/install.sh' docs/installation.md)
    (export PREFIX="$work/script" && eval "$command") >/dev/null
    is_plugin "install.sh" "$work/script/bin/check_kraft"
    [ -s "$work/script/share/man/man1/kraft-check-status.1" ] || fail "install.sh: no man pages"
    answers "install.sh" "$work/script/bin/kraft-check"

    mkdir "$work/changed" "$work/system"
    cp dist/SHA256SUMS dist/*-x86_64.tar.gz "$work/changed"
    echo >>"$(echo "$work"/changed/*.tar.gz)"
    refuses "checksum" "$work/changed"
    printf '#!/bin/sh\necho Plan9\n' >"$work/system/uname"
    chmod +x "$work/system/uname"
    (PATH=$work/system:$PATH && refuses "no package for Plan9" dist)
}

refuses() { # words of the reason, address
    ! PREFIX=$work/refused sh packaging/install.sh "$2" 2>"$work/log" || fail "install.sh ignores: $1"
    grep -q "$1" "$work/log" || fail "install.sh: $(cat "$work/log")"
    [ ! -e "$work/refused" ] || fail "install.sh installed something"
}

debian() {
    # A new Debian without anything else.
    root=$work/debian
    debootstrap --variant=minbase bookworm "$root" >"$work/log" || { cat "$work/log" && exit 1; }
    cp -r dist "$root/dist"
    chroot "$root" sh -c "cd / && $(documented 'Debian, Ubuntu')" >"$work/log" 2>&1 || { cat "$work/log" && exit 1; }
    has_extras ".deb" "$root/usr/share" chroot "$root" check_kraft
    is_plugin ".deb" chroot "$root" /usr/lib/nagios/plugins/check_kraft
    answers ".deb" chroot "$root" kraft-check
}

red_hat() {
    command=$(documented 'RHEL, Amazon Linux')
    # On RHEL, yum is a link to dnf.
    eval "dnf --assumeyes --disablerepo='*' --installroot='$work/rpm' ${command#yum }" >"$work/log" 2>&1 || {
        cat "$work/log"
        exit 1
    }
    has_extras ".rpm" "$work/rpm/usr/share" chroot "$work/rpm" check_kraft
    is_plugin ".rpm" chroot "$work/rpm" /usr/lib64/nagios/plugins/check_kraft
    answers ".rpm" chroot "$work/rpm" kraft-check
}

wheel() {
    python3 -m venv "$work/venv"
    (PATH=$work/venv/bin:$PATH && eval "$(documented 'Python, Ansible')") >/dev/null
    has_extras "wheel" "$work/venv/share" "$work/venv/bin/check_kraft"
    answers "wheel" "$work/venv/bin/kraft-check"
    # pip 9 knows no other tag.
    ls dist/*manylinux1_x86_64*.whl >/dev/null
}

image() {
    command=$(documented 'containers')
    in_podman() {
        podman --root "$work/podman" --runroot "$work/podman-run" --storage-driver vfs "$@"
    }
    eval "in_podman ${command#podman }" >/dev/null 2>&1
    # A container needs more permissions than tests usually have.
    root=$(in_podman image mount kraft-check)
    has_extras "image" "$root/usr/share" chroot "$root" /usr/bin/check_kraft
    answers "image" chroot "$root" /usr/bin/kraft-check
    in_podman image unmount --all >/dev/null
    in_podman rmi --all --force >/dev/null
}

archive() {
    mkdir "$work/archives"
    ln -s "$(pwd)/dist" "$work/archives/dist"
    command=$(documented others)
    (cd "$work/archives" && eval "$command")
    root=$(echo "$work"/archives/*-x86_64)
    is_plugin "archive" "$root/check_kraft"
    [ -s "$root/man/kraft-check-status.1" ] || fail "archive: no man pages"
    [ -s "$root/completions/kraft-check.bash" ] || fail "archive: no completions"
    answers "archive" "$root/kraft-check"
}

aarch64() {
    mkdir -p "$work/archives"
    tar -C "$work/archives" -xzf dist/kraft-check-*-aarch64.tar.gz
    # All packages of an architecture contain the same program.
    binary=$(echo "$work"/archives/*-aarch64/kraft-check)
    answers "archive, aarch64" qemu-aarch64-static "$binary"
    mkdir "$work/aarch64"
    dpkg-deb --extract dist/*_arm64.deb "$work/aarch64/deb"
    cmp "$binary" "$work/aarch64/deb/usr/bin/kraft-check"
    mkdir "$work/aarch64/rpm"
    rpm2cpio dist/*.aarch64.rpm | (cd "$work/aarch64/rpm" && cpio --quiet --extract --make-directories)
    cmp "$binary" "$work/aarch64/rpm/usr/bin/kraft-check"
    python3 -m zipfile --extract dist/*_aarch64.whl "$work/aarch64/wheel"
    cmp "$binary" "$work"/aarch64/wheel/*.data/scripts/kraft-check
    mkdir "$work/aarch64/image"
    tar -C "$work/aarch64/image" -xf dist/*-aarch64.oci.tar
    umoci unpack --rootless --image "$work/aarch64/image:kraft-check" "$work/aarch64/bundle" >/dev/null
    cmp "$binary" "$work/aarch64/bundle/rootfs/usr/bin/kraft-check"
    echo ".deb, .rpm, wheel and image, aarch64: the same program"
}

x86_64() {
    debian
    red_hat
    wheel
    image
    archive
    install_script
}

[ "${1:-all}" = source ] || (cd dist && sha256sum --quiet --check SHA256SUMS)
case ${1:-all} in
x86_64) x86_64 ;;
aarch64) aarch64 ;;
source) from_source ;;
all)
    x86_64
    aarch64
    from_source
    ;;
esac
