package cluster

import (
	"os"
	"testing"
)

func TestEventOfAReleasedOperatorHasTheBlockingPodInItsField(t *testing.T) {
	text, err := os.ReadFile("../../../../compatibility/822b3278/managed/Event.rollout-blocked.json")
	if err != nil {
		t.Fatal(err)
	}
	event := decode[ObjectEvent](t, string(text))
	if pod := event.Related.Name; event.Reason != EventRolloutBlocked || pod != "legacy-1" {
		t.Errorf("got the reason %q and the pod %q", event.Reason, pod)
	}
}
