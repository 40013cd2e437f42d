#!/bin/sh
# Charges and ships an order while holding its key: pay.sh ORDER
# It needs only BusyBox. It exits with 0 if both steps succeeded, and otherwise with the status of what failed.
set -eu
order=$1

# post SECONDS PATH BODY. Fails unless the status is 2xx. "-Y off" bypasses a proxy.
post() { timeout "$1" wget -Y off -qO- --post-data "$3" "$HOLDFAST_URL$2"; }
# quote TEXT prints a JSON string.
quote() { printf '%s\n' "$1" | sed 's/[\\"]/\\&/g; 1s/^/"/; $s/$/"/'; }
# field NAME JSON. It first renames the only entry of fencingTokens, whose name can be any text, to "token".
field() { printf '%s\n' "$2" | sed -nE 's/"fencingTokens":\{"([^"\\]|\\.)*"/"token"/; s/.*"'"$1"'":"?([-_[:alnum:]]+).*/\1/p'; }
now_ms() { sed 's/\.\(..\).*/\10/; s/^0*//' /proc/uptime; }

# step COMMAND... renews the lease, and runs the command. The command is killed before the validity ends.
step() {
    asked=$(now_ms)
    renewed=$(post 5 "$lease/renew" '')
    seconds=$(((asked + $(field validForMs "$renewed") - $(now_ms) - 500) / 1000))
    [ "$seconds" -gt 0 ] || { echo "too little of the lease is left" >&2; exit 1; }
    # The command gets its own session, with a watchdog that kills the session even if this script has died.
    # Descriptor 3 passes the standard input on, which a background command would lose.
    # shellcheck disable=SC2016
    { setsid sh -c '(sleep "$1" && sh -c "$2" $$) & shift 2; exec "$@"' step "$seconds" "$kill_session" "$@" <&3 & } 3<&0
    status=0
    wait $! || status=$?
    end_step
    return "$status"
}
end_step() { [ -z "${!:-}" ] || sh -c "$kill_session" "$!" || true; }
# Kills each process group of the session $0. The session's first group comes last, because the watchdog is in it.
# shellcheck disable=SC2016
kill_session='exec 2>/dev/null
    kill -9 $(cat /proc/[0-9]*/stat | sed -nE "/\) . [0-9]+ $0 /d; s/.*\) . [0-9]+ ([0-9]+) $0 .*/-\1/p") "-$0"'

acquired=$(post 15 /v1/locks/orders/acquire "{\"keys\":[$(quote "$order")],\"wait\":\"10s\"}")
lease=/v1/leases/$(field leaseId "$acquired")
token=$(field token "$acquired")
trap 'end_step; post 5 "$lease/release" "" || true' EXIT # After a failed release, the lease expires.
trap 'wait; exit 143' TERM INT                           # Lets the current step finish.

step ./charge "$order" "$token"
step ./ship "$order" "$token"
