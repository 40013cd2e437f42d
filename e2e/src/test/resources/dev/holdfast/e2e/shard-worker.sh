#!/usr/bin/env bash
# Like worker.sh, for a lock of mode Shards: shard-worker.sh LOCK
# Each step of work is a line in a file of the machine: <microseconds since 1970> <lock>#<shard> <fencing token> <pod>.
trap 'exit 0' TERM
trap '' PIPE
exec {silence}<> <(:)
lock=$1 finished=false tokens=() deadlines=()

# A request with finished=true ends the last promises even if no response comes. So it is sent only when a shard is
# leaving, and work goes on while the sidecar restarts.
ask() {
    local asked=${EPOCHREALTIME/./} answer=
    {
        ! $finished || deadlines=()
        printf 'GET /v1/locks/%s?finished=%s HTTP/1.0\r\nHost: localhost\r\n\r\n' "$lock" "$finished" >&3
        read -r -t 6 -N 9999 -u 3 answer
    } 2>/dev/null 3<>/dev/tcp/127.0.0.1/4040
    [[ -n $answer ]] || return
    finished=false deadlines=()
    [[ $answer != *'"leaving":[{'* ]] || finished=true
    while [[ $answer =~ \"shard\":([0-9]+),\"fencingToken\":([0-9]+),\"validForMs\":([0-9]+)(.*) ]]; do
        tokens[BASH_REMATCH[1]]=${BASH_REMATCH[2]}
        deadlines[BASH_REMATCH[1]]=$((asked + BASH_REMATCH[3] * 1000))
        answer=${BASH_REMATCH[4]}
    done
}

while true; do
    ask
    for shard in "${!deadlines[@]}"; do
        now=${EPOCHREALTIME/./}
        ((now >= deadlines[shard])) || echo "$now $lock#$shard ${tokens[shard]} $HOSTNAME" >>"/steps/$HOSTNAME.$lock"
    done
    read -r -t 0.1 -u "$silence"
done
