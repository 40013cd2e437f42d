package cluster

import (
	"encoding/json"
	"fmt"
	"testing"
)

func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func TestDegradedConcernsOnlyThePodsInItsField(t *testing.T) {
	const namesPods = "Redis contradicts what these pods report: a, b and 3 more; restart these pods"
	for _, example := range []struct {
		reason, message, pods string
		contradicts           bool
		fault                 string
	}{
		{"PodNotReporting", "other words", `["a", "b"]`, true, ""},
		{"PodNotReporting", namesPods, `["c"]`, false, ""},
		{"PodNotReporting", namesPods, `null`, false, ""},
		{"HolderIdle", "other words", `["b"]`, false, "other words"},
		{"HolderIdle", "pod b holds the lock, but it is idle", `["b"]`, false, "it is idle"},
		{"HolderIdle", "pod b holds the lock, but it is idle", `["a"]`, false, ""},
		{"ReadinessGateMissing", "these pods lack the readiness gate: b", `["b"]`, false, ""},
	} {
		lock := decode[Lock](t, fmt.Sprintf(
			`{"status": {"conditions": [{"type": "Degraded", "status": "True", "reason": %q, "message": %q}], "degradedPods": %s}}`,
			example.reason, example.message, example.pods))
		if contradicts, fault := lock.RedisContradictsSidecarReport("b"), lock.DegradedMessageForHolder("b"); contradicts != example.contradicts || fault != example.fault {
			t.Errorf("%+v: got %t and %q", example, contradicts, fault)
		}
	}
}
