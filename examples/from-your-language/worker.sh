#!/usr/bin/env bash
# Works only while this pod leads, without a client library. Needs bash, curl and Linux.
set -uo pipefail

readonly lock=${HOLDFAST_URL:-http://127.0.0.1:4040}/v1/locks/${LOCK:-reports}
readonly resource=${RESOURCE_URL:-http://127.0.0.1:8080/report}

# Prints a monotonic clock in milliseconds.
now() {
    local up
    read -r up _ </proc/uptime
    echo $((10#${up/./} * 10))
}

# Prints a number of the last response, and fails if it is null.
number() {
    [[ $state =~ \"$1\":([0-9]+) ]] && echo "${BASH_REMATCH[1]}"
}

# Replace this with your work. It must end in time, and send the fencing token to the resource: write TOKEN SECONDS TEXT
write() {
    curl -sSf --noproxy '*' -o /dev/null --max-time "$2" -X PUT -H "Fencing-Token: $1" --data-raw "$3" "$resource"
}

step() {
    local asked state token left seconds
    asked=$(now) # Before the request, so that a slow response cannot extend the deadline.
    state=$(curl -sSf --noproxy '*' --max-time 10 "$lock?until=held&timeout=5s") && token=$(number fencingToken) || return
    if [[ $state == *'"handingOver":true'* ]]; then
        # No step runs now, so the next pod need not wait until validForMs has passed.
        curl -s --noproxy '*' -o /dev/null --max-time 5 "$lock/resign" -d "{\"fencingToken\":$token}"
        return
    fi
    left=$((asked + $(number waitedMs) + $(number validForMs) * 9 / 10 - $(now))) # The last tenth is for stopping.
    ((left > 0)) || return
    printf -v seconds '%d.%03d' $((left / 1000)) $((left % 1000))
    steps=$((steps + 1))
    write "$token" "$seconds" "$HOSTNAME $steps" && echo "step $steps with token $token"
}

trap 'exit 0' INT TERM
steps=0
while true; do
    step # It also fails while the sidecar restarts.
    sleep 0.5
done
