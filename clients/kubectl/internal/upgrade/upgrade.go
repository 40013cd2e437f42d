package upgrade

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

// maxAttemptsPerPod limits how often a pod is replanned because it has changed, or because a lock has moved back to it.
const maxAttemptsPerPod = 10

// clusterAPI is the subset of cluster.API that an upgrade uses.
type clusterAPI interface {
	PodsWithInjectLabel(scope cluster.Scope, selector string) ([]cluster.Pod, error)
	Locks(scope cluster.Scope) ([]cluster.Lock, error)
	KubeletVersions() (map[string]string, error)
	RereadPod(pod cluster.Pod) (cluster.Pod, error)
	SidecarWarnings(pod cluster.Pod) ([]cluster.PodEvent, error)
	SetSidecarImage(pod cluster.Pod, image string, dryRun bool) error
	RestoreSidecarImage(pod cluster.Pod) error
	RequestHandOver(holder cluster.Pod, lock, successor string) error
	RemoveHandOverRequest(pod cluster.Pod, lock string) error
	CreatePod(namespace string, manifest cluster.Object, dryRun bool) (cluster.Pod, error)
	DeletePodByName(namespace, name string) error
}

// An upgrader executes one run of the upgrade command. It persists no state, so a later run simply continues with the
// pods that remain.
type upgrader struct {
	options
	api   clusterAPI
	clock survey.Clock
	// planner and locks are read-only once the first pod is being changed.
	planner planner
	locks   []cluster.Lock

	mutex                       sync.Mutex
	out                         io.Writer
	upgradedCount, skippedCount int
}

func newUpgrader(o options, api clusterAPI, clock survey.Clock, out io.Writer) *upgrader {
	r := planner{image: o.image, keepHolders: o.keepHolders, acceptedRisks: o.acceptedRisks}
	return &upgrader{options: o, api: api, clock: clock, planner: r, out: out}
}

func (u *upgrader) run(ctx context.Context) error {
	plans, err := u.prepare(ctx)
	switch {
	case ctx.Err() != nil:
		return errors.New("interrupted; no pod was changed")
	case err != nil:
		return fmt.Errorf("%w\nNo pod was changed", err)
	case u.dryRun:
		u.printPlans(plans)
	case len(plans) > 0:
		defer context.AfterFunc(ctx, func() { u.printLine("!!", "interrupted; finishing the pods that have begun") })()
		err = inParallel(ctx, u.parallel, plans, u.upgradeGroup)
		u.printLine("", "%s upgraded", rules.FormatCount(u.upgradedCount, "pod"))
	}
	switch {
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted; run the command again to go on")
	case err != nil:
		return fmt.Errorf("%w\nThe upgrade has stopped. Run the command again to go on", err)
	case u.skippedCount > 0:
		return skippedPodsError(u.skippedCount)
	}
	return nil
}

// prepare plans the upgrade and runs the preflight checks. It returns the steps of each group that needs any.
func (u *upgrader) prepare(ctx context.Context) ([][]step, error) {
	all, isSelected, err := u.readSelectedGroups()
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		u.printLine("--", "no pod with a sidecar is selected; choose pods with -n, -A and -l")
		return nil, nil
	}
	if u.image == "" {
		if u.planner.image, err = u.injectedImage(all); err != nil {
			return nil, fmt.Errorf("the webhook did not say which image new pods get: %w\nCheck that the operator runs, or use --image", err)
		}
	}
	u.printLine("", "image: %s", u.planner.image)

	var plans [][]step
	var restarted, samples []cluster.Pod
	for _, group := range all {
		steps := u.planner.plan(group, u.locks, isSelected)
		if len(steps) > 0 {
			plans = append(plans, steps)
		}
		for _, s := range steps {
			if s.action == actionRestartSidecar {
				restarted = append(restarted, s.pod)
			}
		}
		if i := slices.IndexFunc(steps, func(s step) bool { return s.action == actionRestartSidecar }); i >= 0 {
			samples = append(samples, steps[i].pod)
		}
	}
	if len(plans) == 0 {
		u.printLine("ok", "all selected pods have this image")
	}
	err = firstError(inParallel(ctx, maxConcurrentPreflightChecks, samples, u.dryRunPatch))
	if err == nil && len(restarted) > 0 && !u.dryRun && !u.skipImageCheck {
		err = u.checkImages(ctx, restarted)
	}
	return plans, err
}

// locksWithCurrentSuccessors returns the locks as they were first read, but with the successors that the operator
// publishes now. A lock that cannot be read again has none.
func (u *upgrader) locksWithCurrentSuccessors(scope cluster.Scope) []cluster.Lock {
	current, _ := u.api.Locks(scope)
	successors, locks := map[string][]cluster.Successor{}, slices.Clone(u.locks)
	for _, lock := range current {
		successors[lock.String()] = lock.Status.Successors
	}
	for i, lock := range locks {
		locks[i].Status.Successors = successors[lock.String()]
	}
	return locks
}

// readSelectedGroups reads the cluster, and returns the groups that contain a selected pod.
func (u *upgrader) readSelectedGroups() (all [][]cluster.Pod, isSelected func(cluster.Pod) bool, err error) {
	pods, err := u.api.PodsWithInjectLabel(u.scope, u.selector)
	if err != nil || len(pods) == 0 {
		return nil, nil, err
	}
	selected := map[string]bool{}
	for _, pod := range pods {
		selected[pod.Metadata.UID] = true
	}
	isSelected = func(pod cluster.Pod) bool { return selected[pod.Metadata.UID] }
	if u.selector != "" {
		if pods, err = u.api.PodsWithInjectLabel(u.scope, ""); err != nil {
			return nil, nil, err
		}
	}
	if u.locks, err = u.api.Locks(u.scope); err != nil {
		return nil, nil, err
	}
	if u.planner.kubeletVersions, err = u.api.KubeletVersions(); err != nil && !cluster.IsRBACDenied(err) {
		return nil, nil, err
	}
	all = slices.DeleteFunc(groupPods(pods, u.locks), func(group []cluster.Pod) bool { return !slices.ContainsFunc(group, isSelected) })
	return all, isSelected, nil
}

// dryRunPatch verifies that the API server would accept the image patch, so that no lock is handed over in vain.
func (u *upgrader) dryRunPatch(_ context.Context, pod cluster.Pod) error {
	if err := u.api.SetSidecarImage(pod, u.planner.image, true); err != nil && !errors.Is(err, cluster.ErrPodGone) {
		return fmt.Errorf("%v cannot be patched: %w\nYou need the right to patch pods, and the cluster's policies must allow the image", pod, err)
	}
	return nil
}

func (u *upgrader) printPlans(plans [][]step) {
	for _, steps := range plans {
		fmt.Fprintln(u.out)
		for _, s := range steps {
			if s.action == actionSkip {
				u.reportSkippedPod(s)
			} else {
				u.printLine("", "%v", s)
			}
		}
	}
	if len(plans) > 0 {
		fmt.Fprint(u.out, "\nA pod is not Ready for some seconds while its sidecar restarts.\n",
			"This dry run has not tested whether the images start.\n")
	}
}

// upgradeGroup upgrades the pods of one group, one at a time. It replans before each step, because locks move and pods
// terminate.
func (u *upgrader) upgradeGroup(ctx context.Context, planned []step) error {
	scope := cluster.Scope{Namespace: planned[0].pod.Metadata.Namespace}
	// Upgrade only the pods of the original plan, because the image was checked only for them.
	due := map[string]bool{}
	for _, s := range planned {
		if s.action == actionSkip {
			u.reportSkippedPod(s)
		} else {
			due[s.pod.Metadata.UID] = true
		}
	}
	isDue := func(pod cluster.Pod) bool { return due[pod.Metadata.UID] }
	tries := map[string]int{}
	for len(due) > 0 && ctx.Err() == nil {
		var pods []cluster.Pod
		if err := u.pollUntil(ctx, func() (err error) { pods, err = u.api.PodsWithInjectLabel(scope, ""); return err }); err != nil {
			return err
		}
		var steps []step
		for _, group := range groupPods(pods, u.locks) {
			if slices.ContainsFunc(group, isDue) {
				steps = append(steps, u.planner.plan(group, u.locksWithCurrentSuccessors(scope), isDue)...)
			}
		}
		if len(steps) == 0 || ctx.Err() != nil {
			break
		}
		s := steps[0]
		uid := s.pod.Metadata.UID
		if tries[uid]++; tries[uid] > maxAttemptsPerPod {
			return fmt.Errorf("%v changes all the time, or its lock returns to it; wait for the end of its rollout", s.pod)
		}
		isDone, err := u.executeStep(ctx, s, pods)
		if err != nil {
			return err
		}
		if isDone {
			delete(due, uid)
		}
	}
	return ctx.Err()
}

// executeStep performs a step's hand-overs if it has any, and otherwise its action. It reports whether the pod is done.
// If not, the caller must replan.
func (u *upgrader) executeStep(ctx context.Context, s step, pods []cluster.Pod) (isDone bool, err error) {
	began := u.clock.Now()
	switch {
	case s.action == actionSkip:
		u.reportSkippedPod(s)
		return true, nil
	case len(s.handOvers) > 0:
		if err = u.handOverLocks(ctx, s, pods); err == nil {
			return false, nil
		}
	case s.action == actionRestartSidecar:
		err = u.restartSidecar(s)
	case s.action == actionAwaitSidecar:
		err = u.awaitSidecar(ctx, s)
	}
	switch {
	case errors.Is(err, cluster.ErrPodChanged):
		return false, nil
	case errors.Is(err, cluster.ErrPodGone):
		u.printLine("--", "%v has ended", s.pod)
		return true, nil
	case err != nil:
		return false, err
	}
	kept := ""
	for _, lock := range s.keptLocks {
		kept += fmt.Sprintf("; it still holds %s with token %s", lock, s.pod.FencingToken(lock))
	}
	u.printLine("ok", "%v: upgraded in %.0f s%s", s.pod, u.clock.Now().Sub(began).Seconds(), kept)
	u.mutex.Lock()
	defer u.mutex.Unlock()
	u.upgradedCount++
	return true, nil
}

// handOverLocks requests the step's hand-overs, and waits until each lock has a new fencing token. A pod other than the
// planned successor may have acquired it.
func (u *upgrader) handOverLocks(ctx context.Context, s step, podsBeforeStep []cluster.Pod) error {
	for _, each := range s.handOvers {
		u.printLine("", "%v: hand %s over to %s", s.pod, each.lock, each.successor)
		if err := u.api.RequestHandOver(s.pod, each.lock, each.successor); err != nil {
			return fmt.Errorf("%v cannot be asked to hand %s over: %w", s.pod, each.lock, err)
		}
		defer u.removeHandOverRequest(s.pod, each.lock)
	}
	err := u.pollUntil(ctx, func() error {
		pods, err := u.api.PodsWithInjectLabel(cluster.Scope{Namespace: s.pod.Metadata.Namespace}, "")
		if err != nil {
			return err
		}
		for _, each := range s.handOvers {
			old, current := fencingTokens(podsBeforeStep, each.lock), fencingTokens(pods, each.lock)
			hasNew := slices.ContainsFunc(current, func(token string) bool { return !slices.Contains(old, token) })
			if slices.Contains(current, s.pod.FencingToken(each.lock)) || !hasNew && !u.movedToRemoteCluster(s.pod, each.lock) {
				return fmt.Errorf("%s has no new holder", each.lock)
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("%v keeps its sidecar: %w\nSee kubectl -n %s describe distributedlocks", s.pod, err, s.pod.Metadata.Namespace)
	}
	return nil
}

// movedToRemoteCluster reports whether a pod of another cluster has acquired the lock from this holder.
func (u *upgrader) movedToRemoteCluster(holder cluster.Pod, name string) bool {
	key := holder.Metadata.Namespace + "/" + name
	if !slices.ContainsFunc(u.locks, func(lock cluster.Lock) bool { return lock.String() == key && lock.IsMultiCluster() }) {
		return false
	}
	// Ignore an error. The result is then false, and the caller polls again.
	locks, _ := u.api.Locks(cluster.Scope{Namespace: holder.Metadata.Namespace})
	return slices.ContainsFunc(locks, func(lock cluster.Lock) bool {
		return lock.String() == key && lock.HasNewerRemoteHolder(holder.FencingToken(name))
	})
}

func (u *upgrader) removeHandOverRequest(pod cluster.Pod, lock string) {
	if err := u.api.RemoveHandOverRequest(pod, lock); err != nil && !errors.Is(err, cluster.ErrPodGone) {
		u.printLine("!!", "%v; run kubectl -n %s annotate pod %s resign.holdfast.dev/%s-", err, pod.Metadata.Namespace, pod.Metadata.Name, lock)
	}
}

func fencingTokens(pods []cluster.Pod, lock string) []string {
	var all []string
	for _, pod := range pods {
		if token := pod.FencingToken(lock); token != "" {
			all = append(all, token)
		}
	}
	return all
}

func (u *upgrader) awaitSidecar(ctx context.Context, s step) error {
	u.printLine("", "%v", s)
	if err := u.awaitStable(ctx, s.pod, checkSidecarStarted); err != nil {
		return fmt.Errorf("%v has the image, but %w\nDelete the pod, or go back with --image", s.pod, err)
	}
	return nil
}

func (u *upgrader) reportSkippedPod(s step) {
	u.printLine("!!", "skipped %v", s)
	u.mutex.Lock()
	defer u.mutex.Unlock()
	u.skippedCount++
}

// printLine prints a line of progress after a two-character marker. The marker "!!" means that the user must act.
func (u *upgrader) printLine(mark, format string, arguments ...any) {
	u.mutex.Lock()
	defer u.mutex.Unlock()
	fmt.Fprintf(u.out, "%-2s  %s\n", mark, fmt.Sprintf(format, arguments...))
}
