package main

import "testing"

// asAdministrator adds an installation without a fault.
func asAdministrator(f *fake) *fake {
	_, pods := example(f.T, healthy)
	return f.on("get leases*", lease("11:59:59")).on("explain*", object{}).on("create*--dry-run=server*", withImage(pods[0], "v2")).
		on("get deployments*", operator(2)).on("get mutating*", webhook("abc")).on("get redisnodesets*", nodeSet())
}

func withImage[T any](pods T, image string) T {
	return edited(pods, `[{"name":"holdfast"}]`, `[{"name":"holdfast","image":"`+image+`"}]`)
}

func operator(ready int) object {
	return items(object{"metadata": object{"namespace": "holdfast-system"}, "spec": object{"replicas": 2}, "status": object{"readyReplicas": ready}})
}

func webhook(caBundle string) object {
	return items(object{"webhooks": []object{{"name": "inject.holdfast.dev", "clientConfig": object{"caBundle": caBundle}}}})
}

func nodeSet(conditions ...object) object {
	conditions = append(conditions, object{"type": "Ready", "status": "True"}, object{"type": "AllNodesVoting", "status": "True"})
	return items(object{"metadata": object{"namespace": "holdfast-system", "name": "cluster"}, "status": object{"conditions": conditions}})
}

func TestCheckOfASoundInstallation(t *testing.T) {
	_, pods := example(t, healthy)
	f := asAdministrator(newFake(t, healthy))
	f.on("get pods*", items(withImage(pods, "v2")...)).expect("check -A", 0, `
ok  CRDs      the cluster knows DistributedLocks and RedisNodeSets
ok  operator  operator-1 leads
ok  operator  2 of 2 replicas ready
ok  webhook   it is registered, with a caBundle
ok  webhook   it gives a new pod its sidecar
ok  nodes     all nodes vote in holdfast-system/cluster
ok  locks     1 in use, 0 idle
ok  pods      3 with locks and without a fault
ok  sidecars  all have the image v2

Everything is in order in all namespaces.
`)
}

func TestCheckCallsNothingFineThatItCouldNotRead(t *testing.T) {
	f := newFake(t, "no pods").on("get pods*", forbidden)
	f.expect("check", 0, `
??  CRDs      you may not read their schema
??  operator  you may not read its Lease
??  operator  you may not read its Deployment
??  webhook   you may not read its configuration
??  webhook   whether it answers; trying that needs the right to create pods
??  nodes     you may not read the RedisNodeSets of namespace shop
??  nodes     you may not read the RedisNodeSet of the cluster's Redis
??  locks     pay: whether a pod should hold it
??  pods      you may not read the pods of namespace shop

No fault was found in namespace shop, but the lines with ?? were not checked.
`)
}

func TestCheckSaysWhatToDo(t *testing.T) {
	_, pods := example(t, "no sidecar")
	_, sick := example(t, "the health check fails")
	pods = append(pods, withImage(edited(sick[0], "pay-a", "pay-c"), "v1"), withImage(edited(sick[0], "pay-a", "mail", `locks":"pay`, `locks":"gone`), "v2"))
	f := asAdministrator(newFake(t, "the health check fails")).on("get pods*", items(pods...))
	f.on("get leases*", lease("11:50:00")).on("get deployments*", operator(1)).on("get mutating*", webhook("")).
		on("explain*", failure(`error: field "suspend" does not exist`)).
		on("get redisnodesets*", nodeSet(
			object{"type": "AllNodesVoting", "status": "False", "message": "2 of 3 nodes vote"},
			object{"type": "NodesSpread", "status": "False", "reason": "MajorityOnOneMachine", "message": "node1 runs 2 nodes"},
			object{"type": "UpToDate", "status": "False", "reason": "Replacing", "message": "replacing a node"})).
		expect("check", 1, `
!!  operator  no replica has led for 10 min, so the status of locks is old
                kubectl -n holdfast-system logs -l app.kubernetes.io/component=operator
!!  operator  1 of 2 replicas ready
                kubectl -n holdfast-system describe pods -l app.kubernetes.io/component=operator
!!  webhook   its configuration has no caBundle, so the API server does not trust it
                See docs/install.md#the-webhooks-certificate
!!  nodes     holdfast-system/cluster: 2 of 3 nodes vote
                kubectl -n holdfast-system describe rns cluster
!!  nodes     holdfast-system/cluster: node1 runs 2 nodes
                kubectl -n holdfast-system describe rns cluster
!!  locks     pay: 1 of 3 pods: the pod has no sidecar, because its template lacks the label holdfast.dev/inject: "true"
!!  pods      pay-a: the pod has no sidecar, because its template lacks the label holdfast.dev/inject: "true"
!!  pods      pay-b: the pod has no sidecar, because the webhook did not add one
                kubectl -n shop delete pod pay-b
!!  pods      pay-c: its application does not answer GET :8080/healthz
                kubectl -n shop logs pay-c
!!  pods      mail: it names the lock gone, which does not exist
                Apply the lock, or correct the annotation holdfast.dev/locks
--  CRDs      they are older than this plugin, so locks cannot pause and keep no history
                See docs/upgrade.md
--  nodes     holdfast-system/cluster: replacing a node
                kubectl -n holdfast-system describe rns cluster
--  sidecars  1 of 2 have another image than v2: pay-c
                kubectl holdfast upgrade --dry-run -n shop
ok  webhook   it gives a new pod its sidecar

error: 10 faults; the lines with !! say what to do
`)
}

func TestCheckTriesTheWebhook(t *testing.T) {
	for answer, code := range map[failure]int{
		`pods "x" is forbidden: ValidatingAdmissionPolicy 'holdfast-injected' with binding 'holdfast-injected' denied request`: 1,
		`pods "x" is forbidden: exceeded quota`: 0,
	} {
		f := asAdministrator(newFake(t, healthy)).on("create*", answer)
		withKubectl(t, "case \"$*\" in\n"+f.cases+"esac\n")
		assertRun(t, "check", code, []string{"??  webhook   whether it answers; the dry run", "!!  webhook   it does not give a new pod"}[code])
	}
}
