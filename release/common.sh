# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The scripts that download Debian packages share these functions. They keep apt's state in the cache, so the packages of
# the build machine do not change.
cache=${OARSMAN_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/oarsman}/release
BUILD_SUITE=bookworm # The tools of a build come from this release of Debian.
# shellcheck disable=SC2034 # The scripts that source this file use it.
LIBRARY_SUITE=trixie # The libraries come from this one.

die() {
    printf '%s: %s\n' "${0##*/}" "$*" >&2
    exit 1
}

digest() { sha256sum | cut -c 1-16; }

private_apt() { # private_apt get|cache ARGUMENT... : uses the lists of the last use_suite
    APT_CONFIG=$apt/apt.conf "apt-$1" -o "Dir::Cache::pkgcache=$apt/pkgcache.bin" "${@:2}"
}

# The names and checksums of the files identify a download, whichever mirror serves them.
download_key() { (cd "$apt" && private_apt get -qq --print-uris "$@") | cut -d ' ' -f 2- | sort | digest; }

# Prints the first match among a package's dependencies. In a pipeline, grep would exit early and kill apt with SIGPIPE.
dependency_of() { # dependency_of PACKAGE PATTERN
    grep -om 1 "$2" <<<"$(private_apt cache depends "$1")" || die "$1 has no dependency that matches $2"
}

mirror_of() { # mirror_of SUITE : prints the address from which the build machine gets it
    # shellcheck disable=SC2016 # apt expands the field.
    grep -m 1 . <<<"$(apt-get indextargets --no-release-info --format '$(REPO_URI)' "Release: $1" 'Component: main')" ||
        die "apt's sources do not list $1: this needs Debian 12 with its security updates"
}

update_lists() ( # update_lists SUITE TYPE...
    local mirror security_mirror
    mkdir -p "$apt/lists/partial"
    exec 8>"$apt/lock"
    flock 8
    [ -z "$(find "$apt" -maxdepth 1 -name updated -mmin -60)" ] || return 0
    mirror=$(mirror_of "$BUILD_SUITE")
    security_mirror=$(mirror_of "$BUILD_SUITE-security")
    printf "Types: ${*:2}\nURIs: %s\nSuites: %s\nComponents: main\nSigned-By: /usr/share/keyrings/debian-archive-keyring.gpg\n\n" \
        "$mirror" "$1" "$security_mirror" "$1-security" >"$apt/debian.sources"
    : >"$apt/status"
    cat >"$apt/apt.conf" <<END
Dir::Etc::SourceList "$apt/debian.sources";
Dir::Etc::SourceParts "-";
Dir::Etc::Preferences "/dev/null";
Dir::Etc::PreferencesParts "/dev/null";
Dir::State "$apt";
Dir::State::status "$apt/status";
Dir::Cache "$apt";
Acquire::Languages "none";
APT::Architectures { "amd64"; "arm64"; };
APT::Sandbox::User "$(id -un)";
END
    private_apt get update -qq --error-on=any >&2
    touch "$apt/updated"
)

use_suite() { # use_suite SUITE deb|deb-src... : selects those package lists, and updates them
    apt=$cache/apt-$(IFS=_ && echo "$*")
    update_lists "$@"
}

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

# Prints SOURCE-PACKAGE=VERSION for what the bills of materials have from Debian, except the compiler's runtime library.
debian_libraries() { # debian_libraries BOM...
    python3 - "$@" <<'END' | sort -u | grep . || die "cannot read the Debian packages from $*"
import json, pathlib, sys
for path in sys.argv[1:]:
    for component in json.loads(pathlib.Path(path).read_text())["components"]:
        if component["purl"].startswith("pkg:deb/") and not component["name"].startswith("gcc-"):
            print("{name}={version}".format_map(component))
END
}

unpack_source() { # unpack_source NAME : creates the directory "tree"
    private_apt get source --download-only --only-source "$1"
    dpkg-source -x ./*.dsc tree
}

# Compiles $1/ into lib/libcurl.a, with only HTTP, GnuTLS, nghttp2 and zlib. A unity build takes a third of the time.
compile_curl() { # compile_curl TREE [CMAKE-OPTION...]
    local without=(BUILD_{SHARED_LIBS,CURL_EXE,EXAMPLES,TESTING,LIBCURL_DOCS,MISC_DOCS} ENABLE_CURL_MANUAL PICKY_COMPILER
        CURL_{BROTLI,ZSTD,USE_LIBPSL,USE_LIBSSH2,USE_OPENSSL} USE_LIBIDN2)
    local with=(CMAKE_{UNITY_BUILD,POSITION_INDEPENDENT_CODE} HTTP_ONLY CURL_{USE_GNUTLS,ZLIB} USE_NGHTTP2
        CURL_DISABLE_{NTLM,NETRC,SRP,DOH,AWS,ALTSVC,HSTS,COOKIES,WEBSOCKETS,INSTALL})
    without=("${without[@]/%/=OFF}")
    with=("${with[@]/%/=ON}")
    cmake -S "$1" -B . -G Ninja "${without[@]/#/-D}" "${with[@]/#/-D}" -DCMAKE_UNITY_BUILD_BATCH_SIZE=50 \
        -DCURL_CA_BUNDLE=/etc/ssl/certs/ca-certificates.crt -DCURL_CA_PATH=/etc/ssl/certs "${@:2}"
    grep -q '^#define USE_NGHTTP2 1' lib/curl_config.h
    ninja libcurl_static
}

# Prints the line of "origins" for the archive: its name, source package, version and copyright file.
copy_origin() { # copy_origin TREE SOURCE-PACKAGE ARCHIVE
    cp "$1/debian/copyright" "$2.copyright"
    echo "$3 $2 $(dpkg-parsechangelog -l "$1/debian/changelog" -S Version) $2.copyright"
}

# shellcheck disable=SC2034 # The scripts that source this file use it.
LIBRARY_CFLAGS="-O2 -fPIE -ffunction-sections -fdata-sections -fstack-protector-strong -fstack-clash-protection -D_FORTIFY_SOURCE=2"
