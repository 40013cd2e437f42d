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

// withSuccessors returns the lock with these entries in status.successors, as of its current spec.
func withSuccessors(lock object, entries string) object {
	return withJSONReplacements(lock, `"status":{`, `"status":{"observedGeneration":2,"successors":[`+entries+`],`)
}

func withChangedSpec(lock object) object {
	return withJSONReplacements(lock, `"generation":2`, `"generation":3`)
}

func withUnreadyContainers(pod object) object {
	return withJSONReplacements(pod, `"status":"True","type":"ContainersReady"`, `"status":"False","type":"ContainersReady"`)
}

func TestHandOverChoosesInTheOperatorsOrderAmongPodsThatCanWork(t *testing.T) {
	lock, pods := loadExample(t, rankedExample)
	cFirst := withSuccessors(lock, `{"pod":"pay-c","place":1},{"pod":"pay-b","place":2}`)
	for name, test := range map[string]struct {
		lock object
		pods []object
		want string
	}{
		"the first":                      {cFirst, pods, "pay-c"},
		"the first, despite spec.prefer": {withSuccessors(lock, `{"pod":"pay-b","place":1},{"pod":"pay-c","place":2}`), pods, "pay-b"},
		"among equals, one on another Kubernetes node": {
			withSuccessors(lock, `{"pod":"pay-b","place":1},{"pod":"pay-c","place":1}`), withJSONReplacements(pods, "node-b", "node-a"), "pay-c",
		},
		"a listed pod before others":        {withSuccessors(lock, `{"pod":"pay-c","place":9}`), pods, "pay-c"},
		"a pod without a place comes last":  {withSuccessors(lock, `{"pod":"pay-c","place":1},{"pod":"pay-b"}`), pods, "pay-c"},
		"no list, and so no order":          {lock, pods, "pay-b"},
		"the list is about an earlier spec": {withChangedSpec(cFirst), pods, "pay-b"},
		"the first is gone":                 {cFirst, pods[:2], "pay-b"},
		"the first is no longer ready":      {cFirst, []object{pods[0], pods[1], withUnreadyContainers(pods[2])}, "pay-b"},
		"the first no longer campaigns":     {cFirst, []object{pods[0], pods[1], withJSONReplacements(pods[2], "Campaigning", "NoQuorum")}, "pay-b"},
		"the first holds by now":            {withSuccessors(lock, `{"pod":"pay-a","place":1},{"pod":"pay-c","place":2}`), pods, "pay-c"},
		"the only standby has recovered":    {withSuccessors(lock, `{"pod":"pay-b"}`), pods[:2], "pay-b"},
	} {
		t.Run(name, func(t *testing.T) {
			newMock(t, rankedExample).on("list distributedlocks*", listOf(test.lock)).on("list pods*", listOf(test.pods...)).expectSuccessor(test.want)
		})
	}
}

func TestHandOverWarnsIfTheOperatorWillUndoIt(t *testing.T) {
	const (
		asks  = "\npay-a hands pay over to pay-c. The holder keeps the lock until the validity that its application was given ends.\n"
		holds = "pay-c holds pay with token 1798800000000009, after 0 s.\n"
	)
	lock, pods := loadExample(t, rankedExample)
	moves := func(to, cause string) object {
		return withSuccessors(lock, `{"pod":"pay-c","movesTo":"`+to+`","cause":"`+cause+`"}`)
	}
	unready := []object{pods[0], pods[1], withUnreadyContainers(pods[2])}
	reporting := func(b, c string) []object {
		report := func(pod object, flag string) object {
			return withJSONReplacements(pod, `"reason":"Campaigning"`, `"reason":"Campaigning","message":"`+flag+`, follows"`)
		}
		return []object{pods[0], report(pods[1], b), report(pods[2], c)}
	}
	for name, test := range map[string]struct {
		lock    object
		pods    []object
		warning string
	}{
		"prefer": {moves("pay-a", "PREFERENCE"), pods,
			"!! pay-c has rank 1, so the operator moves the lock back after 5 minutes, to a pod such as pay-a with rank 0. To keep it there, change spec.prefer.\n"},
		"cordon":  {moves("pay-a", "CORDON"), pods, "!! pay-c runs on node-c, and the operator hands locks over from a cordoned Kubernetes node.\n"},
		"rollout": {moves("pay-b", "ROLLOUT"), pods, "!! pay-c has an old revision, so the operator moves the lock on, to a pod such as pay-b.\n"},
		"unready": {moves("pay-b", "UNREADY"), unready,
			"!! The containers of pay-c are not ready. Unless they become ready, the operator moves the lock on, to a pod such as pay-b.\n"},
		"unready, without a list": {lock, unready, "!! The containers of pay-c are not ready, so the operator would not choose it.\n"},
		"failing, without a list": {lock, reporting("asking", "failing"), "!! The containers of pay-c are not ready, so the operator would not choose it.\n"},
		"idle, without a list": {lock, reporting("asking", "never asked"),
			"!! pay-c is idle: its application has never asked for the lock, so it hands over to a pod that waits.\n"},
		"idle, but no pod asks":             {lock, reporting("never asked", "never asked"), ""},
		"idle, with keepIdleHolder":         {withJSONReplacements(lock, `"spec":{`, `"spec":{"keepIdleHolder":true,`), reporting("asking", "never asked"), ""},
		"the lock stays":                    {withSuccessors(lock, `{"pod":"pay-c","place":1}`), pods, ""},
		"no list, and so no prediction":     {lock, pods, ""},
		"the list is about an earlier spec": {withChangedSpec(moves("pay-a", "PREFERENCE")), pods, ""},
		"the better pod is gone":            {moves("pay-x", "ROLLOUT"), pods, ""},
		"the better pod is no longer ready": {moves("pay-b", "ROLLOUT"), []object{pods[0], withUnreadyContainers(pods[1]), pods[2]}, ""},
		"the pod is ready by now":           {moves("pay-b", "UNREADY"), pods, ""},
		"a cause of a later operator":       {moves("pay-b", "ECLIPSE"), pods, ""},
	} {
		t.Run(name, func(t *testing.T) {
			mockHandOverToC(t, test.lock, test.pods).expectExactOutput("hand-over pay pay-c", 0, asks+test.warning+holds)
		})
	}

	pods[0] = withJSONReplacements(pods[0], `"annotations":{`, `"annotations":{"holdfast.dev/on-lost":"Stop",`)
	pods[0]["metadata"].(object)["ownerReferences"] = []object{{"kind": "Job", "name": "pay", "controller": true}}
	mockHandOverToC(t, lock, pods).expectContains("hand-over pay pay-c", 0, "!! pay-a has holdfast.dev/on-lost: Stop, so it fails when it hands over")
}

func mockHandOverToC(t *testing.T, lock object, pods []object) *mockAPIServer {
	return newMock(t, rankedExample).on("patch*", object{}).on("list pods*", listOf(pods...), podsAfterHandOver(pods, "pay-c")).
		on("list distributedlocks*", listOf(lock)).on("get distributedlocks shop/pay", withJSONReplacements(lock, "pay-a", "pay-c"))
}
