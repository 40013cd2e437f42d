package cluster

import (
	"os"
	"testing"
)

func TestEventNamesTheBlockingPodInItsFieldOrElseInAReleasedMessage(t *testing.T) {
	for _, text := range []string{`{"related": {"name": "b"}, "message": "other words"}`, `{"message": "b keeps the lock"}`} {
		if pod := decode[ObjectEvent](t, text).RolloutBlockingPodName(); pod != "b" {
			t.Errorf("%s: got %q", text, pod)
		}
	}
}

func TestEventOfAReleasedOperatorHasTheBlockingPodInItsField(t *testing.T) {
	text, err := os.ReadFile("../../../../compatibility/822b3278/managed/Event.rollout-blocked.json")
	if err != nil {
		t.Fatal(err)
	}
	event := decode[ObjectEvent](t, string(text))
	event.Message = "" // Leaves the fallback nothing to find.
	if pod := event.RolloutBlockingPodName(); event.Reason != EventRolloutBlocked || pod != "legacy-1" {
		t.Errorf("got the reason %q and the pod %q", event.Reason, pod)
	}
}
