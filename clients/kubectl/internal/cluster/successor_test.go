package cluster

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"testing"
)

func TestThePluginKnowsTheOperatorsCauses(t *testing.T) {
	source, err := os.ReadFile("../../../../operator/src/main/java/dev/holdfast/operator/lock/handover/HandoverCause.java")
	var declared []HandOverCause
	for _, constant := range regexp.MustCompile(`(?m)^    ([A-Z][A-Z0-9_]*)[(,;]`).FindAllSubmatch(source, -1) {
		declared = append(declared, HandOverCause(constant[1]))
	}
	if !slices.Equal(declared, []HandOverCause{CauseUnready, CauseCordon, CauseRollout, CausePreference}) {
		t.Errorf("HandoverCause has %v, and each needs a warning in hand-over: %v", declared, err)
	}
}

func TestEachFieldOfASuccessorIsInTheResource(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/resources.md")
	for field := range reflect.TypeFor[Successor]().Fields() {
		if !regexp.MustCompile("(?i)`successors\\[]\\." + field.Name + "`").Match(page) {
			t.Errorf("the generated reference has no status.successors[].%s: %v", field.Name, err)
		}
	}
}
