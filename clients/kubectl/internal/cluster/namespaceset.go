package cluster

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"time"
)

// IsOperatorCreatedAndUnedited reports whether this is the dedicated node set that the operator has created for a
// namespace, and nobody has changed its spec since.
func (s NodeSet) IsOperatorCreatedAndUnedited() bool {
	return s.Metadata.Labels["holdfast.dev/nodes"] == "own" && s.Metadata.Name == "own" && s.Metadata.Generation == 1
}

// PerNamespaceSetTemplate returns the node set that this operator would create for a namespace that has its own Redis
// nodes.
func (d Deployment) PerNamespaceSetTemplate() (set NodeSet, isKnown bool) {
	err := json.Unmarshal([]byte(d.envValue("HOLDFAST_OWN_NODE_SET")), &set.Spec)
	return set, err == nil
}

// FieldsDifferingFrom returns the sorted names of the spec fields in which this stored node set differs from wanted.
// The comparison applies the CRD's defaults, because wanted comes from PerNamespaceSetTemplate and lacks them.
func (s NodeSet) FieldsDifferingFrom(wanted NodeSet) []string {
	has, wants := s.Spec, wanted.Spec
	hasBudget := func(value *bool) bool { return value == nil || *value }
	lease := func(text string) time.Duration {
		duration, _ := time.ParseDuration(cmp.Or(text, "1m"))
		return duration
	}
	scheduling := func(fields map[string]any) map[string]any {
		all := map[string]any{"spread": "Preferred"}
		maps.Copy(all, fields)
		return all
	}
	differs := map[string]bool{
		"image":               has.Image != cmp.Or(wants.Image, has.Image),
		"nodes":               has.Nodes != cmp.Or(wants.Nodes, has.Nodes),
		"tls":                 usesTLS(has.TLS) != usesTLS(cmp.Or(wants.TLS, has.TLS)),
		"storage":             (has.Storage == nil) != (wants.Storage == nil),
		"maxLeaseDuration":    lease(has.MaxLeaseDuration) != lease(wants.MaxLeaseDuration),
		"scheduling":          !reflect.DeepEqual(scheduling(has.Scheduling), scheduling(wants.Scheduling)),
		"podLabels":           !maps.Equal(has.PodLabels, wants.PodLabels),
		"podAnnotations":      !maps.Equal(has.PodAnnotations, wants.PodAnnotations),
		"podDisruptionBudget": hasBudget(has.PodDisruptionBudget) != hasBudget(wants.PodDisruptionBudget),
	}
	maps.DeleteFunc(differs, func(_ string, isDifferent bool) bool { return !isDifferent })
	return slices.Sorted(maps.Keys(differs))
}
