package main

import (
	"encoding/json"
	"strings"
	"testing"
)

func withImage[T any](pods T, image string) T {
	return withJSONReplacements(pods, `"v2"`, `"`+image+`"`)
}

func operatorDeploymentList(ready int) object {
	spec := json.RawMessage(`{"replicas":2,"template":{"spec":{"containers":[{"env":[{"name":"HOLDFAST_SIDECAR_IMAGE","value":"v2"},
		{"name":"HOLDFAST_CLUSTER_NODE_SET","value":"{}"}]}]}}}`)
	return listOf(object{"metadata": object{"namespace": "holdfast-system"}, "spec": spec, "status": object{"readyReplicas": ready}})
}

func webhookList(caBundle string) object {
	return listOf(object{"webhooks": []object{{"name": "inject.holdfast.dev", "clientConfig": object{"caBundle": caBundle}}}})
}

func nodeSetList(conditions ...object) object {
	conditions = append(conditions, object{"type": "Ready", "status": "True"}, object{"type": "AllNodesVoting", "status": "True"})
	return listOf(object{"metadata": object{"namespace": "holdfast-system", "name": "cluster"}, "status": object{"conditions": conditions}})
}

func nodeListWithKubelet(version string) object {
	return listOf(object{"metadata": object{"name": "node1"}, "status": object{"nodeInfo": object{"kubeletVersion": version}}})
}

func TestCheckOfASoundInstallation(t *testing.T) {
	newMock(t, healthyExample).expectExactOutput("check -A", 0, `
ok  CRDs      the cluster knows DistributedLocks and RedisNodeSets
ok  operator  2 of 2 replicas ready
ok  operator  operator-1 leads
ok  webhook   it is registered, with a caBundle
ok  webhook   it gives a new pod its sidecar
ok  nodes     all Redis nodes vote in holdfast-system/cluster
ok  locks     1 in use, 0 idle
ok  pods      3 with locks and without a fault
ok  sidecars  all have the image v2
ok  kubelets  none has a version with a known fault

Everything is in order in all namespaces.
`)
}

func TestCheckIgnoresTheLeaseOfAnEarlierInstallation(t *testing.T) {
	earlier := operatorLeaseList("11:00:00")["items"].([]object)[0]
	current := withJSONReplacements(operatorLeaseList("12:00:00")["items"].([]object)[0], "holdfast-system", "platform", "operator-1", "operator-2")
	newMock(t, healthyExample).on("list leases*", listOf(earlier, current)).expectContains("check -A", 0, "operator-2 leads")
}

func TestCheckCallsNothingFineThatItCouldNotRead(t *testing.T) {
	lock, _ := loadExample(t, "no pods")
	f := newMock(t, "no pods").on("*", forbidden).on("list distributedlocks*", listOf(lock))
	f.expectContains("status", 0, "no fault is visible", "??  pay ", "??  unknown  operator, webhook, nodes, workloads, pods; see")
	f.expectExactOutput("check", 0, `
??  operator   you may not read its Deployment
??  operator   you may not read its Lease
??  webhook    you may not read its configuration
??  webhook    whether it answers; trying that needs the right to create pods
??  nodes      you may not read the RedisNodeSets of namespace shop
??  nodes      you may not read the RedisNodeSet of the cluster's Redis
??  workloads  you may not read the Events of namespace shop
??  pods       you may not read the pods of namespace shop
??  kubelets   you may not read their versions

No fault was found in namespace shop, but the lines with ?? were not checked.
`)
}

func TestCheckSaysWhatToDo(t *testing.T) {
	_, pods := loadExample(t, "no sidecar")
	_, sick := loadExample(t, "the health check fails")
	pods = append(pods, withImage(withJSONReplacements(sick[0], "pay-a", "pay-c"), "v1"), withImage(withJSONReplacements(sick[0], "pay-a", "mail", `locks":"pay`, `locks":"gone`), "v2"))
	f := newMock(t, "the health check fails").on("list pods*", listOf(pods...))
	f.on("list leases*", operatorLeaseList("11:50:00")).on("list deployments*", operatorDeploymentList(1)).on("list mutating*", webhookList("")).
		on("list redisnodesets*", nodeSetList(
			object{"type": "AllNodesVoting", "status": "False", "message": "2 of 3 Redis nodes vote"},
			object{"type": "NodesSpread", "status": "False", "reason": "MajorityOnOneMachine", "message": "node1 runs 2 nodes"},
			object{"type": "UpToDate", "status": "False", "reason": "Replacing", "message": "replacing a node"})).
		expectExactOutput("check", 1, `
!!  operator  1 of 2 replicas ready
                kubectl -n holdfast-system describe pods -l app.kubernetes.io/component=operator
!!  operator  no replica has led for 10 min, so the status of locks is old
                kubectl -n holdfast-system logs -l app.kubernetes.io/component=operator
!!  webhook   its configuration has no caBundle, so the API server does not trust it
                See docs/install.md#the-webhooks-certificate
!!  nodes     holdfast-system/cluster: 2 of 3 Redis nodes vote; until all Redis nodes vote, a change of the chart's clusterNodeSet does not reach the others
                kubectl -n holdfast-system describe rns cluster
!!  nodes     holdfast-system/cluster: node1 runs 2 nodes
                kubectl -n holdfast-system describe rns cluster
!!  locks     pay: 1 of 3 pods: the pod has no sidecar, because its template lacks the label holdfast.dev/inject: "true"
!!  pods      pay-b: the pod has no sidecar, because the webhook did not add one
                kubectl -n shop delete pod pay-b
!!  pods      pay-c: its application does not answer GET :8080/healthz
                kubectl -n shop logs pay-c
!!  pods      mail: it names the lock gone, which does not exist
                Apply the lock, or correct the annotation holdfast.dev/locks
--  nodes     holdfast-system/cluster: replacing a node
                kubectl -n holdfast-system describe rns cluster
--  sidecars  1 of 2 have another image than v2: pay-c
                kubectl holdfast upgrade --dry-run -n shop
ok  CRDs      the cluster knows DistributedLocks and RedisNodeSets
ok  kubelets  none has a version with a known fault

error: 9 faults; the lines with !! say what to do
`)
}

func TestCheckTriesTheWebhook(t *testing.T) {
	for answer, code := range map[string]int{
		`pods "x" is forbidden: ValidatingAdmissionPolicy 'holdfast-injected' with binding 'holdfast-injected' denied request`: 1,
		`pods "x" is forbidden: exceeded quota`: 0,
	} {
		newMock(t, healthyExample).on("create*", badRequest(answer))
		assertRun(t, "check", code, []string{"??  webhook   whether it answers; the dry run", "!!  webhook   it does not give a new pod"}[code])
	}
}

func TestCheckMentionsALockThatKeepsTheQuarantineLong(t *testing.T) {
	set := withJSONReplacements(nodeSetList(), `"status":{"conditions"`, `"spec":{"maxLeaseDuration":"1m"},"status":{"conditions"`)
	const inherited = `,"status":{"conditions":[{"type":"LeaseLimitInherited","status":"True"}]}`
	for spec, remark := range map[string]string{
		`{"mode":"Mutex","leaseDuration":"10s"}`:                          "",
		`{"mode":"Mutex","leaseDuration":"40s"}`:                          "at 40s",
		`{"mode":"Mutex","leaseDuration":"10s"}` + inherited:              "at 1m0s, so two Redis restarts can stop all locks of the namespace for that long\n                Set its maxLeaseDuration",
		`{"mode":"Shards","leaseDuration":"20s","lockDelay":"5s"}`:        "at 45s",
		`{"mode":"Mutex","leaseDuration":"10s","maxLeaseDuration":"10s"}`: "",
		`{"mode":"Mutex","leaseDuration":"10s","nodeSet":"own"}`:          "",
	} {
		var lock object
		if err := json.Unmarshal([]byte(`{"metadata":{"namespace":"shop","name":"pay"},"spec":`+spec+`}`), &lock); err != nil {
			t.Fatal(err)
		}
		newMock(t, "no pods").on("list distributedlocks*", listOf(lock)).on("list redisnodesets*", set)
		_, out := runPlugin(t.Context(), "check", "-A")
		if strings.Contains(out, "this lock keeps the quarantine of its namespace "+remark) != (remark != "") {
			t.Errorf("%s:\n%s", spec, out)
		}
	}
}

// podOnNode1 has a sidecar that runs under holdfast-run, and an application that has not started.
func podOnNode1(metadata object, start string, initContainers ...object) object {
	metadata["namespace"], metadata["name"] = "shop", "pay-x"
	metadata["annotations"] = object{"holdfast.dev/locks": "pay", "holdfast.dev/start": start}
	sidecar := object{"name": "holdfast", "image": "v2", "env": []object{{"name": "HOLDFAST_START", "value": start}}}
	return object{"metadata": metadata, "spec": object{"nodeName": "node1", "initContainers": append([]object{sidecar}, initContainers...)},
		"status": json.RawMessage(`{"initContainerStatuses":[{"name":"holdfast","state":{"running":{}}},{"name":"holdfast-wait","containerID":"c"}],
			"conditions":[{"type":"holdfast.dev/pay","status":"False","reason":"Campaigning","message":"with holdfast-run, it campaigns"}]}`)}
}

func TestCheckNamesKubeletsWithKnownFaults(t *testing.T) {
	const sound, unguarded = "ok kubelets none has", "!! pods pay-x: it lacks the init container holdfast-wait"
	for _, c := range []struct {
		version string
		pod     object
		want    string
	}{
		{"v1.34.9", podOnNode1(object{}, "WhenHeld"), sound},
		{"v1.35.0", podOnNode1(object{}, "Always"), "!! kubelets node1: a restarted kubelet"},
		{"v1.35.3-gke.1", podOnNode1(object{}, "Immediately"), "-- kubelets node1: a restarted kubelet"},
		{"v1.35.4+k3s1", podOnNode1(object{}, "WhenHeld"), unguarded},
		{"v1.36.0", podOnNode1(object{}, "WhenHeld", object{"name": "holdfast-wait"}), sound},
	} {
		newMock(t, healthyExample).on("list pods*", listOf(c.pod)).on("list nodes /", nodeListWithKubelet(c.version))
		_, out := runPlugin(t.Context(), "check")
		out = strings.Join(strings.Fields(out), " ")
		if !strings.Contains(out, c.want) || strings.Contains(out, unguarded) != (c.want == unguarded) {
			t.Errorf("%s: %s", c.version, out)
		}
	}
}

func TestCheckNamesWorkloadsWhoseRolloutsDoNotHandOver(t *testing.T) {
	for label, isNamed := range map[string]bool{"rollouts-pod-template-hash": true, "pod-template-hash": false} {
		owners := []object{{"kind": "ReplicaSet", "name": "web-5f9b", "controller": true}}
		pod := podOnNode1(object{"labels": object{label: "5f9b"}, "ownerReferences": owners}, "Always")
		newMock(t, healthyExample).on("list pods*", listOf(pod))
		_, out := runPlugin(t.Context(), "check")
		if strings.Contains(out, "web: this Rollout does not hand pay to its new pods first") != isNamed {
			t.Errorf("%s:\n%s", label, out)
		}
	}
}
