package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// fake is a cluster with faults that a real one does not have on demand. Its kubelet takes one step whenever the
// upgrade sleeps. The name of an image says how it behaves: missing, unpullable, deaf, crashing, or forgetful of its leases.
// The image late-crashing seems to have started, as it may from Kubernetes 1.35 on, and then crashes.
// The image volume-only is like that of 538a5c76, which resumes from a volume but ignores shared memory.
type fake struct {
	mutex sync.Mutex
	now   time.Time
	pods  pods
	// kubelet has the steps that are still to come, for each pod.
	kubelet  map[string][]change
	checks   map[string]cluster.Pod
	warnings []cluster.PodEvent
	// calls has what has changed the cluster.
	calls []string
	// cannotResume has the pods that were told that their next image resumes nothing.
	cannotResume []string
	// before runs before each such call, and can refuse it.
	before func(call string) error
	// afterPatch is the answer to a patch that has arrived.
	afterPatch error
	locks      []cluster.Lock
	// isOutrun lets a pod of another cluster take each lock that is handed over.
	isOutrun bool
	cordoned []string
}

func newFake(all ...cluster.Pod) *fake {
	return &fake{
		now: start, pods: all, kubelet: map[string][]change{}, checks: map[string]cluster.Pod{},
		before: func(string) error { return nil }, locks: locks(),
	}
}

func (f *fake) upgrade(ctx context.Context, o options) (string, error) {
	var out strings.Builder
	o.parallel, o.timeout = 1, time.Minute
	u := newUpgrader(o, f, f, &out)
	err := u.run(ctx)
	u.mutex.Lock()
	defer u.mutex.Unlock()
	return out.String(), err
}

func (f *fake) locked() func() {
	f.mutex.Lock()
	return f.mutex.Unlock
}

func (f *fake) call(format string, arguments ...any) error {
	call := fmt.Sprintf(format, arguments...)
	if err := f.before(call); err != nil {
		return err
	}
	f.calls = append(f.calls, call)
	return nil
}

// share makes this the cluster dub, which shares all locks with fra.
func (f *fake) share(holder *cluster.Term) *fake {
	for i := range f.locks {
		status := &f.locks[i].Status
		status.Cluster, status.Holder = "dub", holder
		status.Clusters = []cluster.ClusterStatus{{Name: "fra", Candidates: 2}, {Name: "dub", Candidates: len(f.pods)}}
	}
	return f
}

func (f *fake) find(name string) *cluster.Pod {
	if i := slices.IndexFunc(f.pods, func(p cluster.Pod) bool { return p.Metadata.Name == name }); i >= 0 {
		return &f.pods[i]
	}
	return nil
}

func (f *fake) Now() time.Time {
	defer f.locked()()
	return f.now
}

func (f *fake) Sleep(_ context.Context, d time.Duration) {
	defer f.locked()()
	f.now = f.now.Add(d)
	for name, steps := range f.kubelet {
		if p := f.find(name); p != nil && len(steps) > 0 {
			f.kubelet[name] = steps[1:]
			steps[0](p)
		}
	}
}

func (f *fake) LabelledPods(cluster.Scope, string) ([]cluster.Pod, error) {
	defer f.locked()()
	return slices.Clone(f.pods), nil
}

func (f *fake) Locks(cluster.Scope) ([]cluster.Lock, error) {
	defer f.locked()()
	return slices.Clone(f.locks), nil
}

func (f *fake) KubeletVersions() (map[string]string, error) { return nil, nil }

func (f *fake) CordonedNodes() []string { return f.cordoned }

func (f *fake) OutdatedPods([]cluster.Pod) []string { return nil }

func (f *fake) RereadPod(p cluster.Pod) (cluster.Pod, error) {
	defer f.locked()()
	if check, ok := f.checks[p.Metadata.Name]; ok {
		return check, nil
	} else if current := f.find(p.Metadata.Name); current != nil {
		return *current, nil
	}
	return cluster.Pod{}, cluster.ErrPodGone
}

func (f *fake) SidecarWarnings(cluster.Pod) ([]cluster.PodEvent, error) {
	defer f.locked()()
	return slices.Clone(f.warnings), nil
}

func (f *fake) SetSidecarImage(p cluster.Pod, next cluster.TargetImage, dryRun bool) error {
	defer f.locked()()
	if dryRun {
		return f.before("try to patch")
	}
	for other, steps := range f.kubelet {
		if len(steps) > 0 && other != p.Metadata.Name {
			return errors.New("the test sees that " + other + " has not recovered yet")
		}
	}
	if err := f.call("patch %s %s", p.Metadata.Name, next.Name); err != nil {
		return err
	}
	if next.CannotResume {
		f.cannotResume = append(f.cannotResume, p.Metadata.Name)
	}
	f.restart(p, next.Name)
	return f.afterPatch
}

func (f *fake) RestoreSidecarImage(p cluster.Pod) error {
	defer f.locked()()
	if err := f.call("restore %s after %v", p.Metadata.Name, f.now.Sub(start)); err != nil {
		return err
	}
	f.restart(p, p.Sidecar().Image)
	return nil
}

func (f *fake) restart(before cluster.Pod, name string) {
	image(name)(f.find(before.Metadata.Name))
	runs := sidecar(func(s *cluster.ContainerStatus) {
		s.ContainerID, s.Started, s.RestartCount = s.ContainerID+"+", false, s.RestartCount+1
		s.State = cluster.ContainerState{Running: &cluster.ContainerRunning{StartedAt: f.now}}
	})
	exits := func(code int) change {
		return sidecar(func(s *cluster.ContainerStatus) {
			s.State = cluster.ContainerState{Terminated: &cluster.ContainerTerminated{ExitCode: code}}
		})
	}
	passes := sidecar(func(s *cluster.ContainerStatus) { s.Started = true })
	resumes := func(p *cluster.Pod) {
		for _, lock := range p.LockNames() {
			if token := before.FencingToken(lock); token == "" {
				reports(lock, "Campaigning", "")(p)
			} else if !keepsLeases(before.Sidecar().Image, *p) || !keepsLeases(name, *p) {
				reports(lock, "Held", token+"1")(p)
			} else {
				reports(lock, "Held", token)(p)
			}
		}
	}
	recovers := func(p *cluster.Pod) {
		set(p, before.Condition("Ready"))
		set(p, before.Condition("ContainersReady"))
	}
	// The sidecar's report and the kubelet's arrive in either order.
	steps := []change{exits(0), runs, passes, ready("False"), resumes, recovers}
	switch name {
	case "forgetful":
		steps = []change{runs, passes, resumes}
	case "missing":
		steps = []change{exits(0), func(*cluster.Pod) {
			f.warnings = append(f.warnings, cluster.PodEvent{Message: `Failed to pull image "missing"`})
		}}
	case "unpullable":
		steps = []change{sidecarWaits("ErrImagePull")}
	case "deaf":
		steps = []change{runs}
	case "crashing":
		steps = []change{runs, exits(4)}
	case "late-crashing":
		inherits := func(p *cluster.Pod) { runs(p); passes(p); resumes(p) }
		steps = []change{inherits, sidecar(func(s *cluster.ContainerStatus) { s.Started = false }), exits(4)}
	}
	f.kubelet[before.Metadata.Name] = steps
}

func keepsLeases(image string, p cluster.Pod) bool {
	return image != "forgetful" &&
		(p.SidecarEnv("HOLDFAST_STATE") != "" || image != "volume-only" && p.SidecarEnv("HOLDFAST_SHARED_MEMORY") != "")
}

func (f *fake) RequestHandOver(holder cluster.Pod, lock, successor string) error {
	defer f.locked()()
	f.kubelet[holder.Metadata.Name] = []change{
		reports(lock, "Campaigning", ""),
		func(*cluster.Pod) { reports(lock, "Held", holder.FencingToken(lock)+"1")(f.find(successor)) },
	}
	if f.isOutrun {
		f.kubelet[holder.Metadata.Name][1] = func(*cluster.Pod) { f.share(&cluster.Term{Pod: "a-1", Cluster: "fra", FencingToken: 8}) }
	}
	return f.call("hand %s from %s to %s", lock, holder.Metadata.Name, successor)
}

func (f *fake) RemoveHandOverRequest(cluster.Pod, string) error {
	defer f.locked()()
	return f.call("remove the request")
}

func (f *fake) CreatePod(_ string, manifest cluster.Object, dryRun bool) (cluster.Pod, error) {
	defer f.locked()()
	if dryRun {
		return pod("dry-run", "", image("v2")), f.before("ask the webhook")
	}
	var check cluster.Pod
	check.Metadata.Name = manifest["metadata"].(cluster.Object)["name"].(string)
	status := cluster.ContainerStatus{Name: "check"}
	container := manifest["spec"].(cluster.Object)["containers"].([]cluster.Object)[0]
	switch container["image"] {
	case "volume-only":
		status.Started = !slices.ContainsFunc(container["env"].([]cluster.Object), func(v cluster.Object) bool {
			return v["name"] == "HOLDFAST_START" && v["value"] == "Immediately"
		})
		if !status.Started {
			status.State.Terminated = &cluster.ContainerTerminated{ExitCode: 2, Message: `HOLDFAST_START is "Immediately"; set Always or WhenHeld`}
		}
	case "missing":
		status.State.Waiting = &cluster.ContainerWaiting{Reason: "ErrImagePull", Message: "not found"}
	case "deaf":
		status.State.Running = &cluster.ContainerRunning{}
	case "crashing":
		status.State.Terminated = &cluster.ContainerTerminated{ExitCode: 2, Message: "unknown option"}
	case "forgetful":
		status.State.Terminated = &cluster.ContainerTerminated{ExitCode: 2, Message: "mount the locks' Secrets there, or set HOLDFAST_LOCKS"}
	default:
		status.Started = true
	}
	check.Status.ContainerStatuses = []cluster.ContainerStatus{status}
	f.checks[check.Metadata.Name] = check
	return check, f.before("create a check")
}

func (f *fake) DeletePod(p cluster.Pod) error {
	defer f.locked()()
	f.kubelet[p.Metadata.Name] = []change{func(p *cluster.Pod) {
		*p = pod(p.Metadata.Name+"new", p.Metadata.Annotations[cluster.LocksAnnotation], waiting, image("v2"))
	}}
	return f.call("delete %s", p.Metadata.Name)
}

func (f *fake) DeletePodByName(_, name string) error {
	defer f.locked()()
	delete(f.checks, name)
	return nil
}
