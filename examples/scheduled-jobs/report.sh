#!/bin/sh
# Runs a program once for each time that is due by now, in one of all pods: report.sh PROGRAM [ARGUMENT]...
# The program gets its due time in JOB_DUE. The script exits with the status of the first run that fails.
set -eu

lock='jobs'
job='report'
period=3600 # All durations are in seconds.
offset=0
window=$((3 * 3600)) # A run may start this long after its due time.
keep_for=$((24 * 3600))

fail() { echo "$1" >&2 && exit 125; }
next_due() { echo $(($1 - ($1 - offset) % period + period)); }
utc() { date -u -d "@$1" +%Y-%m-%dT%H:%M:%SZ; }

if ! start=$(date -u -d "$(echo "${JOB_START-}" | tr T ' ' | tr -d Z)" +%s) || [ "$(utc "$start")" != "${JOB_START-}" ]; then
    fail "set JOB_START to a time in UTC, such as 2027-01-31T00:00:00Z"
fi
[ "$window" -lt "$keep_for" ] || fail "make the window shorter than keepFor, or finished runs repeat"
[ $# -gt 0 ] || fail "name the program to run"

trap 'exit 143' TERM # The shell first waits for the current run.
oldest=$(($(date +%s) - window))
due=$(next_due $((start > oldest ? start - 1 : oldest)))
while [ "$due" -le "$(date +%s)" ]; do
    JOB_DUE=$(utc "$due")
    export JOB_DUE
    # shellcheck disable=SC2016 # The inner shell checks the window when this pod has the due time's key.
    holdfast-run --once --key "$job-$JOB_DUE" --keep-for "${keep_for}s" "$lock" -- \
        sh -c '[ "$(date +%s)" -lt "$0" ] && exec "$@"; echo "giving up on the run of $JOB_DUE" >&2; exit 75' $((due + window)) \
        holdfast-run --once --key "$job" "$lock" -- "$@"
    due=$(next_due "$due")
done
