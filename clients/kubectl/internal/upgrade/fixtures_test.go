package upgrade

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

var startTime = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

type podChange = func(*cluster.Pod)

// newPod returns a Ready pod that can save its leases, and campaigns for its locks. A pod named "pay-1" belongs to the
// Deployment "pay".
func newPod(name, locks string, changes ...podChange) cluster.Pod {
	var p cluster.Pod
	workload, _, _ := strings.Cut(name, "-")
	p.Metadata = cluster.Metadata{
		Name: name, Namespace: "shop", UID: "uid-" + name,
		Labels:          map[string]string{"pod-template-hash": "abc"},
		Annotations:     map[string]string{cluster.LocksAnnotation: locks},
		OwnerReferences: []cluster.OwnerReference{{Kind: "ReplicaSet", Name: workload + "-abc", Controller: true}},
	}
	p.Spec.NodeName = "node1"
	p.Spec.InitContainers = []cluster.Container{{Name: cluster.SidecarName, Image: "v1", Env: []cluster.EnvVar{
		{Name: "HOLDFAST_LOCKS", Value: "/etc/holdfast-locks"}, {Name: "HOLDFAST_STATE", Value: "/state"},
	}}}
	p.Status.InitContainerStatuses = []corev1.ContainerStatus{{
		Name: cluster.SidecarName, ContainerID: "first", Started: new(true), State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(startTime)}},
	}}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", ContainerID: "app"}}
	withReadiness("True")(&p)
	for _, lock := range p.LockNames() {
		withLockCondition(lock, "Campaigning", "")(&p)
	}
	for _, c := range changes {
		c(&p)
	}
	return p
}

func setCondition(p *cluster.Pod, condition cluster.Condition) {
	others := slices.DeleteFunc(slices.Clone(p.Status.Conditions), func(c cluster.Condition) bool { return c.Type == condition.Type })
	p.Status.Conditions = append(others, condition)
}

func withReadiness(status cluster.ConditionStatus) podChange {
	return func(p *cluster.Pod) {
		setCondition(p, cluster.Condition{Type: "Ready", Status: status})
		setCondition(p, cluster.Condition{Type: "ContainersReady", Status: status})
	}
}

func withClosedReadinessGate(p *cluster.Pod) {
	setCondition(p, cluster.Condition{Type: "Ready", Status: "False", Reason: "ReadinessGatesNotReady"})
}

func withLockCondition(lock, reason, token string) podChange {
	return func(p *cluster.Pod) {
		c := cluster.Condition{Type: "holdfast.dev/" + lock, Status: "False", Reason: cluster.Reason(reason)}
		c.LastTransitionTime = p.SidecarStatus().State.Running.StartedAt.Time
		if token != "" {
			c.Status, c.Message = "True", "holds "+lock+" with fencing token "+token
		}
		setCondition(p, c)
	}
}

func holding(lock string) podChange { return withLockCondition(lock, "Held", "7") }

// holdingShards makes the pod report that it owns shards. The report has no fencing token, because each shard has its
// own.
func holdingShards(p *cluster.Pod) {
	setCondition(p, cluster.Condition{Type: "holdfast.dev/shards", Status: "True", Reason: "Held", Message: "holds 2 of 4 shards of shards",
		LastTransitionTime: p.SidecarStatus().State.Running.StartedAt.Time})
}

func withSidecarImage(name string) podChange {
	return func(p *cluster.Pod) {
		p.Spec.InitContainers = slices.Clone(p.Spec.InitContainers)
		p.Spec.InitContainers[0].Image = name
	}
}

func withSidecarStatus(edit func(*corev1.ContainerStatus)) podChange {
	return func(p *cluster.Pod) {
		p.Status.InitContainerStatuses = slices.Clone(p.Status.InitContainerStatuses)
		edit(&p.Status.InitContainerStatuses[0])
	}
}

func withSidecarWaiting(reason string) podChange {
	return withSidecarStatus(func(s *corev1.ContainerStatus) {
		s.Started, s.State = new(false), corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}
	})
}

// withoutStateVolume removes the sidecar's variable HOLDFAST_STATE.
func withoutStateVolume(p *cluster.Pod) { p.Spec.InitContainers[0].Env = p.Sidecar().Env[:1] }

func withSidecarEnv(name, value string) podChange {
	return func(p *cluster.Pod) {
		p.Spec.InitContainers[0].Env = append(p.Sidecar().Env, cluster.EnvVar{Name: name, Value: value})
	}
}

// withSharedMemory makes the pod save its leases in shared memory instead of a volume.
func withSharedMemory(p *cluster.Pod) {
	withoutStateVolume(p)
	withSidecarEnv("HOLDFAST_SHARED_MEMORY", "/dev/shm")(p)
}

func withStartWhenHeld(p *cluster.Pod) {
	p.Spec.InitContainers[0].Env = append(p.Sidecar().Env, cluster.EnvVar{Name: "HOLDFAST_START", Value: "WhenHeld"})
}

func withRuntimeClass(name string) func(*cluster.Pod) {
	return func(p *cluster.Pod) { p.Spec.RuntimeClassName = &name }
}

func withStopOnLoss(p *cluster.Pod) {
	p.Spec.InitContainers[0].Env = append(p.Sidecar().Env, cluster.EnvVar{Name: "HOLDFAST_STOP_WITHIN", Value: "12s"})
}

func waitingForLock(p *cluster.Pod) {
	withStartWhenHeld(p)
	withReadiness("False")(p)
	p.Status.InitContainerStatuses[0].Started = new(false)
	p.Status.ContainerStatuses[0].ContainerID = ""
}

func ownedByJob(p *cluster.Pod) { p.Metadata.OwnerReferences[0].Kind = "Job" }

func onNode(node string) podChange { return func(p *cluster.Pod) { p.Spec.NodeName = node } }

// testLocks returns the locks that all tests use. Each name says what is special about that lock.
func testLocks() []cluster.Lock {
	var all []cluster.Lock
	for _, name := range []string{"plain", "other", "short", "service", "gate", "keys", "shards"} {
		var lock cluster.Lock
		lock.Metadata = cluster.Metadata{Name: name, Namespace: "shop"}
		lock.Spec.Mode, lock.Spec.LeaseDuration = "Leader", "10s"
		switch name {
		case "short":
			lock.Spec.LeaseDuration = "9s"
		case "service":
			lock.Spec.Exposure.Service = &cluster.Service{}
		case "shards":
			lock.Spec.Mode = "Shards"
		case "gate":
			lock.Spec.Exposure.ReadinessGate = "Holder"
		case "keys":
			lock.Spec.Mode = "Mutex"
		}
		all = append(all, lock)
	}
	return all
}

func assertLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got\n  %s\nwant\n  %s", strings.Join(got, "\n  "), strings.Join(want, "\n  "))
	}
}

func assertError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("got the error %v, want one with %q", err, part)
		}
	}
}
