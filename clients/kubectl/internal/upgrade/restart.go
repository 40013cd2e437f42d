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

// lostLock means that the new sidecar works, but has not resumed a lock.
type lostLock struct{ lock, token string }

func (l lostLock) Error() string {
	return fmt.Sprintf("it no longer holds %s with token %s", l.lock, l.token)
}

// restart gives a pod the new image, and the old one again if it does not recover. Nothing interrupts it, because the
// pod could stay without a sidecar.
func (u *upgrade) restart(s step) error {
	refusal := u.refusalsFromNowOn(s.pod)
	if err := u.api.SetSidecarImage(s.pod, u.rules.imageFor(s.pod), false); errors.Is(err, cluster.ErrPodChanged) || errors.Is(err, cluster.ErrPodGone) {
		return err
	} else if err != nil {
		// The patch may have arrived although its answer has not.
		if now, unknown := u.api.RereadPod(s.pod); unknown == nil && now.Sidecar().Image == s.pod.Sidecar().Image {
			return fmt.Errorf("%v keeps its sidecar, because the patch failed: %w", s.pod, err)
		}
	}
	u.say("", "%v", s)
	err := u.watch(context.Background(), s.pod, func(now cluster.Pod) error {
		// Does not wait for the timeout after a failure, because the old image can still resume the leases.
		if err := failure(s.pod, now, refusal); err != nil {
			return final{err}
		}
		if now.IsSidecarRunning() && now.SidecarStatus().ContainerID == s.pod.SidecarStatus().ContainerID {
			return errors.New("the kubelet has not restarted the sidecar")
		}
		return s.missing(now)
	})
	switch {
	case err == nil || errors.Is(err, cluster.ErrPodGone):
		return err
	case errors.As(err, &lostLock{}):
		// The old image would not bring the lock back.
		return fmt.Errorf("%v has the new sidecar, but %w\n%s", s.pod, err, adviceAfterLoss(s.pod))
	}
	return fmt.Errorf("%v did not recover with the new sidecar: %w\n%s", s.pod, err, u.restore(s))
}

func adviceAfterLoss(pod cluster.Pod) string {
	if pod.StartsWhenHeld() {
		return "Its application may run WITHOUT THE LOCK: delete the pod now"
	}
	return "Unless maxHold or the application ended the term, the sidecar was away for longer than leaseDuration"
}

// failure says why the new sidecar of a pod has failed, or is nil if it may still start.
func failure(before, now cluster.Pod, refusal func() error) error {
	old, status := before.SidecarStatus(), now.SidecarStatus()
	hasEnded := status.State.Terminated != nil
	switch {
	case !before.IsSidecarRunning(): // The status may still be about the old image.
		return nil
	case hasEnded && status.ContainerID == old.ContainerID:
		return refusal()
	// A back-off alone proves nothing, because the end of the old sidecar can cause one.
	case hasEnded, status.RestartCount > old.RestartCount+1, status.State.CannotStart() && status.State.Waiting.Reason != cluster.CrashLoopBackOff:
		return fmt.Errorf("the sidecar fails: %v", status.State)
	}
	return nil
}

// refusalsFromNowOn returns a function that says why the kubelet cannot get the new image, if it has said so since this
// call. After a sidecar has exited with code 0, only Events tell: the pod's status goes on showing that exit.
func (u *upgrade) refusalsFromNowOn(pod cluster.Pod) func() error {
	earlier, err := u.api.SidecarWarnings(pod)
	return func() error {
		if err != nil { // The timeout remains.
			return nil
		}
		warnings, _ := u.api.SidecarWarnings(pod)
		for _, event := range warnings {
			if !slices.Contains(earlier, event) && strings.Contains(event.Message, strconv.Quote(u.rules.image)) {
				return errors.New(event.Message)
			}
		}
		return nil
	}
}

// restore patches the old image back, and says how that went.
func (u *upgrade) restore(s step) string {
	pod, old := s.pod, s.pod.Sidecar().Image
	describe := fmt.Sprintf("kubectl -n %s describe pod %s", pod.Metadata.Namespace, pod.Metadata.Name)
	u.say("!!", "%v: patching %s back", pod, old)
	var failed cluster.Pod
	err := u.until(context.Background(), func() (err error) {
		if failed, err = u.api.RereadPod(pod); errors.Is(err, cluster.ErrPodGone) {
			return final{err}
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
	err = u.watch(context.Background(), pod, func(now cluster.Pod) error {
		// The first sidecar still runs if the kubelet has never acted.
		if id := now.SidecarStatus().ContainerID; id == failed.SidecarStatus().ContainerID && id != pod.SidecarStatus().ContainerID {
			return errors.New("the kubelet has not started the old sidecar again")
		}
		return s.missing(now)
	})
	switch {
	case errors.As(err, &lostLock{}):
		return fmt.Sprintf("Its old sidecar runs again, but %v\n%s", err, adviceAfterLoss(pod))
	case err != nil:
		return fmt.Sprintf("It has its old image again, but %v\nSee %s, and delete the pod", err, describe)
	}
	return "Its old sidecar runs again. See " + describe
}

// steady is how long a sidecar must look healthy. From Kubernetes 1.35 on, a new container counts as started for up to a
// second if the last one did (kubernetes#141342).
const steady = 3 * time.Second

// watch waits until nothing has been missing in a pod for a while, with the same sidecar, or until the pod ends.
func (u *upgrade) watch(ctx context.Context, pod cluster.Pod, missing func(now cluster.Pod) error) error {
	var healthy string // The id of the container.
	var since time.Time
	return u.until(ctx, func() error {
		now, err := u.api.RereadPod(pod)
		switch {
		case errors.Is(err, cluster.ErrPodGone) || err == nil && now.IsTerminatingOrFinished():
			return final{cluster.ErrPodGone}
		case err != nil:
			return err
		}
		if err := missing(now); err != nil {
			since = time.Time{}
			return err
		}
		if id := now.SidecarStatus().ContainerID; since.IsZero() || id != healthy {
			healthy, since = id, u.clock.Now()
		}
		if u.clock.Now().Sub(since) < steady {
			return errSettling
		}
		return nil
	})
}

// missing says in what a restarted pod is still worse than it was before the step.
func (s step) missing(now cluster.Pod) error {
	if err := sidecarMissing(now); err != nil {
		return err
	}
	for _, lock := range s.pod.LockNames() {
		isKept := slices.Contains(s.keeps, lock)
		takesPart := now.HoldsOrCampaigns(lock)
		switch {
		case isKept && takesPart && now.FencingToken(lock) != s.pod.FencingToken(lock):
			return final{lostLock{lock, s.pod.FencingToken(lock)}}
		case s.pod.StartsWhenHeld() && len(s.loses) > 0: // It campaigns for one lock after the other.
		case !takesPart && s.pod.HoldsOrCampaigns(lock):
			return fmt.Errorf("the sidecar neither holds %s nor campaigns for it: %q", lock, now.LockCondition(lock).Message)
		}
	}
	// Behind a readiness gate, only a holder is Ready. With WhenHeld, only a holder passes its startup probe.
	isNoLonger := func(kind string) bool { return s.pod.IsConditionTrue(kind) && !now.IsConditionTrue(kind) }
	losesNone := len(s.loses) == 0
	if losesNone && isNoLonger("Ready") || (losesNone || !s.pod.StartsWhenHeld()) && isNoLonger("ContainersReady") {
		return errors.New("the pod is not Ready")
	}
	return nil
}

func sidecarMissing(pod cluster.Pod) error {
	switch status := pod.SidecarStatus(); {
	case !pod.IsSidecarRunning():
		return fmt.Errorf("the sidecar does not run: %v", status.State)
	case !status.Started && !pod.StartsWhenHeld():
		return errors.New("the sidecar has not passed its startup probe")
	}
	return nil
}
