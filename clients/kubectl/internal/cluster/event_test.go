package cluster

import (
	"os"
	"testing"
)

func TestEventOfAReleasedOperatorOpens(t *testing.T) {
	text, err := os.ReadFile("../../../../compatibility/822b3278/managed/Event.rollout-blocked.json")
	if err != nil {
		t.Fatal(err)
	}
	event := decode[ObjectEvent](t, string(text))
	if event.Reason != "RolloutBlocked" || event.InvolvedObject.Kind != "DistributedLock" {
		t.Errorf("got %+v", event)
	}
}
