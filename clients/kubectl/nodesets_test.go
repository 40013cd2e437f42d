package main

import (
	"strings"
	"testing"
)

func TestAnEventAboutRefusedValuesDoesNotCountAfterTheyAreCorrected(t *testing.T) {
	const message = "tls never changes"
	event := object{"involvedObject": object{"name": "cluster"}, "reason": "ConfigurationRefused", "message": message}
	newMock(t, healthyExample).on("list redisnodesets*", nodeSetList(condition("Configured", "True", "Applied"))).on("list events*", listOf(event))

	if code, out := runPlugin(t.Context(), "check"); code != 0 || strings.Contains(out, message) {
		t.Errorf("check gives %d:\n%s", code, out)
	}
}

func TestCheckNamesTheChartsValuesIfObjectsOfTheClustersSetAreRefused(t *testing.T) {
	newMock(t, healthyExample).on("list redisnodesets*", nodeSetList(condition("UpToDate", "False", "ObjectRefused")))

	if code, out := runPlugin(t.Context(), "check"); code != 1 || !strings.Contains(out, "clusterNodeSet") {
		t.Errorf("check gives %d:\n%s", code, out)
	}
}

func TestCheckNamesTheValuesThatANamespacesOwnSetLacks(t *testing.T) {
	const changed = `{"nodes":3,"image":"valkey:9","tls":"Enabled","podLabels":{"team":"a"},"podDisruptionBudget":false}`
	for _, each := range []struct {
		tls        string
		values     string
		generation int
		lacks      string
	}{
		{"Enabled", `{"nodes":3}`, 1, ""},
		{"Off", `{"nodes":3}`, 1, ""},
		{"Off", `{"tls":"Disabled","maxLeaseDuration":"60s","scheduling":{},"podDisruptionBudget":true}`, 1, ""},
		{"Off", changed, 1, "clusterNodeSet.image, clusterNodeSet.podDisruptionBudget, clusterNodeSet.podLabels, clusterNodeSet.tls"},
		{"Off", changed, 2, ""},
	} {
		stored := object{"nodes": 3, "image": "valkey:8", "tls": each.tls, "maxLeaseDuration": "1m", "scheduling": object{"spread": "Preferred"}}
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
