#!/bin/sh
# Installs the finished program from the packages of a release. `sh install.sh --help` describes it.
# It only uses options that BusyBox has, because the image apache/kafka is based on Alpine.
set -eu

# A release adds its address here.
address=

usage() {
    cat <<END
Installs kraft-check with its man pages and completions, after it has compared the checksum.

  sh install.sh [ADDRESS]    ADDRESS is a directory or an HTTPS URL with the packages and SHA256SUMS.

PREFIX is where to install, by default $HOME/.local.
END
}

fail() {
    printf '%s\n' "$@" >&2
    exit 1
}

case ${1:-} in
-h | --help)
    usage
    exit
    ;;
'') ;;
*) address=$1 ;;
esac
[ -n "$address" ] || fail "Where are the packages? Add their directory or URL: sh install.sh ADDRESS"

machine=$(uname -m)
case $(uname -s)-$machine in
Linux-x86_64 | Linux-aarch64) ;;
Linux-arm64) machine=aarch64 ;;
*) fail "There is no package for $(uname -s) on $machine, only for Linux on x86_64 and aarch64." \
    "Other systems aren't tested. To try a build from source, run this in the repository: cargo install --locked --path ." ;;
esac

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
get() { # name
    case $address in
    https://*)
        if command -v curl >/dev/null; then
            curl --fail --silent --show-error --location --proto '=https' --output "$work/$1" "$address/$1"
        else
            wget -q -O "$work/$1" "$address/$1"
        fi
        ;;
    *://*) fail "$address isn't safe. Use https." ;;
    *)
        [ -e "$address/$1" ] ||
            fail "$address/$1 doesn't exist. In a checkout, this command builds the packages first: sh packaging/build.sh"
        cp "$address/$1" "$work"
        ;;
    esac || fail "Can't read $address/$1."
}

get SHA256SUMS
archive=$(sed -n "s/^[0-9a-f]*  \(kraft-check-[^ /]*-$machine\.tar\.gz\)$/\1/p" "$work/SHA256SUMS" | sort -V | tail -n 1)
[ -n "$archive" ] || fail "$address has no package for $machine."
get "$archive"
(cd "$work" && grep "  $archive\$" SHA256SUMS | sha256sum -c >/dev/null 2>&1) ||
    fail "The checksum of $archive is wrong, so nothing was installed." "Download it again. If the checksum is still wrong, report it."

tar -C "$work" -xzf "$work/$archive"
content=$work/${archive%.tar.gz}
prefix=${PREFIX:-$HOME/.local}
copy() { # mode, file, target
    mkdir -p "$prefix/${3%/*}"
    # A running binary can't be overwritten.
    rm -f "$prefix/$3"
    cp "$content/$2" "$prefix/$3"
    chmod "$1" "$prefix/$3"
}
copy 755 kraft-check bin/kraft-check
ln -sf kraft-check "$prefix/bin/check_kraft"
copy 644 completions/kraft-check.bash share/bash-completion/completions/kraft-check
copy 644 completions/kraft-check.fish share/fish/vendor_completions.d/kraft-check.fish
copy 644 completions/_kraft-check share/zsh/site-functions/_kraft-check
for script in roll.sh restart-node.sh check-file.sh; do
    copy 755 "scripts/$script" "share/kraft-check/$script"
done
for page in "$content"/man/*.1; do
    copy 644 "man/${page##*/}" "share/man/man1/${page##*/}"
done

echo "Installed $prefix/bin/kraft-check."
case :$PATH: in
*:"$prefix/bin":*) ;;
*) echo "Add $prefix/bin to your PATH." ;;
esac
