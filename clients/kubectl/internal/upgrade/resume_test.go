package upgrade

import (
	"strings"
	"testing"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

func TestHolderKeepsItsLockOnlyIfBothImagesResumeInItsKindOfPod(t *testing.T) {
	const current, older = "v1", "volume-only"
	volume := func(*cluster.Pod) {}
	both := variable("HOLDFAST_SHARED_MEMORY", "/dev/shm")
	for name, test := range map[string]struct {
		kind               change
		from, to, obstacle string
	}{
		"shared memory":                      {sharedMemory, current, "v2", ""},
		"shared memory, to an older image":   {sharedMemory, current, older, "the new image resumes no leases from shared memory"},
		"shared memory, from an older image": {sharedMemory, older, "v2", "its sidecar saves no leases in shared memory"},
		"shared memory, to the oldest image": {sharedMemory, current, "forgetful", "the new image resumes no leases from shared memory"},
		"volume, to an older image":          {volume, current, older, ""},
		"volume, from an older image":        {volume, older, "v2", ""},
		"both, to an older image":            {both, current, older, ""},
		"both, from an older image":          {both, older, "v2", ""},
		"neither":                            {released, current, "v2", "the pod has nowhere to save leases"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake(pod("a-1", "plain", test.kind, whenHeld, image(test.from), holds("plain")))

			out, err := f.upgrade(background, options{image: test.to})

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
		from, to := image(images[0]), images[1]
		// The name of the pod with the volume decides which kind is checked first.
		for _, withVolume := range []string{"a-1", "z-1"} {
			f := newFake(
				pod(withVolume, "other", from, holds("other")),
				pod("m-1", "plain", sharedMemory, from, holds("plain")), pod("m-2", "plain", sharedMemory, from))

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
		f := newFake(pod("a-1", "plain"), pod("a-2", "plain", sharedMemory), pod("a-3", "plain", released))

		f.mustUpgrade(t, options{image: to})

		assertLines(t, f.cannotResume, want...)
	}
}
