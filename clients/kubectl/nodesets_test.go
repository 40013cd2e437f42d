package main

import (
	"strings"
	"testing"
)

func TestAnEventAboutRefusedValuesCountsOnlyWithAnOperatorThatHasNoCondition(t *testing.T) {
	const current, released = "tls never changes", "tls never changes; the old configuration stays"
	applied := condition("Configured", "True", "Applied")
	for _, each := range []struct {
		name, message string
		set           object
		isShown       bool
	}{
		{"the value is reverted", current, nodeSet(applied), false},
		{"the release is rolled back to 0.0.7", current, nodeSet(), false},
		{"0.0.7 is upgraded with corrected values", released, nodeSet(applied), false},
		{"0.0.7 runs", released, nodeSet(), true},
	} {
		event := object{"involvedObject": object{"name": "cluster"}, "reason": "ConfigurationRefused", "message": each.message}
		newMock(t, healthy).on("list redisnodesets*", each.set).on("list events*", items(event))

		if code, out := execute(t.Context(), "check"); code != 0 || strings.Contains(out, current) != each.isShown {
			t.Errorf("%s: check gives %d:\n%s", each.name, code, out)
		}
	}
}
