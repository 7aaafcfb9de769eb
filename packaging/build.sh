#!/bin/sh
# Builds all packages into dist/. `sh packaging/build.sh --help` describes it.
set -eu
cd "$(dirname "$0")/.."

usage() {
    cat <<END
Builds a .deb, an .rpm, a Python wheel, a container image and an archive into dist/.

  sh packaging/build.sh            for x86_64 and aarch64
  sh packaging/build.sh x86_64     for one of them

On Debian and Ubuntu, it needs rustup and these packages:

  always         rpm umoci python3-venv
  for x86_64     musl-tools
  for aarch64    gcc-aarch64-linux-gnu libc6-dev-arm64-cross
END
}

case ${1:-} in
'') architectures='x86_64 aarch64' ;;
x86_64 | aarch64) architectures=$1 ;;
-h | --help)
    usage
    exit
    ;;
*)
    echo "unknown architecture '$1': use x86_64 or aarch64" >&2
    exit 64
    ;;
esac

missing=
need() { # Debian package, a command that succeeds where it is installed
    package=$1
    shift
    "$@" >/dev/null 2>&1 || missing="$missing $package"
}
need rpm command -v rpmbuild
need umoci command -v umoci
need python3-venv python3 -c 'import ensurepip, venv'
for architecture in $architectures; do
    case $architecture in
    x86_64) need musl-tools command -v musl-gcc ;;
    aarch64)
        need gcc-aarch64-linux-gnu command -v aarch64-linux-gnu-gcc
        need libc6-dev-arm64-cross test -e /usr/aarch64-linux-gnu/include/stdio.h
        ;;
    esac
done
if [ -n "$missing" ]; then
    echo "Some tools are missing. Install them with: sudo apt install$missing" >&2
    exit 1
fi
for architecture in $architectures; do
    rustup --quiet target add "$architecture-unknown-linux-musl"
done

version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)
description=$(sed -n 's/^description = "\(.*\)"/\1/p' Cargo.toml)
# Debian and RPM limit it to 80 characters, without a full stop.
summary='Checks for restarts, upgrades and the KRaft migration of Apache Kafka'
target=${CARGO_TARGET_DIR:-$(pwd)/target}
dist=$(pwd)/dist
# The same commit results in the same packages: tests/reproducible.sh compares them.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null || date +%s)
export SOURCE_DATE_EPOCH
umask 022
export CC_aarch64_unknown_linux_musl=aarch64-linux-gnu-gcc

# The program contains no date, but a new one would make Cargo compile it again after every commit.
cargo_without_date() { # arguments
    env -u SOURCE_DATE_EPOCH CARGO_TARGET_DIR="$target" cargo "$@"
}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$dist"
python3 -m venv "$work/python"
"$work/python/bin/pip" install --quiet --disable-pip-version-check wheel==0.45.1

echo "man pages, completions and documents" >&2
cargo_without_date run --quiet --locked --package kraft-check-manual -- "$work"
sh packaging/documents.sh "$work/documents"

# Times and modes depend neither on the build nor on the checkout.
normalize() { # folder
    chmod -R u=rwX,go=rX "$1"
    find "$1" -exec touch --no-dereference --date="@$SOURCE_DATE_EPOCH" {} +
}

# What .deb, .rpm and the image install. The directories of monitoring plugins and zsh differ.
tree() { # binary, root, plugins, zsh
    sh packaging/programs.sh "$1" "$2" "$3"
    install -D -m 644 "$work/completions/kraft-check.bash" "$2/usr/share/bash-completion/completions/kraft-check"
    install -D -m 644 "$work/completions/kraft-check.fish" "$2/usr/share/fish/vendor_completions.d/kraft-check.fish"
    install -D -m 644 "$work/completions/_kraft-check" "$2/$4/_kraft-check"
    install -D -m 644 -t "$2/usr/share/man/man1" "$work"/man/*.1
    gzip -9n "$2"/usr/share/man/man1/*.1
    documents=$2/usr/share/doc/kraft-check
    install -D -m 644 LICENSE "$documents/copyright"
    cp -r "$work/documents/." "$documents"
    # Where Ansible finds it.
    collections=usr/share/ansible/collections/ansible_collections/kraft_check
    install -d "$2/$collections"
    mv "$documents/packaging/ansible" "$2/$collections/migration"
    ln -s "../../../../../$collections/migration" "$documents/packaging/ansible"
    normalize "$2"
}

build() { # Rust's name of the architecture, that of Debian and Docker
    echo "$1" >&2
    triple=$1-unknown-linux-musl
    cargo fetch --quiet --locked --target "$triple"
    # The program contains the paths of all crates, which would differ between machines.
    flags=
    for sources in "${CARGO_HOME:-$HOME/.cargo}"/registry/src/*; do
        flags="$flags '--remap-path-prefix=$sources=crates',"
    done
    cargo_without_date build --quiet --locked --profile dist --target "$triple" --config "target.$triple.rustflags=[$flags]"
    binary=$target/$triple/dist/kraft-check
    python3 packaging/ingredients.py "$triple" >"$work/documents/ingredients.cdx.json"

    name=kraft-check-$version-$1
    install -D "$binary" "$work/$name/kraft-check"
    ln -s kraft-check "$work/$name/check_kraft"
    cp -r LICENSE "$work/documents/." "$work/man" "$work/completions" "$work/$name"
    normalize "$work/$name"
    tar -C "$work" --owner=0 --group=0 --sort=name -czf "$dist/$name.tar.gz" "$name"

    root=$work/deb-$1
    tree "$binary" "$root" usr/lib/nagios/plugins usr/share/zsh/vendor-completions
    mkdir "$root/DEBIAN"
    sed "s/VERSION/$version/; s/ARCHITECTURE/$2/; s/SUMMARY/$summary/; s/DESCRIPTION/$description/" packaging/control \
        >"$root/DEBIAN/control"
    dpkg-deb --root-owner-group -Zxz --build "$root" "$dist/kraft-check_${version}_$2.deb" >/dev/null

    root=$work/rpm-$1
    tree "$binary" "$root" usr/lib64/nagios/plugins usr/share/zsh/site-functions
    rpmbuild --quiet -bb --target "$1" --define "_topdir $work/rpmbuild" --define "_rpmdir $dist" \
        --define "_rpmfilename %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm" --define "version $version" \
        --define "summary $summary" --define "long $description" --define "root $root" packaging/kraft-check.spec

    wheel=$work/wheel-$1
    data=$wheel/kraft_check-$version.data
    install -D "$binary" "$data/scripts/kraft-check"
    install packaging/check_kraft.py "$data/scripts/check_kraft"
    # Installed to share/ of the Python environment, where man and bash find them if its bin/ is on the PATH.
    install -d "$data/data"
    cp -rL "$work/deb-$1/usr/share" "$data/data"
    # Ansible finds collections among the packages of its Python environment.
    mv "$data/data/share/ansible/collections/ansible_collections" "$wheel"
    rm -r "$data/data/share/ansible"
    info=$wheel/kraft_check-$version.dist-info
    mkdir "$info"
    printf 'Metadata-Version: 2.1\nName: kraft-check\nVersion: %s\nSummary: %s\nLicense: Apache-2.0\n' \
        "$version" "$description" >"$info/METADATA"
    # A static binary runs with every C library. pip before 19.3 only knows manylinux1, which has no aarch64.
    platforms="manylinux2014_$1 musllinux_1_1_$1"
    if [ "$1" = x86_64 ]; then
        platforms="manylinux1_$1 $platforms"
    fi
    {
        printf 'Wheel-Version: 1.0\nGenerator: kraft-check\nRoot-Is-Purelib: false\n'
        for platform in $platforms; do
            echo "Tag: py3-none-$platform"
        done
    } >"$info/WHEEL"
    normalize "$wheel"
    "$work/python/bin/wheel" pack --dest-dir "$dist" "$wheel" >/dev/null

    image=$work/image-$1
    # For SSL without a truststore.
    install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$work/certificates/ca-certificates.crt"
    normalize "$work/certificates"
    time=$(date --utc --date="@$SOURCE_DATE_EPOCH" +%Y-%m-%dT%H:%M:%SZ)
    umoci init --layout "$image"
    # The tag becomes the name in Podman.
    umoci new --image "$image:kraft-check"
    umoci insert --rootless --history.created "$time" --image "$image:kraft-check" "$work/deb-$1/usr" /usr
    umoci insert --rootless --history.created "$time" --image "$image:kraft-check" "$work/certificates" /etc/ssl/certs
    umoci config --image "$image:kraft-check" --architecture "$2" --os linux --config.user 65534:65534 \
        --config.entrypoint /usr/bin/kraft-check --created "$time" --history.created "$time"
    # Removes earlier versions of the manifest.
    umoci gc --layout "$image"
    normalize "$image"
    tar -C "$image" --owner=0 --group=0 --sort=name -cf "$dist/$name.oci.tar" .
}

for architecture in $architectures; do
    case $architecture in
    x86_64) build x86_64 amd64 ;;
    aarch64) build aarch64 arm64 ;;
    esac
done
cd "$dist"
rm -f SHA256SUMS
sha256sum -- * >"$work/SHA256SUMS"
mv "$work/SHA256SUMS" .
ls -l >&2
