package upgrade

import (
	"strings"
	"testing"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

var podsThatSaveLeases = map[string]podChange{
	"volume": func(*cluster.Pod) {}, "shared memory": withSharedMemory, "both": withSidecarEnv("HOLDFAST_SHARED_MEMORY", "/dev/shm"),
}

func TestHolderKeepsItsLockIfItsPodCanSaveLeases(t *testing.T) {
	for name, kind := range podsThatSaveLeases {
		f := newFakeCluster(newPod("a-1", "plain", kind, holding("plain")))

		out := f.mustUpgrade(t, options{})

		assertLines(t, f.calls, "patch a-1 v2")
		if !strings.Contains(out, "it still holds plain with token 7") {
			t.Errorf("%s: %s", name, out)
		}
	}
}

func TestWhenHeldHolderWithoutStopIsLeftAlone(t *testing.T) {
	f := newFakeCluster(newPod("a-1", "plain", withStartWhenHeld, holding("plain")))

	out, err := f.runUpgrade(background, options{})

	assertLines(t, f.calls)
	if err != skippedPodsError(1) || !strings.Contains(out, "without holdfast.dev/on-lost: Stop") {
		t.Errorf("got %v and\n%s", err, out)
	}
}

func TestNoPodChangesFromOrToAnImageThatCannotResumeLeases(t *testing.T) {
	for name, kind := range podsThatSaveLeases {
		for _, old := range []string{"forgetful", "volume-only"} {
			for _, test := range []struct{ from, to, advice string }{
				{"v1", old, "too old to resume leases"},
				{old, "v2", "shop/b-1 runs this image, which is too old to be replaced in place, because it may not save its leases; " +
					"run kubectl -n shop rollout restart deployment/b"},
			} {
				t.Run(name+" from "+test.from+" to "+test.to, func(t *testing.T) {
					f := newFakeCluster(newPod("a-1", "other"), newPod("b-1", "plain", kind, withSidecarImage(test.from), holding("plain")))

					_, err := f.runUpgrade(background, options{image: test.to, acceptedRisks: []risk{riskNoHolder, riskLostKeys}})

					assertError(t, err, old+" does not start", "exit code 2", test.advice, "No pod was changed")
					assertLines(t, f.calls)
					if err != nil && strings.Contains(err.Error(), "--skip-image-check") || len(f.checkPods) > 0 {
						t.Errorf("got %v, and these checks are left: %v", err, f.checkPods)
					}
				})
			}
		}
	}
}
