# shellcheck shell=bash
# Sourced by the scripts beside it. A machine is a set of Linux namespaces with its own network, processes, mounts, containerd and
# kubelet. Machine N has the address 10.251.0.N. A cluster has the number of its first machine, which runs the control plane.
. "$(dirname "${BASH_SOURCE[0]}")/../../.ci/lib.sh"
export CLUSTER=${CLUSTER:-1}
export SCRIPTS=$ROOT/e2e/cluster
export MAX_MACHINES=20
# The network namespace of the bridge between all machines. There, this computer's firewall does not see their packets.
export SWITCH=holdfast-switch

is_machine() { [[ $1 =~ ^[1-9][0-9]?$ ]] && (($1 <= MAX_MACHINES)); }

[[ $(uname -s) == Linux ]] || fail "a cluster needs Linux; with Docker, the tests start one themselves"
((EUID == 0)) || fail "a cluster needs root; with Docker, the tests start one themselves"
is_machine "$CLUSTER" || fail "CLUSTER is \"$CLUSTER\"; set it to the number of the cluster's first machine, from 1 to $MAX_MACHINES"

# The family of the nodes, pods and Services. This computer always reaches the machines over IPv4.
export CLUSTER_IP_FAMILY=${CLUSTER_IP_FAMILY:-IPv4}
case $CLUSTER_IP_FAMILY in
    IPv4) export NODE_PREFIX=10.251.0. SERVICE_PREFIX=10.96.0. SERVICES=10.96.0.0/16 PODS=10.244.0.0/16 ANYWHERE=0.0.0.0/0 ;;
    IPv6) export NODE_PREFIX=fd00:251:: SERVICE_PREFIX=fd00:96:: SERVICES=fd00:96::/112 PODS=fd00:244::/32 ANYWHERE=::/0 ;;
    *) fail "CLUSTER_IP_FAMILY is \"$CLUSTER_IP_FAMILY\"; set it to IPv4 or IPv6" ;;
esac

# Another version of Kubernetes than the one on the PATH, and the folder of its programs.
export CLUSTER_VERSION=${CLUSTER_VERSION:-}
[[ $CLUSTER_VERSION =~ ^(1\.[0-9]+)?$ ]] || fail "CLUSTER_VERSION is \"$CLUSTER_VERSION\"; set it to a version such as 1.30"
export OTHER_KUBERNETES=${CLUSTER_VERSION:+$CACHE/packages/kubernetes-$CLUSTER_VERSION}

# The server in the image of the Redis nodes.
export CLUSTER_REDIS=${CLUSTER_REDIS:-redis}
[[ $CLUSTER_REDIS =~ ^(redis|valkey)$ ]] || fail "CLUSTER_REDIS is \"$CLUSTER_REDIS\"; set it to redis or valkey"

# Installs a minimal Debian into a folder: install_debian RELEASE PACKAGE,... FOLDER
install_debian() {
    local mirror=${DEBIAN_MIRROR:-$(sed -n '/^URIs: /{s///p;q}' /etc/apt/sources.list.d/debian.sources 2>/dev/null || true)}
    # With its own mounts, an interrupted run leaves none behind.
    unshare --mount debootstrap --variant=minbase --include="$2" "$1" "$3" ${mirror:+"$mirror"} >debootstrap.log 2>&1 \
        || fail "Debian's packages could not be installed; see $PWD/debootstrap.log"
    rm -rf "$3"/var/{cache/apt,lib/apt/lists} "$3"/usr/share/{doc,i18n,locale,man}
}

# Moves the folder system into layer.tar.gz, and prints the digest of that layer.
make_layer() {
    tar --numeric-owner -C system -cf layer.tar .
    sha256sum <layer.tar | cut -d' ' -f1
    gzip --fast layer.tar
}

# Writes the configuration of an image, and prints its entry of a manifest: image NAME LAYER ENTRYPOINT, a JSON list
image() {
    printf '{"architecture":"%s","os":"linux","config":{"Env":["PATH=%s"],"Entrypoint":%s},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
        "$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')" \
        /opt/java/bin:/usr/lib/postgresql/15/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$3" "$2" >"$1.json"
    printf '{"Config":"%s.json","RepoTags":["holdfast-e2e/%s:local"],"Layers":["layer.tar.gz"]}' "$1" "$1"
}

# Writes images in the format of "docker save": pack FILE ENTRY...
pack() {
    local IFS=,
    printf '[%s]' "${*:2}" >manifest.json
    tar -cf "$1" -- *.json layer.tar.gz
    rm -- *.json
}

# Prints the subnet of a machine's pods.
pods_of() {
    if [[ $CLUSTER_IP_FAMILY == IPv4 ]]; then printf '10.244.%s.0/24' "$1"; else printf 'fd00:244:%s::/64' "$1"; fi
}

# Prints the folder with the files of a machine.
disk() { printf '%s/machine%s' "$CACHE" "$1"; }

# Prints the name of a machine's network namespace, of its port at the switch, and of its cgroup.
name() { printf 'holdfast-m%s' "$1"; }

runs() { [[ -n $(ip netns pids "$(name "$1")" 2>/dev/null) ]]; }

# Prints the numbers of the cluster's machines, lost ones too.
machines() {
    local machine
    for ((machine = 1; machine <= MAX_MACHINES; machine++)); do
        [[ $(cat "$(disk "$machine")/cluster" 2>/dev/null) != "$CLUSTER" ]] || printf '%s\n' "$machine"
    done
}

KUBECONFIG=$(disk "$CLUSTER")/pki/admin.kubeconfig
export KUBECONFIG
