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

func TestDegradedNamesAPodInItsFieldOrElseInAReleasedMessage(t *testing.T) {
	const released = "Redis contradicts what these pods report: a, b and 3 more; restart these pods"
	for _, example := range []struct {
		reason, message, pods string
		contradicts           bool
		fault                 string
	}{
		{"PodNotReporting", "other words", `["a", "b"]`, true, ""},
		{"PodNotReporting", released, `["c"]`, false, ""},
		{"PodNotReporting", released, `null`, true, ""},
		{"HolderIdle", "other words", `["b"]`, false, "other words"},
		{"HolderIdle", "pod b holds the lock, but it is idle", `["b"]`, false, "it is idle"},
		{"HolderIdle", "pod b holds the lock, but it is idle", `["a"]`, false, ""},
		{"HolderIdle", "pod b holds the lock, but it is idle", `null`, false, "it is idle"},
		{"HolderIdle", "pod a holds the lock, but it is idle: b", `null`, false, ""},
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
