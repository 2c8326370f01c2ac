# Which Docker Engine the lab runs, and where its programs come from. Sourced by `up`, after lib.sh.
# shellcheck shell=bash

# The Debian release whose docker.io is each engine. Any other version can only be that of the newest release, which is still
# Debian's testing, and may get a newer engine at any time. Its name stays valid once it is released.
declare -A ENGINE_SUITES=([20.10]=bookworm [26.1]=trixie)
NEWEST_SUITE=forky

version_of() { "$@" --version 2>/dev/null | sed -n 's/^Docker version v\{0,1\}\([0-9][0-9.]*[0-9]\).*/\1/p'; }

# choose_engine newest|VERSION|FOLDER: sets engine_version, and either engine_root (an unpacked release) or engine_folder.
# shellcheck disable=SC2034  # `up` reads them
choose_engine() {
    local suite=${ENGINE_SUITES[$1]:-$NEWEST_SUITE}
    engine_root='' engine_folder=''
    if [ "$1" != newest ] && [[ ! $1 =~ ^[0-9]+\.[0-9]+$ ]]; then
        engine_folder=$(cd "$1" 2>/dev/null && pwd -P) || { say "the engine '$1' is not 'newest', a version of two numbers such as 26.1, or a folder"; return 1; }
        engine_version=$(version_of "$engine_folder/dockerd")
        [ -n "$engine_version" ] || { say "$engine_folder has no dockerd that runs here and prints its version"; return 1; }
    elif [[ $(version_of dockerd) == "$1".* ]]; then
        engine_version=$(version_of dockerd)
    else
        engine_root="${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/pinnace-lab/engine-$suite"
        get_engine "$suite" "$engine_root" || return
        engine_version=$(cat "$engine_root/version")
        [ "$1" = newest ] || [[ $engine_version == "$1".* ]] ||
            { say "Debian $suite has engine $engine_version, not $1; choose newest, ${!ENGINE_SUITES[*]}, or a folder with a dockerd"; return 1; }
    fi
}

# debian_mirror: the one that this machine's apt uses, else Debian's own.
debian_mirror() {
    # shellcheck disable=SC2016  # expanded by apt
    apt-get indextargets --format '$(LABEL) $(REPO_URI)' 'Created-By: Packages' 2>/dev/null |
        awk '$1 == "Debian" || $NF ~ "/debian/?$" { print $NF; found = 1; exit } END { if (!found) print "http://deb.debian.org/debian" }'
}
# get_engine SUITE ROOT: unpacks the engine of a Debian release outside of the checkout, once for all labs. Nothing is
# installed: its programs only need their libraries. What is there is whole, because the last step gives it its name. The
# lock is inherited on purpose: a download that outlives its `up` still writes to the folder.
get_engine() {
    local suite=$1 root=$2 part="$2.part" deb began=$SECONDS
    mkdir -p "${root%/*}"
    exec 8>"$root.lock"
    flock -n 8 || { say "waiting for another lab that gets the engine of Debian $suite"; flock 8; }
    [ ! -d "$root" ] || { exec 8>&-; return 0; }
    say "unpacking the engine of Debian $suite in $root"
    rm -rf "$part"
    mkdir -p "$part/new/usr/"{bin,sbin,lib,lib64} && chmod 700 "$part" && chmod 755 "$part/new" || return
    for deb in bin sbin lib lib64; do ln -s "usr/$deb" "$part/new/$deb"; done
    eval "$(apt-config shell http_proxy Acquire::http::Proxy)"
    [ -z "${http_proxy:-}" ] || export http_proxy
    # The script of sid fits every release since, also those that this debootstrap does not know yet.
    debootstrap --download-only --variant=minbase --include=docker.io,containerd,runc,iptables,kmod \
        "$suite" "$part/debs" "$(debian_mirror)" sid >"$root.log" 2>&1 ||
        { tail -n 5 "$root.log" >&2; say "cannot get the engine of Debian $suite (see $root.log); PINNACE_ENGINE=20.10 takes that of Debian 12"; return 1; }
    dpkg-deb --field "$part/debs/var/cache/apt/archives/"docker.io_*.deb Version | grep -oE '[0-9]+(\.[0-9]+)+' | head -n 1 >"$part/new/version" || return
    for deb in "$part/debs/var/cache/apt/archives/"*.deb; do
        dpkg-deb --fsys-tarfile "$deb" | tar -x -C "$part/new" --keep-directory-symlink --exclude './usr/share/*' || return
    done
    # What update-alternatives would do, as on this machine.
    for deb in iptables ip6tables iptables-save iptables-restore ip6tables-save ip6tables-restore; do
        ln -sf "$(basename "$(readlink -f "$(command -v "$deb")")")" "$part/new/usr/sbin/$deb"
    done
    mv "$part/new" "$root" && rm -rf "$part"
    exec 8>&-
    say "got engine $(cat "$root/version") in $((SECONDS - began)) s"
}
