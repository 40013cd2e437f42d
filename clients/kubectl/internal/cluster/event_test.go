package cluster

import "testing"

func TestEventNamesTheBlockingPodInItsFieldOrElseInAReleasedMessage(t *testing.T) {
	for _, text := range []string{`{"related": {"name": "b"}, "message": "other words"}`, `{"message": "b keeps the lock"}`} {
		if pod := decode[ObjectEvent](t, text).BlockingPod(); pod != "b" {
			t.Errorf("%s: got %q", text, pod)
		}
	}
}
