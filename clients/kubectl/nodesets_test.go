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
		{"the value is reverted", current, nodeSetList(applied), false},
		{"the release is rolled back to 0.0.7", current, nodeSetList(), false},
		{"0.0.7 is upgraded with corrected values", released, nodeSetList(applied), false},
		{"0.0.7 runs", released, nodeSetList(), true},
	} {
		event := object{"involvedObject": object{"name": "cluster"}, "reason": "ConfigurationRefused", "message": each.message}
		newMock(t, healthyExample).on("list redisnodesets*", each.set).on("list events*", listOf(event))

		if code, out := runPlugin(t.Context(), "check"); code != 0 || strings.Contains(out, current) != each.isShown {
			t.Errorf("%s: check gives %d:\n%s", each.name, code, out)
		}
	}
}

func TestCheckNamesTheChartsValuesIfObjectsOfTheClustersSetAreRefused(t *testing.T) {
	newMock(t, healthyExample).on("list redisnodesets*", nodeSetList(condition("UpToDate", "False", "ObjectRefused")))

	if code, out := runPlugin(t.Context(), "check"); code != 1 || !strings.Contains(out, "clusterNodeSet") {
		t.Errorf("check gives %d:\n%s", code, out)
	}
}

func TestCheckNamesTheValuesThatANamespacesOwnSetLacks(t *testing.T) {
	stored := object{"nodes": 3, "image": "valkey:8", "tls": "Off", "maxLeaseDuration": "1m", "scheduling": object{"spread": "Preferred"}}
	const changed = `{"nodes":3,"image":"valkey:9","tls":"Enabled","podLabels":{"team":"a"},"podDisruptionBudget":false}`
	for _, each := range []struct {
		values     string
		generation int
		lacks      string
	}{
		{`{"nodes":3}`, 1, ""},
		{`{"tls":"Disabled","maxLeaseDuration":"60s","scheduling":{},"podDisruptionBudget":true}`, 1, ""},
		{changed, 1, "clusterNodeSet.image, clusterNodeSet.podDisruptionBudget, clusterNodeSet.podLabels, clusterNodeSet.tls"},
		{changed, 2, ""},
	} {
		own := object{
			"metadata": object{"namespace": "shop", "name": "own", "generation": each.generation, "labels": object{"holdfast.dev/nodes": "own"}},
			"spec":     stored, "status": object{"conditions": []object{condition("Ready", "True", ""), condition("AllNodesVoting", "True", "")}},
		}
		env := []object{{"name": "HOLDFAST_OWN_NODE_SET", "value": each.values}, {"name": "HOLDFAST_CLUSTER_NODE_SET", "value": each.values}}
		deployment := object{"spec": object{"replicas": 1, "template": object{"spec": object{"containers": []object{{"env": env}}}}}, "status": object{"readyReplicas": 1}}
		newMock(t, healthyExample).on("list redisnodesets*", listOf(own)).on("list deployments*", listOf(deployment))

		code, out := runPlugin(t.Context(), "check")

		_, rest, _ := strings.Cut(out, "lacks the current ")
		if lacks, _, _ := strings.Cut(rest, "\n"); code != 0 || lacks != each.lacks {
			t.Errorf("%s in generation %d: check gives %d:\n%s", each.values, each.generation, code, out)
		}
	}
}
