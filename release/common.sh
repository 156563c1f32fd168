# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The scripts that download Debian packages share these functions. They keep apt's state in the cache, so the packages of
# the build machine do not change.
cache=${OARSMAN_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/oarsman}/release
SUITE=bookworm
NEXT_SUITE=trixie

die() {
    printf '%s: %s\n' "${0##*/}" "$*" >&2
    exit 1
}

digest() { sha256sum | cut -c 1-16; }

private_apt() { # private_apt get|cache ARGUMENT...
    APT_CONFIG=$cache/apt/apt.conf "apt-$1" -o "Dir::Cache::pkgcache=$cache/apt/pkgcache.bin" "${@:2}"
}

# The names and checksums of the files identify a download, whichever mirror serves them.
download_key() { (cd "$cache/apt" && private_apt get -qq --print-uris "$@") | cut -d ' ' -f 2- | sort | digest; }

# Prints the first match among a package's dependencies. In a pipeline, grep would exit early and kill apt with SIGPIPE.
dependency_of() { # dependency_of PACKAGE PATTERN
    grep -om 1 "$2" <<<"$(private_apt cache depends "$1")" || die "$1 has no dependency that matches $2"
}

# Updates the package lists from the mirror of the build machine.
update_lists() (
    local sources=/etc/apt/sources.list.d/debian.sources
    grep -qs "^Suites: $SUITE " "$sources" || die "$sources does not list $SUITE: a release is built on Debian 12"
    mkdir -p "$cache/apt/lists/partial"
    exec 8>"$cache/apt/lock"
    flock 8
    [ -z "$(find "$cache/apt" -maxdepth 1 -name updated -mmin -60)" ] || return 0
    sed -e 's/^Types:.*/Types: deb deb-src/' -e "s/^Suites: $SUITE /&$NEXT_SUITE /" "$sources" >"$cache/apt/debian.sources"
    printf 'Package: *\nPin: release n=%s\nPin-Priority: 1\n' "$NEXT_SUITE" >"$cache/apt/preferences"
    : >"$cache/apt/status"
    cat >"$cache/apt/apt.conf" <<END
Dir::Etc::SourceList "$cache/apt/debian.sources";
Dir::Etc::SourceParts "-";
Dir::Etc::Preferences "$cache/apt/preferences";
Dir::State "$cache/apt";
Dir::State::status "$cache/apt/status";
Dir::Cache "$cache/apt";
APT::Architectures { "amd64"; "arm64"; };
APT::Sandbox::User "$(id -un)";
END
    private_apt get update -qq --error-on=any >&2
    touch "$cache/apt/updated"
)

# Runs COMMAND in an empty directory that then becomes DIRECTORY, unless that exists. A failure leaves no DIRECTORY.
create_once() { # create_once DIRECTORY COMMAND...
    mkdir -p "${1%/*}"
    (
        flock 9
        [ ! -d "$1" ] || exit 0
        echo "creating $1" >&2
        rm -rf "$1.new"
        mkdir "$1.new"
        cd "$1.new" || exit
        log=$1.log
        trap 'tail -n 30 "$log" >&2; echo "the full log is $log" >&2' EXIT
        ("${@:2}") >"$log" 2>&1
        trap - EXIT
        mv "$1.new" "$1"
    ) 9>"$1.lock"
}

unpack_debs() { # unpack_debs PACKAGE...
    local file
    private_apt get download "$@"
    for file in *.deb; do
        dpkg-deb -x "$file" .
        rm "$file"
    done
}
