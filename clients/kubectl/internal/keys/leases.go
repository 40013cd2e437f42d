package keys

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

type keyLease struct {
	Key          string    `json:"key"`
	Pod          string    `json:"pod"`
	FencingToken int64     `json:"fencingToken"`
	ValidForMs   int64     `json:"validForMs"`
	Since        time.Time `json:"since"`
	Slot         *int      `json:"slot,omitempty"`
	// Ending says why the lease will not be renewed again, such as "revoked". It is usually empty.
	Ending string `json:"ending,omitempty"`
}

// waitingKey counts the calls that wait for a key.
type waitingKey struct {
	Key   string `json:"key"`
	Calls int    `json:"calls"`
	// BlockedForMs is how long calls have been waiting or timing out on one and the same lease.
	BlockedForMs int64 `json:"blockedForMs"`
}

type leasesResponse struct {
	Leases []keyLease
	// Waiting is nil if the sidecar is too old to count calls.
	Waiting *[]waitingKey
}

// lockLeases combines what the sidecars of this cluster know about the keys of one lock.
type lockLeases struct {
	// leases are sorted by key.
	leases []keyLease
	// waitingByKey has the sum of the calls of all pods, and the longest time for which any pod has been blocked.
	waitingByKey map[string]waitingKey
	// countingPods is the number of pods whose calls are in waitingByKey.
	countingPods int
	// oldPods names the pods whose sidecars cannot count calls.
	oldPods []string
	// failures has a line for each pod that has not answered.
	failures []string
}

func readLeases(ctx context.Context, api cluster.API, lock cluster.Lock, pods []cluster.Pod) (lockLeases, error) {
	responses, errs := make([]leasesResponse, len(pods)), make([]error, len(pods))
	survey.ForEachConcurrently(len(pods), func(i int) {
		responses[i], errs[i] = callSidecar[leasesResponse](api, pods[i], http.MethodGet, "/v1/leases?lock="+url.QueryEscape(lock.Metadata.Name), nil)
	})
	all := lockLeases{leases: []keyLease{}, waitingByKey: map[string]waitingKey{}, failures: []string{}}
	for i, err := range errs {
		switch pod := pods[i].Metadata.Name; {
		case ctx.Err() != nil:
			return all, cluster.ErrInterrupted
		case cluster.IsRBACDenied(err):
			return all, portForwardDeniedError(lock)
		case err != nil:
			all.failures = append(all.failures, fmt.Sprintf("%s: %v", pod, err))
		default:
			all.add(pod, responses[i])
		}
	}
	slices.SortStableFunc(all.leases, func(a, b keyLease) int { return cmp.Compare(a.Key, b.Key) })
	return all, nil
}

func (l *lockLeases) add(pod string, response leasesResponse) {
	for _, lease := range response.Leases {
		lease.Pod = pod
		l.leases = append(l.leases, lease)
	}
	if response.Waiting == nil {
		l.oldPods = append(l.oldPods, pod)
		return
	}
	l.countingPods++
	for _, each := range *response.Waiting {
		sum := l.waitingByKey[each.Key]
		l.waitingByKey[each.Key] = waitingKey{each.Key, sum.Calls + each.Calls, max(sum.BlockedForMs, each.BlockedForMs)}
	}
}

// waiting returns the keys that calls wait for, sorted by key.
func (l lockLeases) waiting() []waitingKey {
	all := slices.AppendSeq([]waitingKey{}, maps.Values(l.waitingByKey))
	slices.SortFunc(all, func(a, b waitingKey) int { return cmp.Compare(a.Key, b.Key) })
	return all
}

// warnings says whose calls or keys are missing.
func (l lockLeases) warnings() []string {
	if len(l.oldPods) == 0 {
		return l.failures
	}
	return append(slices.Clone(l.failures), "the sidecars of these pods are too old to count waiting calls: "+text.AbbreviateList(l.oldPods))
}

// describeWaiting says how many calls wait for a key. It never passes an incomplete count off as the total.
func (l lockLeases) describeWaiting(key string) string {
	waiting := l.waitingByKey[key]
	count := strconv.Itoa(waiting.Calls)
	if isIncomplete := len(l.oldPods)+len(l.failures) > 0; isIncomplete && waiting.Calls == 0 {
		count = "unknown"
	} else if isIncomplete {
		count += " or more"
	}
	if waiting.BlockedForMs >= time.Second.Milliseconds() {
		count += ", blocked for " + formatMilliseconds(waiting.BlockedForMs)
	}
	return count
}

// printCountingNote says which calls describeWaiting leaves out.
func (l lockLeases) printCountingNote(out io.Writer) {
	if l.countingPods > 0 {
		text.PrintLinef(out, "Calls that are queued inside a client, or wait in another cluster, are not counted.")
	}
}

func formatMilliseconds(ms int64) string {
	return rules.FormatDuration(time.Duration(ms) * time.Millisecond)
}
