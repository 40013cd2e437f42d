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
