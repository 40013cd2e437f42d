package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// fakeCluster is an in-memory cluster that produces faults on demand. Its kubelet advances one step whenever the
// upgrade sleeps. The name of an image selects its behavior:
//   - missing and unpullable cannot be pulled;
//   - deaf runs, but never passes its startup probe;
//   - crashing exits at once;
//   - late-crashing first shows as started, as is possible from Kubernetes 1.35 on, and then exits;
//   - forgetful saves and resumes no leases, and does not start without HOLDFAST_LOCKS;
//   - volume-only saves and resumes leases only in a volume, and rejects HOLDFAST_START=Immediately.
type fakeCluster struct {
	mutex sync.Mutex
	now   time.Time
	pods  pods
	// pendingKubeletSteps has the status changes that the kubelet has yet to apply, by pod name.
	pendingKubeletSteps map[string][]podChange
	checkPods           map[string]cluster.Pod
	warnings            []cluster.PodEvent
	// calls records the calls that have changed the cluster.
	calls []string
	// beforeCall runs before each call that changes the cluster, and can fail it by returning an error.
	beforeCall func(call string) error
	// patchResponseErr is returned after an image patch has been applied, to simulate a lost response.
	patchResponseErr error
	locks            []cluster.Lock
	// remoteClusterWins makes a pod of another cluster acquire each lock that is handed over.
	remoteClusterWins bool
}

func newFakeCluster(all ...cluster.Pod) *fakeCluster {
	return &fakeCluster{
		now: startTime, pods: all, pendingKubeletSteps: map[string][]podChange{}, checkPods: map[string]cluster.Pod{},
		beforeCall: func(string) error { return nil }, locks: testLocks(),
	}
}

func (f *fakeCluster) runUpgrade(ctx context.Context, o options) (string, error) {
	var out strings.Builder
	o.parallel, o.timeout = 1, time.Minute
	u := newUpgrader(o, f, f, &out)
	err := u.run(ctx)
	u.mutex.Lock()
	defer u.mutex.Unlock()
	return out.String(), err
}

func (f *fakeCluster) locked() func() {
	f.mutex.Lock()
	return f.mutex.Unlock
}

func (f *fakeCluster) recordCall(format string, arguments ...any) error {
	call := fmt.Sprintf(format, arguments...)
	if err := f.beforeCall(call); err != nil {
		return err
	}
	f.calls = append(f.calls, call)
	return nil
}

// shareWithRemoteCluster names this cluster dub, and shares all of its locks with a cluster named fra.
func (f *fakeCluster) shareWithRemoteCluster(holder *cluster.Term) *fakeCluster {
	for i := range f.locks {
		status := &f.locks[i].Status
		status.Cluster, status.Holder = "dub", holder
		status.Clusters = []cluster.ClusterStatus{{Name: "fra", Candidates: 2}, {Name: "dub", Candidates: len(f.pods)}}
	}
	return f
}

func (f *fakeCluster) findPod(name string) *cluster.Pod {
	if i := slices.IndexFunc(f.pods, func(p cluster.Pod) bool { return p.Metadata.Name == name }); i >= 0 {
		return &f.pods[i]
	}
	return nil
}

func (f *fakeCluster) Now() time.Time {
	defer f.locked()()
	return f.now
}

func (f *fakeCluster) Sleep(_ context.Context, d time.Duration) {
	defer f.locked()()
	f.now = f.now.Add(d)
	for name, steps := range f.pendingKubeletSteps {
		if p := f.findPod(name); p != nil && len(steps) > 0 {
			f.pendingKubeletSteps[name] = steps[1:]
			steps[0](p)
		}
	}
}

func (f *fakeCluster) PodsWithInjectLabel(cluster.Scope, string) ([]cluster.Pod, error) {
	defer f.locked()()
	return slices.Clone(f.pods), nil
}

func (f *fakeCluster) Locks(cluster.Scope) ([]cluster.Lock, error) {
	defer f.locked()()
	return slices.Clone(f.locks), nil
}

func (f *fakeCluster) KubeletVersions() (map[string]string, error) { return nil, nil }

func (f *fakeCluster) RereadPod(p cluster.Pod) (cluster.Pod, error) {
	defer f.locked()()
	if check, ok := f.checkPods[p.Metadata.Name]; ok {
		return check, nil
	} else if current := f.findPod(p.Metadata.Name); current != nil {
		return *current, nil
	}
	return cluster.Pod{}, cluster.ErrPodGone
}

func (f *fakeCluster) SidecarWarnings(cluster.Pod) ([]cluster.PodEvent, error) {
	defer f.locked()()
	return slices.Clone(f.warnings), nil
}

func (f *fakeCluster) SetSidecarImage(p cluster.Pod, image string, dryRun bool) error {
	defer f.locked()()
	if dryRun {
		return f.beforeCall("try to patch")
	}
	for other, steps := range f.pendingKubeletSteps {
		if len(steps) > 0 && other != p.Metadata.Name {
			return errors.New("the test sees that " + other + " has not recovered yet")
		}
	}
	if err := f.recordCall("patch %s %s", p.Metadata.Name, image); err != nil {
		return err
	}
	f.scheduleRestart(p, image)
	return f.patchResponseErr
}

func (f *fakeCluster) RestoreSidecarImage(p cluster.Pod) error {
	defer f.locked()()
	if err := f.recordCall("restore %s after %v", p.Metadata.Name, f.now.Sub(startTime)); err != nil {
		return err
	}
	f.scheduleRestart(p, p.Sidecar().Image)
	return nil
}

func (f *fakeCluster) scheduleRestart(before cluster.Pod, name string) {
	withSidecarImage(name)(f.findPod(before.Metadata.Name))
	runs := withSidecarStatus(func(s *corev1.ContainerStatus) {
		s.ContainerID, s.Started, s.RestartCount = s.ContainerID+"+", new(false), s.RestartCount+1
		s.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(f.now)}}
	})
	exits := func(code int) podChange {
		return withSidecarStatus(func(s *corev1.ContainerStatus) {
			s.State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: int32(code)}}
		})
	}
	passes := withSidecarStatus(func(s *corev1.ContainerStatus) { s.Started = new(true) })
	resumes := func(p *cluster.Pod) {
		for _, lock := range p.LockNames() {
			if token := before.FencingToken(lock); token == "" {
				withLockCondition(lock, "Campaigning", "")(p)
			} else if !keepsLeases(before.Sidecar().Image, *p) || !keepsLeases(name, *p) {
				withLockCondition(lock, "Held", token+"1")(p)
			} else {
				withLockCondition(lock, "Held", token)(p)
			}
		}
	}
	recovers := func(p *cluster.Pod) {
		setCondition(p, before.Condition("Ready"))
		setCondition(p, before.Condition("ContainersReady"))
	}
	// The updates of the sidecar and of the kubelet may arrive in either order.
	steps := []podChange{exits(0), runs, passes, withReadiness("False"), resumes, recovers}
	switch name {
	case "forgetful":
		steps = []podChange{runs, passes, resumes}
	case "missing":
		steps = []podChange{exits(0), func(*cluster.Pod) {
			f.warnings = append(f.warnings, cluster.PodEvent{Message: `Failed to pull image "missing"`})
		}}
	case "unpullable":
		steps = []podChange{withSidecarWaiting("ErrImagePull")}
	case "deaf":
		steps = []podChange{runs}
	case "crashing":
		steps = []podChange{runs, exits(4)}
	case "late-crashing":
		inherits := func(p *cluster.Pod) { runs(p); passes(p); resumes(p) }
		steps = []podChange{inherits, withSidecarStatus(func(s *corev1.ContainerStatus) { s.Started = new(false) }), exits(4)}
	}
	f.pendingKubeletSteps[before.Metadata.Name] = steps
}

func keepsLeases(image string, p cluster.Pod) bool {
	return image != "forgetful" &&
		(p.SidecarEnv("HOLDFAST_STATE") != "" || image != "volume-only" && p.SidecarEnv("HOLDFAST_SHARED_MEMORY") != "")
}

func (f *fakeCluster) RequestHandOver(holder cluster.Pod, lock, successor string) error {
	defer f.locked()()
	f.pendingKubeletSteps[holder.Metadata.Name] = []podChange{
		withLockCondition(lock, "Campaigning", ""),
		func(*cluster.Pod) {
			withLockCondition(lock, "Held", holder.FencingToken(lock)+"1")(f.findPod(successor))
		},
	}
	if f.remoteClusterWins {
		f.pendingKubeletSteps[holder.Metadata.Name][1] = func(*cluster.Pod) {
			f.shareWithRemoteCluster(&cluster.Term{Pod: "a-1", Cluster: "fra", FencingToken: 8})
		}
	}
	return f.recordCall("hand %s from %s to %s", lock, holder.Metadata.Name, successor)
}

func (f *fakeCluster) RemoveHandOverRequest(cluster.Pod, string) error {
	defer f.locked()()
	return f.recordCall("remove the request")
}

func (f *fakeCluster) CreatePod(_ string, manifest cluster.Object, dryRun bool) (cluster.Pod, error) {
	defer f.locked()()
	if dryRun {
		return newPod("dry-run", "", withSidecarImage("v2")), f.beforeCall("ask the webhook")
	}
	var check cluster.Pod
	check.Metadata.Name = manifest["metadata"].(cluster.Object)["name"].(string)
	status := corev1.ContainerStatus{Name: "check"}
	container := manifest["spec"].(cluster.Object)["containers"].([]cluster.Object)[0]
	switch container["image"] {
	case "volume-only":
		status.Started = new(!slices.ContainsFunc(container["env"].([]cluster.Object), func(v cluster.Object) bool {
			return v["name"] == "HOLDFAST_START" && v["value"] == "Immediately"
		}))
		if !*status.Started {
			status.State.Terminated = &corev1.ContainerStateTerminated{ExitCode: 2, Message: `HOLDFAST_START is "Immediately"; set Always or WhenHeld`}
		}
	case "missing":
		status.State.Waiting = &corev1.ContainerStateWaiting{Reason: "ErrImagePull", Message: "not found"}
	case "deaf":
		status.State.Running = &corev1.ContainerStateRunning{}
	case "crashing":
		status.State.Terminated = &corev1.ContainerStateTerminated{ExitCode: 2, Message: "unknown option"}
	case "forgetful":
		status.State.Terminated = &corev1.ContainerStateTerminated{ExitCode: 2, Message: "mount the locks' Secrets there, or set HOLDFAST_LOCKS"}
	default:
		status.Started = new(true)
	}
	check.Status.ContainerStatuses = []corev1.ContainerStatus{status}
	f.checkPods[check.Metadata.Name] = check
	return check, f.beforeCall("create a check")
}

func (f *fakeCluster) DeletePodByName(_, name string) error {
	defer f.locked()()
	delete(f.checkPods, name)
	return nil
}
