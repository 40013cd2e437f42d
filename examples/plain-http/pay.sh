#!/bin/sh
# Updates an order in two steps while holding its key: pay.sh ORDER
# It needs only BusyBox. It exits with 0 if both steps succeeded, and otherwise with the status of what failed.
set -eu
order=$1

# post SECONDS PATH BODY. Fails unless the status is 2xx. "-Y off" bypasses a proxy.
post() { timeout "$1" wget -Y off -qO- --post-data "$3" "$HOLDFAST_URL$2"; }
# quote TEXT prints a JSON string.
quote() {
    TEXT=$1 awk 'BEGIN {
        for (i = 1; i < 93; i++) if (i < 32 || i == 34 || i == 92) escaped[sprintf("%c", i)] = sprintf("\\u%04x", i)
        for (i = 1; (c = substr(ENVIRON["TEXT"], i, 1)) != ""; i++) json = json (c in escaped ? escaped[c] : c)
        print "\"" json "\""
    }'
}
# field NAME JSON. It first renames the only entry of fencingTokens, whose name can be any text, to "token".
field() { printf '%s\n' "$2" | sed -nE 's/"fencingTokens":\{"([^"\\]|\\.)*"/"token"/; s/.*"'"$1"'":"?([-_[:alnum:]]+).*/\1/p'; }
now_ms() { sed 's/\.\(..\).*/\10/; s/^0*//' /proc/uptime; }

# step COMMAND... renews the lease, and runs the command. The command is killed before the validity ends.
step() (
    asked=$(now_ms)
    renewed=$(post 5 "$lease/renew" '')
    seconds=$(((asked + $(field validForMs "$renewed") - $(now_ms) - 500) / 1000))
    [ "$seconds" -gt 0 ] || { echo "too little of the lease is left" >&2; exit 1; }
    # The command gets its own session, with a watchdog that kills the session even if this script has died.
    # Descriptor 3 passes the standard input on, which a background command would lose.
    # shellcheck disable=SC2016
    { setsid sh -c '(sleep "$1" && sh -c "$2" $$) & shift 2; exec "$@"' step "$seconds" "$kill_session" "$@" <&3 & } 3<&0
    trap 'sh -c "$kill_session" "$!" || true' EXIT
    trap 'exit 130' TERM INT
    wait $!
)
# Kills each process group of the session $0. The session's first group comes last, because the watchdog is in it.
# shellcheck disable=SC2016
kill_session='exec 2>/dev/null
    kill -9 $(cat /proc/[0-9]*/stat | sed -nE "/\) . [0-9]+ $0 /d; s/.*\) . [0-9]+ ([0-9]+) $0 .*/-\1/p") "-$0"'

# This request has no timeout, because taking over from a dead holder can take longer than "wait".
body="{\"keys\":[$(quote "$order")],\"wait\":\"10s\"}"
acquired=$(wget -Y off -qO- --post-data "$body" "$HOLDFAST_URL/v1/locks/orders/acquire")
lease=/v1/leases/$(field leaseId "$acquired")
token=$(field token "$acquired")
trap 'post 5 "$lease/release" "" || true' EXIT # After a failed release, the lease expires.
trap : TERM INT                                # The work finishes during a shutdown.

step ./reserve "$order" "$token"
step ./mark-paid "$order" "$token"
