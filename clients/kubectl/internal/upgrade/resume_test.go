package upgrade

import (
	"strings"
	"testing"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

func TestHolderKeepsItsLockOnlyIfBothImagesResumeInItsKindOfPod(t *testing.T) {
	const current, older = "v1", "volume-only"
	volume := func(*cluster.Pod) {}
	both := withSidecarEnv("HOLDFAST_SHARED_MEMORY", "/dev/shm")
	for name, test := range map[string]struct {
		kind               podChange
		from, to, obstacle string
	}{
		"shared memory":                      {withSharedMemory, current, "v2", ""},
		"shared memory, to an older image":   {withSharedMemory, current, older, "the new image resumes no leases from shared memory"},
		"shared memory, from an older image": {withSharedMemory, older, "v2", "its sidecar saves no leases in shared memory"},
		"shared memory, to the oldest image": {withSharedMemory, current, "forgetful", "the new image resumes no leases from shared memory"},
		"volume, to an older image":          {volume, current, older, ""},
		"volume, from an older image":        {volume, older, "v2", ""},
		"both, to an older image":            {both, current, older, ""},
		"both, from an older image":          {both, older, "v2", ""},
		"neither":                            {withoutStateVolume, current, "v2", "the pod has nowhere to save leases"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFakeCluster(newPod("a-1", "plain", test.kind, withStartWhenHeld, withSidecarImage(test.from), holding("plain")))

			out, err := f.runUpgrade(background, options{image: test.to})

			want, wantErr, wantCalls := "it still holds plain with token 7", error(nil), []string{"patch a-1 " + test.to}
			if test.obstacle != "" {
				want, wantErr, wantCalls = "its application runs on without plain, because "+test.obstacle+";", skippedPodsError(1), nil
			}
			assertLines(t, f.calls, wantCalls...)
			if err != wantErr || !strings.Contains(out, want) {
				t.Errorf("got %v and\n%s\nwant %v and %q", err, out, wantErr, want)
			}
		})
	}
}

func TestOneRunTellsBothKindsOfPodOnAMachineApart(t *testing.T) {
	for _, images := range [][2]string{{"v1", "volume-only"}, {"volume-only", "v2"}} {
		from, to := withSidecarImage(images[0]), images[1]
		// The name of the pod with the volume decides which kind is checked first.
		for _, withVolume := range []string{"a-1", "z-1"} {
			f := newFakeCluster(
				newPod(withVolume, "other", from, holding("other")),
				newPod("m-1", "plain", withSharedMemory, from, holding("plain")), newPod("m-2", "plain", withSharedMemory, from))

			out := f.mustUpgrade(t, options{image: to})

			want := []string{"patch m-2 " + to, "hand plain from m-1 to m-2", "remove the request", "patch m-1 " + to}
			if withVolume == "a-1" {
				want = append([]string{"patch a-1 " + to}, want...)
			} else {
				want = append(want, "patch z-1 "+to)
			}
			assertLines(t, f.calls, want...)
			if !strings.Contains(out, "it still holds other with token 7") {
				t.Error(out)
			}
		}
	}
}

func TestSidecarIsToldIfItsNextImageCannotResume(t *testing.T) {
	for to, want := range map[string][]string{"v2": nil, "volume-only": {"a-2"}, "forgetful": {"a-1", "a-2"}} {
		f := newFakeCluster(newPod("a-1", "plain"), newPod("a-2", "plain", withSharedMemory), newPod("a-3", "plain", withoutStateVolume))

		f.mustUpgrade(t, options{image: to})

		assertLines(t, f.cannotResumeLeases, want...)
	}
}
