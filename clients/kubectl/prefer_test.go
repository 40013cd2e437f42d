package main

import "testing"

// In this example, pay-a holds and has rank 0, pay-b has rank 2, and pay-c has rank 1.
const rankedExample = "the best pod holds"

func TestStatusAndWhyShowThePreference(t *testing.T) {
	f := newMock(t, "a better pod settles")
	f.expectExactOutput("why pay-b", 0, `
pay-b
  ok pay: can take over; pay-a holds it; this pod has rank 0 (size=large,zone=a)

--  locks  pay: BetterPodSettling: pay-b is better, ready for 2 of 5 minutes
`)
	assertRun(t, "status pay -o json", 0, `"reason": "BetterPodSettling"`)
	newMock(t, rankedExample)
	assertRun(t, "status pay", 0, `
  preferred      BestPodHolds: no pod is better than pay-a

  POD    MACHINE  RANK                   STATE  WHY
  pay-a  node-a   0 (size=large,zone=a)  holds  for 10 min
  pay-b  node-b   2 (no entry matches)   ready  can take over
  pay-c  node-c   1 (zone=a)             ready  can take over
`)
}

// expectSuccessor asserts that hand-over chooses this pod. The request fails, so that the command does not wait.
func (f *mockAPIServer) expectSuccessor(pod string) {
	f.Helper()
	assertRun(f.T, "hand-over pay", 1, "you may not patch pods")
	f.expectCalls("patch", resignAnnotationPatch("pay-a", `"1798800000000001 `+pod+`"`))
}

func cordonedNodeList(node string) object { return listOf(object{"metadata": object{"name": node}}) }

// withController gives a pod a controller, and the labels of a template.
func withController(pod object, kind, name, hash string) object {
	pod = withJSONReplacements(pod, `"labels":{`, `"labels":{"pod-template-hash":"`+hash+`","controller-revision-hash":"`+hash+`",`)
	pod["metadata"].(object)["ownerReferences"] = []object{{"kind": kind, "name": name, "controller": true}}
	return pod
}

func TestHandOverChoosesAsTheOperatorDoes(t *testing.T) {
	_, pods := loadExample(t, rankedExample)
	newMock(t, rankedExample).expectSuccessor("pay-c")
	newMock(t, rankedExample).on("list nodes*", cordonedNodeList("node-c")).expectSuccessor("pay-b")

	replicaSet := func(name, revision string) object {
		return object{"metadata": object{"namespace": "shop", "name": name, "annotations": object{"deployment.kubernetes.io/revision": revision}}}
	}
	rollout := func() *mockAPIServer {
		return newMock(t, rankedExample).on("list replicasets*", listOf(replicaSet("pay-x", "9"), replicaSet("pay-y", "10"))).
			on("list pods*", listOf(pods[0], withController(pods[1], "ReplicaSet", "pay-y", "y"), withController(pods[2], "ReplicaSet", "pay-x", "x")))
	}
	rollout().expectSuccessor("pay-b")
	rollout().on("list nodes*", cordonedNodeList("node-b")).expectSuccessor("pay-c")
	rollout().on("list replicasets*", forbidden).expectSuccessor("pay-c")

	set := object{"metadata": object{"namespace": "shop", "name": "pay"}, "status": object{"updateRevision": "y"}}
	newMock(t, rankedExample).on("list statefulsets*", listOf(set)).
		on("list pods*", listOf(pods[0], withController(pods[1], "StatefulSet", "pay", "y"), withController(pods[2], "StatefulSet", "pay", "x"))).expectSuccessor("pay-b")

	starting := withJSONReplacements(pods[2], "ContainersReady", "Initialized")
	newMock(t, rankedExample).on("list nodes*", cordonedNodeList("node-b")).on("list pods*", listOf(pods[0], pods[1], starting)).expectSuccessor("pay-b")
}

func TestHandOverToAnUnreadyPodSaysWhetherTheLockStays(t *testing.T) {
	lock, pods := loadExample(t, healthyExample)
	// The first pod is pay-c.
	pods[0] = withJSONReplacements(pods[0], `"status":"True","type":"ContainersReady"`, `"status":"False","type":"ContainersReady"`)
	withSpec := func(fields string) *mockAPIServer {
		return newMock(t, healthyExample).on("patch*", object{}).on("list pods*", listOf(pods...), podsAfterHandOver(pods, "pay-c")).
			on("list distributedlocks*", listOf(withJSONReplacements(lock, `"spec":{`, `"spec":{`+fields))).
			on("get distributedlocks shop/pay", withJSONReplacements(lock, "pay-a", "pay-c"))
	}
	withSpec(`"exposure":{"service":{}},`).expectContains("hand-over pay pay-c", 0,
		"!! The containers of pay-c are not ready. Unless they become ready, the operator moves the lock on, to a pod such as pay-b.")
	withSpec(`"exposure":{"service":{}},"keepIdleHolder":true,`).expectContains("hand-over pay pay-c", 0,
		"!! The containers of pay-c are not ready, so the operator would not choose it.")
}

func TestHandOverWarnsIfTheOperatorWillUndoIt(t *testing.T) {
	const (
		asks  = "\npay-a hands pay over to pay-c. The holder keeps the lock until the validity that its application was given ends.\n"
		holds = "pay-c holds pay with token 1798800000000009, after 0 s.\n"
	)
	lock, pods := loadExample(t, rankedExample)
	prepared := func() *mockAPIServer {
		return newMock(t, rankedExample).on("patch*", object{}).on("list pods*", listOf(pods...), podsAfterHandOver(pods, "pay-c")).
			on("get distributedlocks shop/pay", withJSONReplacements(lock, "pay-a", "pay-c"))
	}
	prepared().expectExactOutput("hand-over pay pay-c", 0, asks+
		"!! pay-c has rank 1, so the operator moves the lock back after 5 minutes, to a pod such as pay-a with rank 0. To keep it there, change spec.prefer.\n"+holds)
	prepared().on("list nodes*", cordonedNodeList("node-c")).expectExactOutput("hand-over pay pay-c", 0, asks+
		"!! pay-c runs on node-c, and the operator hands locks over from a cordoned Kubernetes node.\n"+holds)
	prepared().on("list nodes*", cordonedNodeList("node-a")).expectExactOutput("hand-over pay pay-c", 0, asks+holds)

	pods[0] = withController(withJSONReplacements(pods[0], `"annotations":{`, `"annotations":{"holdfast.dev/on-lost":"Stop",`), "Job", "pay", "")
	prepared().expectContains("hand-over pay pay-c", 0, "!! pay-a has holdfast.dev/on-lost: Stop, so it fails when it hands over")

	pods[1], pods[2] = withController(pods[1], "StatefulSet", "pay", "y"), withController(pods[2], "StatefulSet", "pay", "x")
	set := object{"metadata": object{"namespace": "shop", "name": "pay"}, "status": object{"updateRevision": "y"}}
	prepared().on("list statefulsets*", listOf(set)).on("list distributedlocks*", listOf(withJSONReplacements(lock, `"spec":{`, `"spec":{"exposure":{"service":{}},`))).
		expectContains("hand-over pay pay-c", 0, "!! pay-c has an old revision, so the operator moves the lock on, to a pod such as pay-b.")
}
