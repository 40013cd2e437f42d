package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

const (
	listOperatorPods = "list pods holdfast-system/*"
	oldTemplate      = `{"metadata":{"labels":{"helm.sh/chart":"1"}},"spec":{"containers":[{"image":"operator:1","env":[
		{"name":"HOLDFAST_SIDECAR_IMAGE","value":"v2"},{"name":"HOLDFAST_OWN_NODE_SET","value":"{}"},{"name":"HOLDFAST_CLUSTER_NODE_SET","value":"{}"}]}]}}`
)

// operatorWith returns the operator's Deployment or a ReplicaSet, with edits of its template.
func operatorWith(status string, edits ...string) object {
	return object{"metadata": object{"namespace": "holdfast-system", "name": "holdfast-operator"}, "status": json.RawMessage(status),
		"spec": object{"replicas": 2, "template": json.RawMessage(strings.NewReplacer(edits...).Replace(oldTemplate))}}
}

func TestCheckNamesTheValuesOfAnIncompleteRollout(t *testing.T) {
	const pending = "these values of the chart are not in effect: operator.image, operator.nodeSelector, sidecar.logLevel"
	edits := []string{`"operator:1"`, `"operator:2"`, `"containers"`, `"nodeSelector":{"a":"b"},"containers"`, `"helm.sh/chart":"1"`, `"helm.sh/chart":"2"`,
		`"env":[`, `"env":[{"name":"HOLDFAST_SIDECAR_LOG_LEVEL","value":"WARN"},`}
	const young, old = "11:59:30", "11:55:00"
	for _, c := range []struct{ condition, created, pod, obstacle string }{
		{"", young, `{}`, ""},
		{"", old, `{"conditions":[{"type":"Ready","status":"True"}]}`, ""},
		{"", old, `{}`, "pod new is not ready after 5 min"},
		{"", young, `{"conditions":[{"type":"PodScheduled","status":"False","message":"0/2 nodes"}]}`, "pod new cannot be scheduled: 0/2 nodes"},
		{"", young, `{"containerStatuses":[{"state":{"waiting":{"reason":"ErrImagePull"}}}]}`, "pod new cannot start: ErrImagePull"},
		{`{"type":"ReplicaFailure","status":"True","message":"no PriorityClass"}`, young, `{}`, "no PriorityClass"},
		{`{"type":"Progressing","status":"False","message":"timed out"}`, young, `{}`, "timed out"},
	} {
		pod := object{"metadata": object{"name": "new", "creationTimestamp": "2027-01-01T" + c.created + "Z"}, "status": json.RawMessage(c.pod)}
		f := newMock(t, healthyExample).on(listOperatorPods, listOf(pod)).
			on("list deployments*", listOf(operatorWith(`{"replicas":3,"updatedReplicas":1,"readyReplicas":2,"conditions":[`+c.condition+`]}`, edits...))).
			on("list replicasets*", listOf(operatorWith(`{"replicas":0}`, `"v2"`, `"v1"`), operatorWith(`{"replicas":2}`), operatorWith(`{"replicas":1}`, edits...)))
		if c.obstacle == "" {
			f.expectContains("check", 0, "--  operator  its rollout is in progress, so "+pending+"\n")
		} else {
			f.expectContains("check", 1, "!!  operator  its rollout is stuck, so "+pending+"; "+c.obstacle)
		}
	}
}

// An unknown variable would be reported as operator.extraEnv.
func TestCheckKnowsEachVariableOfTheChart(t *testing.T) {
	template := string(must(os.ReadFile("../../helm/holdfast/templates/operator/deployment.yaml")))
	for _, variable := range regexp.MustCompile(`name: (HOLDFAST_\w+)`).FindAllStringSubmatch(template, -1) {
		if name := variable[1]; name != "HOLDFAST_NAMESPACE" && name != "HOLDFAST_POD" { // These two never change.
			changed := operatorWith(`{"replicas":3,"readyReplicas":2}`, `"env":[`, fmt.Sprintf(`"env":[{"name":%q,"value":"shop"},`, name))
			newMock(t, healthyExample).on(listOperatorPods, listOf()).on("list deployments*", listOf(changed)).on("list replicasets*", listOf(operatorWith(`{"replicas":2}`)))
			if _, out := runPlugin(context.Background(), "check"); !strings.Contains(out, "are not in effect") || strings.Contains(out, "extraEnv") {
				t.Errorf("add %s to valueOfVariable:\n%s", name, out)
			}
		}
	}
}

func TestCheckNamesTheValueThatExcludesALock(t *testing.T) {
	with := func(edits ...string) *mockAPIServer {
		return newMock(t, healthyExample).on("list deployments*", listOf(operatorWith(`{"readyReplicas":2}`, edits...)))
	}
	watching := func(namespaces string) *mockAPIServer {
		return with(`"env":[`, `"env":[{"name":"HOLDFAST_WATCH_NAMESPACES","value":"`+namespaces+`"},`)
	}
	watching("bank,shop").expectContains("check", 0, "Everything is in order")
	f := watching("bank,shopping")
	f.expectContains("check", 1, "pay: the chart's watchNamespaces lacks this namespace", "error: 1 fault;")
	f.expectCalls("create")
	with("HOLDFAST_CLUSTER_NODE_SET", "OTHER").expectContains("check", 1, "pay: the chart's clusterNodeSet.enabled is false", "error: 1 fault;")
}

func TestCheckNamesClusterNodeSetIfAReplacementStops(t *testing.T) {
	stopped := nodeSetList(object{"type": "AllNodesVoting", "status": "False"}, object{"type": "UpToDate", "status": "False", "reason": "Replacing"})
	newMock(t, healthyExample).on("list redisnodesets*", stopped).expectContains("check", 1, "a change of the chart's clusterNodeSet does not reach the others")
}

func TestCheckFailsWhileARequiredSpreadIsNotEnforced(t *testing.T) {
	for suffix, code := range map[string]int{"": 0, "; spread: Required takes effect when each Redis node has a Kubernetes node of its own": 1} {
		set := nodeSetList(object{"type": "NodesSpread", "status": "False", "reason": "SingleMachine", "message": "Kubernetes node a runs all" + suffix})
		newMock(t, healthyExample).on("list redisnodesets*", set).expectContains("check", code, []string{"runs all", "clusterNodeSet.scheduling.spread"}[code])
	}
}
