#!/usr/bin/env bash
# An application that works ten times a second, as long as its sidecar's last answer allows: worker.sh LOCK|LOCK/KEY...
# Each step of work is a line in a file of the machine: <microseconds since 1970> <lock> <fencing token> <pod>.
# It starts no process for a step, because many of these pods share few cores.
# SIGUSR1 makes it use up its memory. These variables change it, unless they are empty:
#   DEAF     It ignores SIGTERM.
#   HEALTH   It answers requests on port 8080.
#   SIGNS    It also logs each answer: <microseconds> granted|refused|unanswered <microseconds at its start> <pod>.
started=${EPOCHREALTIME/./}
if [[ -n ${DEAF:-} ]]; then trap '' TERM; else trap 'exit 0' TERM; fi
trap 'printf -v _ "%*s" 200000000 ""' USR1
trap '' PIPE
exec {silence}<> <(:)

# Calls the sidecar: call METHOD PATH [BODY]. Without an answer, the last promise stays.
call() {
    local asked=${EPOCHREALTIME/./} body=${3:-}
    answer='' sign=unanswered
    {
        printf '%s %s HTTP/1.0\r\nHost: localhost\r\nContent-Length: %s\r\n\r\n%s' "$1" "$2" "${#body}" "$body" >&3
        read -r -t 6 -N 9999 -u 3 answer
    } 2>/dev/null 3<>/dev/tcp/127.0.0.1/4040
    if [[ $answer =~ \"validForMs\":([1-9][0-9]*) ]]; then
        deadline=$((asked + BASH_REMATCH[1] * 1000)) sign=granted
        [[ $answer =~ \"fencingToken\":([0-9]+) ]] && token=${BASH_REMATCH[1]}
    elif [[ -n $answer ]]; then
        deadline=0 sign=refused
    fi
    [[ -z ${SIGNS:-} ]] || echo "${EPOCHREALTIME/./} $sign $started $HOSTNAME" >>"/steps/$HOSTNAME"
}

step() {
    local now=${EPOCHREALTIME/./}
    ((now >= ${deadline:-0})) || echo "$now $1 $token $HOSTNAME" >>"/steps/$HOSTNAME"
    read -r -t 0.1 -u "$silence"
}

lead() {
    while true; do
        call GET "/v1/locks/$1"
        step "$1"
    done
}

# Holds the key for half a second at a time, so that it moves between all pods.
take_turns() {
    local lease
    while true; do
        call POST "/v1/locks/$1/keys/$2/acquire" '{"wait":"4s"}'
        lease=
        [[ $answer =~ \"leaseId\":\"([^\"]+) ]] && lease=${BASH_REMATCH[1]}
        for _ in 1 2 3 4 5; do step "$1"; done
        deadline=0
        [[ -z $lease ]] || call DELETE "/v1/leases/$lease"
    done
}

answer_health_checks() {
    perl -MIO::Socket::INET -e '
        my $server = IO::Socket::INET->new(LocalPort => 8080, Listen => 16, ReuseAddr => 1) or die $!;
        while (my $caller = $server->accept) {
            while (<$caller>) { last if /^\r?$/ }
            print $caller "HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n";
        }'
}

[[ -z ${HEALTH:-} ]] || answer_health_checks &
for lock in "$@"; do
    case $lock in
        */*) take_turns "${lock%/*}" "${lock#*/}" & ;;
        *) lead "$lock" & ;;
    esac
done
wait
