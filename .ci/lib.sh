# shellcheck shell=bash
# Sourced by the scripts of CI and of the end-to-end tests: where they keep files, and how they find and install programs.
ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
if ((EUID == 0)); then
    CACHE=${HOLDFAST_TEST_CACHE:-/var/cache/holdfast-tests} # Not in root's home, because PostgreSQL runs as another user.
else
    CACHE=${HOLDFAST_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/holdfast-tests}
fi
[[ $PATH == "$CACHE/bin:"* ]] || PATH=$CACHE/bin:$PATH:/usr/sbin:/sbin
export ROOT CACHE PATH

fail() {
    printf '%s: %s\n' "${0##*/}" "$*" >&2
    exit 1
}

# Succeeds if all these programs are installed.
has() {
    local program
    for program in "$@"; do
        command -v "$program" >/dev/null || return
    done
}

# Repeats a command until it succeeds, and fails after a minute: eventually COMMAND...
eventually() {
    local deadline=$((SECONDS + 60))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < deadline)) || return
        sleep 0.2
    done
}

# Prints the folder of a JDK 25.
jdk25() {
    local jdk
    for jdk in "${HOLDFAST_JAVA_HOME:-}" "${JAVA_HOME:-}" /usr/lib/jvm/* ~/.sdkman/candidates/java/* /opt/*jdk* \
        "$(/usr/libexec/java_home -v 25 2>/dev/null)"; do
        if [[ -x $jdk/bin/javac ]] && grep -qs '^JAVA_VERSION="25' "$jdk/release"; then
            printf '%s\n' "$jdk"
            return
        fi
    done
    fail "JDK 25 is missing; install it, or set HOLDFAST_JAVA_HOME"
}

# Installs a package of conda-forge into a folder: conda_create PACKAGE FOLDER WHAT_IS_MISSING
conda_create() {
    local conda
    conda=$(command -v micromamba || command -v conda) || fail "missing: $3; put that on the PATH, or install micromamba"
    rm -rf "$2" # An interrupted run may have left half of it.
    "$conda" create --yes --quiet --prefix "$2" --override-channels --channel conda-forge "$1" >&2 \
        || fail "missing: $3; ${conda##*/} could not install $1"
}

# Installs a package of conda-forge into the cache, unless its programs are on the PATH: from_conda PACKAGE PROGRAM...
from_conda() {
    local package=$1 prefix=$CACHE/packages/${1%%[=<>]*} program
    shift
    ! has "$@" || return 0
    conda_create "$package" "$prefix" "$*"
    mkdir -p "$CACHE/bin"
    for program in "$@"; do
        ln -sf "$prefix/bin/$program" "$CACHE/bin/"
    done
}

# Installs the packages of Debian or Ubuntu whose program is missing: from_apt PACKAGE[:PROGRAM]...
from_apt() {
    local each packages=()
    for each in "$@"; do
        has "${each#*:}" || packages+=("${each%:*}")
    done
    ((${#packages[@]} > 0)) || return 0
    if ((EUID != 0)) || ! has apt-get; then
        fail "missing: ${packages[*]}; install that with your system's package manager"
    fi
    { apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install --yes -qq --no-install-recommends "${packages[@]}"; } >/dev/null \
        || fail "apt-get could not install ${packages[*]}"
}

# Installs Python packages into the cache, whose programs are then in PYTHON_TOOLS: from_pypi ARGUMENT_OF_PIP...
PYTHON_TOOLS=$CACHE/python/bin
from_pypi() {
    [[ -x $PYTHON_TOOLS/pip ]] || python3 -m venv "$CACHE/python"
    "$PYTHON_TOOLS/pip" install --quiet --disable-pip-version-check "$@"
}

# Installs the programs of Kubernetes, for a cluster and for the tests that need only an API server.
install_kubernetes() {
    from_conda kubernetes=1.34 kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy kubectl
    from_conda etcd etcd
}

# Installs Python with Celery into the folder CELERY, for the stand-ins of Python's public image.
CELERY=$CACHE/packages/celery
install_celery() {
    [[ ! -x $CELERY/bin/celery ]] || return 0
    conda_create python=3.15 "$CELERY" "Python 3.15"
    "$CELERY/bin/python" -m ensurepip >&2
    "$CELERY/bin/python" -m compileall -q "$CELERY/lib/python3.15" >/dev/null || true # Some of its test files are invalid on purpose.
    "$CELERY/bin/python" -m pip install --quiet 'celery[redis]==5.*'
}

# The package has its program outside of bin, and expects the variables of an activated environment.
install_dotnet() {
    local prefix=$CACHE/packages/dotnet
    [[ -x $prefix/lib/dotnet/dotnet ]] || conda_create dotnet "$prefix" dotnet
    mkdir -p "$CACHE/bin"
    printf '#!/bin/sh\nDOTNET_CLI_TELEMETRY_OPTOUT=true DOTNET_NOLOGO=true exec %q "$@"\n' "$prefix/lib/dotnet/dotnet" >"$CACHE/bin/dotnet"
    chmod +x "$CACHE/bin/dotnet"
}

install_staticcheck() {
    has staticcheck || GOBIN=$CACHE/bin go install honnef.co/go/tools/cmd/staticcheck@v0.8.2
}
