# Where the tests may install packages and run the lab. Each function prints what is needed, or nothing. Sourced, not run.
# shellcheck shell=bash

why_no_install() (
    # shellcheck source=/dev/null
    . /etc/os-release 2>/dev/null || true
    if [ "${ID:-} ${VERSION_ID:-} $(uname -m)" != "debian 12 x86_64" ] && [ "${PINNACE_LAB_UNTESTED:-}" != 1 ]; then
        echo "needs Debian 12 on x86_64, and this is ${PRETTY_NAME:-$(uname -s)} on $(uname -m) (as root, PINNACE_LAB_UNTESTED=1 tries it anyway)"
    elif [ "$(id -u)" != 0 ]; then
        echo "needs root"
    elif ! command -v apt-get >/dev/null; then
        echo "needs apt"
    fi
)

why_no_lab() {
    why_no_install | grep . || unshare --net --mount true 2>/dev/null || echo "needs to create namespaces; start a container with --privileged"
}
