package ui

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

const (
	holdfastAPIPath = "/apis/holdfast.dev/v1alpha1"
	pollInterval    = 15 * time.Second
	// pollDebounceDelay is the wait between a change of a lock and the poll that it triggers, so that one poll covers
	// several changes. A change triggers a poll because its cause may be a change of the lock's node set.
	pollDebounceDelay = time.Second
)

// A snapshotSource caches the objects of one namespace, or of all, for one browser tab, and builds snapshots from them.
// It watches locks, pods and the warnings about sidecars. It polls node sets and the operator's Lease when a lock
// changes, and every 15 seconds.
type snapshotSource struct {
	api *apiClient
	// namespace is empty for all namespaces.
	namespace string
	// changed signals any change, and lockChanged a change of a lock. Each buffers at most one signal.
	changed, lockChanged chan struct{}
	// forbiddenByPath caches the 403 response of each API path that the user may not list. Such a path is not polled
	// again, because each denial adds a line to the cluster's audit log.
	forbiddenByPath sync.Map

	// mutex guards the fields below.
	mutex                sync.Mutex
	locks                objectCache[cluster.Lock]
	pods                 objectCache[cluster.Pod]
	sidecarWarnings      objectCache[cluster.PodEvent]
	nodeSets             []cluster.NodeSet
	operatorDownSince    time.Time
	hasFinishedFirstPoll bool
	// lastFreshSnapshotTime is the API server's time of the last snapshot that was not stale.
	lastFreshSnapshotTime time.Time
}

// startSnapshotSource starts the watches and polls, which run until ctx is done. The label selector applies to locks,
// and may be empty.
func startSnapshotSource(ctx context.Context, get getStreamFunc, namespace, selector string) *snapshotSource {
	f := &snapshotSource{api: &apiClient{get: get}, namespace: namespace, changed: make(chan struct{}, 1), lockChanged: make(chan struct{}, 1), lastFreshSnapshotTime: time.Now()}
	go watcher[cluster.Lock]{
		api: f.api, target: listTarget{path: f.resourcePath(holdfastAPIPath, "distributedlocks"), labels: selector},
		metadata: func(lock cluster.Lock) cluster.Metadata { return lock.Metadata },
		cache:    &f.locks, update: f.update, changed: f.lockChanged,
	}.run(ctx)
	go watcher[cluster.Pod]{
		api: f.api, target: listTarget{path: f.resourcePath("/api/v1", "pods"), labels: cluster.InjectLabel + "=true"},
		metadata: func(pod cluster.Pod) cluster.Metadata { return pod.Metadata },
		cache:    &f.pods, update: f.update,
	}.run(ctx)
	go watcher[cluster.PodEvent]{
		api: f.api, target: listTarget{path: f.resourcePath("/api/v1", "events"), fields: cluster.SidecarWarningFields},
		metadata: func(event cluster.PodEvent) cluster.Metadata {
			return cluster.Metadata{UID: event.Metadata.UID, ResourceVersion: event.Metadata.ResourceVersion}
		},
		cache: &f.sidecarWarnings, update: f.update,
	}.run(ctx)
	go f.poll(ctx)
	return f
}

func (f *snapshotSource) resourcePath(group, kind string) string {
	if f.namespace == "" {
		return group + "/" + kind
	}
	return group + "/namespaces/" + f.namespace + "/" + kind
}

func (f *snapshotSource) update(change func()) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	change()
	trySignal(f.changed)
}

func trySignal(channel chan struct{}) {
	select {
	case channel <- struct{}{}:
	default:
	}
}

// poll is the polling loop for node sets and the operator's Lease. It starts after the locks were first listed.
// A failed poll keeps the previous result, and leaves it to the watches to report the outage.
func (f *snapshotSource) poll(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-f.lockChanged:
	}
	for ctx.Err() == nil {
		survey.RunConcurrently(func() { f.pollNodeSets(ctx) }, func() { f.pollLease(ctx) })
		f.update(func() { f.hasFinishedFirstPoll = true })
		select {
		case <-ctx.Done():
		case <-time.After(pollInterval):
		case <-f.lockChanged:
			survey.SystemClock{}.Sleep(ctx, pollDebounceDelay)
		}
	}
}

func listUnlessForbidden[T any](ctx context.Context, f *snapshotSource, target listTarget) ([]T, *apiFailure) {
	if refused, isKnown := f.forbiddenByPath.Load(target.path); isKnown {
		return nil, refused.(*apiFailure)
	}
	items, _, failed := list[T](ctx, f.api, target)
	if failed.isForbidden() {
		f.forbiddenByPath.Store(target.path, failed)
	}
	return items, failed
}

// pollNodeSets lists the node sets of all namespaces, because the default set is in the operator's namespace. Many
// users may not do that, so it falls back on the selected namespace.
func (f *snapshotSource) pollNodeSets(ctx context.Context) {
	sets, failed := listUnlessForbidden[cluster.NodeSet](ctx, f, listTarget{path: holdfastAPIPath + "/redisnodesets"})
	if failed.isForbidden() {
		sets, failed = listUnlessForbidden[cluster.NodeSet](ctx, f, listTarget{path: f.resourcePath(holdfastAPIPath, "redisnodesets")})
	}
	if failed == nil || failed.isForbidden() {
		f.update(func() { f.nodeSets = sets })
	}
}

func (f *snapshotSource) pollLease(ctx context.Context) {
	leases, failed := listUnlessForbidden[cluster.Lease](ctx, f,
		listTarget{path: "/apis/coordination.k8s.io/v1/leases", fields: "metadata.name=holdfast-operator"})
	if failed != nil && !failed.isForbidden() {
		return
	}
	var awaySince time.Time
	if len(leases) > 0 {
		newest := slices.MaxFunc(leases, func(a, b cluster.Lease) int { return a.Spec.RenewTime.Compare(b.Spec.RenewTime) })
		if (&survey.Survey{Now: f.api.serverTime()}).IsOperatorLeaseStale(newest) {
			awaySince = newest.Spec.RenewTime
		}
	}
	f.update(func() { f.operatorDownSince = awaySince })
}

// snapshot returns what the page renders now, by diagnosing the cached locks. With waitForFirstPoll, the result has no
// locks until node sets and the operator's Lease have been polled once.
func (f *snapshotSource) snapshot(waitForFirstPoll bool) snapshot {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	// A 403 makes the snapshot incomplete, but not stale.
	isBroken := func(failed *apiFailure) bool { return failed != nil && !failed.isForbidden() }
	isStale := isBroken(f.locks.lastFailure) || isBroken(f.pods.lastFailure)
	// While a watch is failing, keep the time of the last fresh snapshot. With the current time, the page would claim
	// that the last known holders still hold their locks.
	if !isStale {
		f.lastFreshSnapshotTime = f.api.serverTime()
	}
	result := snapshot{Now: f.lastFreshSnapshotTime, IsStale: isStale, Warnings: f.warnings(), OperatorDownSince: f.operatorDownSince}
	// Omit the locks until their pods are listed too, or they would look faulty.
	if f.locks.byUID == nil || f.pods.byUID == nil && f.pods.lastFailure == nil || waitForFirstPoll && !f.hasFinishedFirstPoll {
		return result
	}
	known := survey.Survey{NodeSets: f.nodeSets}
	known.SetPods(f.podsWithProbeFailures())
	result.Locks = map[string]*lockView{}
	for _, lock := range f.locks.byUID {
		lockSnapshot := known.LockSnapshot(lock)
		lockSnapshot.PodsUnknown = f.pods.byUID == nil
		result.Locks[lock.String()] = newLockView(lockSnapshot, f.lastFreshSnapshotTime)
	}
	return result
}

// podsWithProbeFailures returns the pods, each with its sidecar's last failed liveness probe. Nothing else shows that a
// sidecar without a term is frozen.
func (f *snapshotSource) podsWithProbeFailures() []cluster.Pod {
	pods := maps.Clone(f.pods.byUID)
	for _, event := range f.sidecarWarnings.byUID {
		pod, exists := pods[event.InvolvedObject.UID]
		if exists && strings.HasPrefix(event.Message, "Liveness probe failed") && event.LastTimestamp.After(pod.SidecarProbeFailedAt) {
			pod.SidecarProbeFailedAt = event.LastTimestamp
			pods[pod.Metadata.UID] = pod
		}
	}
	return slices.Collect(maps.Values(pods))
}

// warnings returns the messages that say what the snapshot lacks, or why it is stale.
func (f *snapshotSource) warnings() (notes []string) {
	switch isRefused := f.locks.lastFailure.isForbidden() && f.locks.byUID == nil; {
	case isRefused && f.namespace == "":
		return []string{"You may not list the locks of all namespaces. Enter one namespace above."}
	case isRefused:
		return []string{"You may not list the locks of namespace " + f.namespace + ". Enter another namespace above, or ask for the role view."}
	}
	explain := func(kind string, failed *apiFailure, isListed bool) {
		switch {
		case failed == nil:
		case failed.Code == http.StatusUnauthorized:
			notes = append(notes, "This picture is old: your login has expired. Log in again, and start kubectl holdfast ui again.")
		case !failed.isForbidden():
			notes = append(notes, "This picture is old, and the page tries again: "+failed.Message)
		case isListed:
			notes = append(notes, "You may not watch "+kind+" here, so they change late or not at all.")
		default:
			notes = append(notes, "You may not list pods here, so the page cannot say why a pod does not hold its lock.")
		}
	}
	explain("locks", f.locks.lastFailure, f.locks.byUID != nil)
	explain("pods", f.pods.lastFailure, f.pods.byUID != nil)
	return slices.Compact(notes)
}
