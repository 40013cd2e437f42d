package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

const adviceAfterLockLoss = "Unless maxHold or the application ended the term, the sidecar was away for longer than the rest of the validity, which can be half of leaseDuration"

// lostLockError means that the new sidecar works, but has not resumed a lock that the pod had to keep.
type lostLockError struct{ lock, token string }

func (l lostLockError) Error() string {
	return fmt.Sprintf("it no longer holds %s with token %s", l.lock, l.token)
}

// restartSidecar patches the pod with the new image, and rolls back if the pod does not recover. It ignores interrupts,
// because they could leave the pod without a working sidecar.
func (u *upgrader) restartSidecar(s step) error {
	checkImageEvents := u.newCheckForImageWarningEvents(s.pod)
	if err := u.api.SetSidecarImage(s.pod, u.planner.image, false); errors.Is(err, cluster.ErrPodChanged) || errors.Is(err, cluster.ErrPodGone) {
		return err
	} else if err != nil {
		// The patch may have been applied even though its response was lost.
		if current, readErr := u.api.RereadPod(s.pod); readErr == nil && current.Sidecar().Image == s.pod.Sidecar().Image {
			return fmt.Errorf("%v keeps its sidecar, because the patch failed: %w", s.pod, err)
		}
	}
	u.printLine("", "%v", s)
	err := u.awaitStable(context.Background(), s.pod, func(current cluster.Pod) error {
		// Fail immediately instead of at the timeout, so that the rollback happens while the old image can still resume
		// the leases.
		if err := detectSidecarFailure(s.pod, current, checkImageEvents); err != nil {
			return permanentError{err}
		}
		if current.IsSidecarRunning() && current.SidecarStatus().ContainerID == s.pod.SidecarStatus().ContainerID {
			return errors.New("the kubelet has not restarted the sidecar")
		}
		return s.checkPodRecoveredFromRestart(current)
	})
	switch {
	case err == nil || errors.Is(err, cluster.ErrPodGone):
		return err
	case errors.As(err, &lostLockError{}):
		// Do not roll back, because the old image would not regain the lock.
		return fmt.Errorf("%v has the new sidecar, but %w\n%s", s.pod, err, adviceAfterLockLoss)
	}
	return fmt.Errorf("%v did not recover with the new sidecar: %w\n%s", s.pod, err, u.rollBack(s))
}

// detectSidecarFailure returns why the pod's new sidecar has failed, or nil if it may still start.
func detectSidecarFailure(before, current cluster.Pod, checkImageEvents func() error) error {
	old, status := before.SidecarStatus(), current.SidecarStatus()
	hasEnded := status.State.Terminated != nil
	switch {
	case !before.IsSidecarRunning():
		// The old sidecar was already down before the patch. A failure in the pod's status may still be the old
		// sidecar's, so it proves nothing about the new one.
		return nil
	case hasEnded && status.ContainerID == old.ContainerID:
		return checkImageEvents()
	// CrashLoopBackOff alone is no failure, because the exit of the old sidecar can cause it.
	case hasEnded, status.RestartCount > old.RestartCount+1, cluster.CannotStart(status.State) && status.State.Waiting.Reason != cluster.CrashLoopBackOff:
		return fmt.Errorf("the sidecar fails: %s", cluster.DescribeState(status.State))
	}
	return nil
}

// newCheckForImageWarningEvents returns a function that fails if the kubelet has recorded a Warning Event about the new
// image since this call. After a sidecar has exited with code 0, only Events reveal a failed pull, because the pod's
// status keeps showing that exit.
func (u *upgrader) newCheckForImageWarningEvents(pod cluster.Pod) func() error {
	earlier, err := u.api.SidecarWarnings(pod)
	return func() error {
		if err != nil { // Without Events, only the timeout detects the failure.
			return nil
		}
		warnings, _ := u.api.SidecarWarnings(pod)
		for _, event := range warnings {
			if !slices.Contains(earlier, event) && strings.Contains(event.Message, strconv.Quote(u.planner.image)) {
				return errors.New(event.Message)
			}
		}
		return nil
	}
}

// rollBack restores the pod's old sidecar image, and returns a message that describes the outcome.
func (u *upgrader) rollBack(s step) string {
	pod, old := s.pod, s.pod.Sidecar().Image
	describe := fmt.Sprintf("kubectl -n %s describe pod %s", pod.Metadata.Namespace, pod.Metadata.Name)
	u.printLine("!!", "%v: patching %s back", pod, old)
	var failed cluster.Pod
	err := u.pollUntil(context.Background(), func() (err error) {
		if failed, err = u.api.RereadPod(pod); errors.Is(err, cluster.ErrPodGone) {
			return permanentError{err}
		} else if err != nil {
			return err
		}
		return u.api.RestoreSidecarImage(pod)
	})
	if err != nil {
		return fmt.Sprintf("Its old image could not be patched back: %v\nRun kubectl -n %s set image pod/%s %s=%s",
			err, pod.Metadata.Namespace, pod.Metadata.Name, cluster.SidecarName, old)
	}
	if !pod.IsSidecarRunning() {
		return "It has its old image again, which did not run either. See " + describe
	}
	err = u.awaitStable(context.Background(), pod, func(current cluster.Pod) error {
		// Keep waiting while the status still shows the container of the failed upgrade. The exception is the container
		// from before the upgrade: if the kubelet never acted on the new image, it still runs and needs no restart.
		if id := current.SidecarStatus().ContainerID; id == failed.SidecarStatus().ContainerID && id != pod.SidecarStatus().ContainerID {
			return errors.New("the kubelet has not started the old sidecar again")
		}
		return s.checkPodRecoveredFromRestart(current)
	})
	switch {
	case errors.As(err, &lostLockError{}):
		return fmt.Sprintf("Its old sidecar runs again, but %v\n%s", err, adviceAfterLockLoss)
	case err != nil:
		return fmt.Sprintf("It has its old image again, but %v\nSee %s, and delete the pod", err, describe)
	}
	return "Its old sidecar runs again. See " + describe
}

// minSidecarHealthyDuration is how long a sidecar must look healthy to count as recovered. From Kubernetes 1.35 on, a
// new container shows as started for up to a second if its predecessor had started (kubernetes#141342).
const minSidecarHealthyDuration = 3 * time.Second

// awaitStable polls a pod until check has passed for minSidecarHealthyDuration with the same sidecar container. It
// returns cluster.ErrPodGone if the pod terminates.
func (u *upgrader) awaitStable(ctx context.Context, pod cluster.Pod, check func(current cluster.Pod) error) error {
	var containerID string
	var since time.Time
	return u.pollUntil(ctx, func() error {
		current, err := u.api.RereadPod(pod)
		switch {
		case errors.Is(err, cluster.ErrPodGone) || err == nil && current.IsTerminatingOrFinished():
			return permanentError{cluster.ErrPodGone}
		case err != nil:
			return err
		}
		if err := check(current); err != nil {
			since = time.Time{}
			return err
		}
		if id := current.SidecarStatus().ContainerID; since.IsZero() || id != containerID {
			containerID, since = id, u.clock.Now()
		}
		if u.clock.Now().Sub(since) < minSidecarHealthyDuration {
			return errNotYetStable
		}
		return nil
	})
}

// checkPodRecoveredFromRestart returns nil if the restarted pod is in as good a state as before the step, and otherwise
// an error that says what it still lacks.
func (s step) checkPodRecoveredFromRestart(current cluster.Pod) error {
	if err := checkSidecarStarted(current); err != nil {
		return err
	}
	for _, lock := range s.pod.LockNames() {
		isKept := slices.Contains(s.keptLocks, lock)
		takesPart := current.HoldsOrCampaigns(lock)
		switch {
		case isKept && takesPart && current.FencingToken(lock) != s.pod.FencingToken(lock):
			return permanentError{lostLockError{lock, s.pod.FencingToken(lock)}}
		case !takesPart && s.pod.HoldsOrCampaigns(lock):
			return fmt.Errorf("the sidecar neither holds %s nor campaigns for it: %q", lock, current.LockCondition(lock).DisplayMessage())
		}
	}
	// A pod that was planned to lose a lock may stay unready, because with a readiness gate only a holder is Ready.
	isNoLonger := func(kind string) bool { return s.pod.IsConditionTrue(kind) && !current.IsConditionTrue(kind) }
	if len(s.lostLocks) == 0 && isNoLonger("Ready") || isNoLonger("ContainersReady") {
		return errors.New("the pod is not Ready")
	}
	return nil
}

func checkSidecarStarted(pod cluster.Pod) error {
	switch status := pod.SidecarStatus(); {
	case !pod.IsSidecarRunning():
		return fmt.Errorf("the sidecar does not run: %s", cluster.DescribeState(status.State))
	case !cluster.HasStarted(status) && !pod.StartsOnlyWhenHoldingLocks():
		return errors.New("the sidecar has not passed its startup probe")
	}
	return nil
}
