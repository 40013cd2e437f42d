package main

import "testing"

// In this example, pay-a holds and has rank 0, pay-b has rank 2, and pay-c has rank 1.
const ranked = "the best pod holds"

func TestStatusAndWhyShowThePreference(t *testing.T) {
	f := newFake(t, "a better pod settles")
	f.expect("why pay-b", 0, `
pay-b
  ok pay: can take over; pay-a holds it; this pod has rank 0 (size=large,zone=a)
lock pay
  -- BetterPodSettling: pay-b is better, ready for 2 of 5 minutes
`)
	assertRun(t, "status pay -o json", 0, `"reason": "BetterPodSettling"`)
	newFake(t, ranked).install()
	assertRun(t, "status pay", 0, `
  preferred      BestPodHolds: no pod is better than pay-a

  POD    MACHINE  RANK                   STATE  WHY
  pay-a  node-a   0 (size=large,zone=a)  holds  for 10 min
  pay-b  node-b   2 (no entry matches)   ready  can take over
  pay-c  node-c   1 (zone=a)             ready  can take over
`)
}

// expectChoice lets the request fail, so that the command does not wait.
func (f *fake) expectChoice(pod string) {
	f.Helper()
	f.install()
	assertRun(f.T, "hand-over pay", 1, "you may not patch pods")
	f.expectCalls("patch", request("pay-a", `"1798800000000001 `+pod+`"`))
}

func cordoned(machine string) object { return items(object{"metadata": object{"name": machine}}) }

// owned gives a pod a controller, and the labels of a template.
func owned(pod object, kind, name, hash string) object {
	pod = edited(pod, `"labels":{`, `"labels":{"pod-template-hash":"`+hash+`","controller-revision-hash":"`+hash+`",`)
	pod["metadata"].(object)["ownerReferences"] = []object{{"kind": kind, "name": name, "controller": true}}
	return pod
}

func TestHandOverChoosesAsTheOperatorDoes(t *testing.T) {
	_, pods := example(t, ranked)
	newFake(t, ranked).expectChoice("pay-c")
	newFake(t, ranked).on("get nodes*", cordoned("node-c")).expectChoice("pay-b")

	replicaSet := func(name, revision string) object {
		return object{"kind": "ReplicaSet", "metadata": object{"name": name, "annotations": object{"deployment.kubernetes.io/revision": revision}}}
	}
	rollout := func() *fake {
		return newFake(t, ranked).on("get replicasets*", items(replicaSet("pay-x", "9"), replicaSet("pay-y", "10"))).
			on("get pods*", items(pods[0], owned(pods[1], "ReplicaSet", "pay-y", "y"), owned(pods[2], "ReplicaSet", "pay-x", "x")))
	}
	rollout().expectChoice("pay-b")
	rollout().on("get nodes*", cordoned("node-b")).expectChoice("pay-c")
	rollout().on("get replicasets*", forbidden).expectChoice("pay-c")

	set := object{"kind": "StatefulSet", "metadata": object{"name": "pay"}, "status": object{"updateRevision": "y"}}
	newFake(t, ranked).on("get replicasets*", items(set)).
		on("get pods*", items(pods[0], owned(pods[1], "StatefulSet", "pay", "y"), owned(pods[2], "StatefulSet", "pay", "x"))).expectChoice("pay-b")

	works := edited(pods[1], `"conditions":[`, `"conditions":[{"type":"ContainersReady","status":"True"},`)
	newFake(t, ranked).on("get nodes*", cordoned("node-b")).on("get pods*", items(pods[0], works, pods[2])).expectChoice("pay-b")
}

func TestHandOverWarnsIfTheOperatorWillUndoIt(t *testing.T) {
	const (
		asks  = "\npay-a hands pay over to pay-c. It keeps the lock until its last promise to the application ends.\n"
		holds = "pay-c holds pay with token 1798800000000009, after 0 s.\n"
	)
	lock, pods := example(t, ranked)
	prepared := func() *fake {
		return newFake(t, ranked).on("patch*", object{}).on("get pods*", items(pods...), moved(pods, "pay-c")).
			on("get distributedlocks* pay *", edited(lock, "pay-a", "pay-c"))
	}
	prepared().expect("hand-over pay pay-c", 0, asks+
		"!! pay-c has rank 1, so the operator moves the lock back after 5 minutes, to a pod such as pay-a with rank 0. To keep it there, change spec.prefer.\n"+holds)
	prepared().on("get nodes*", cordoned("node-c")).expect("hand-over pay pay-c", 0, asks+
		"!! pay-c runs on node-c, and the operator hands locks over from a cordoned machine.\n"+holds)
	prepared().on("get nodes*", cordoned("node-a")).expect("hand-over pay pay-c", 0, asks+holds)
}
