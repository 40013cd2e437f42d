package main

import "testing"

// podsAfterHandOver returns the list of pods after pay-a has handed the lock over to another pod.
func podsAfterHandOver(pods []object, to string) object {
	return listOf(withJSONReplacements(pods, `"pay-a"`, `"`+to+`"`, `"`+to+`"`, `"pay-a"`, "token 1798800000000001", "token 1798800000000009")...)
}

func resignAnnotationPatch(pod, value string) string {
	return "patch pods shop/" + pod + ` {"metadata":{"annotations":{"resign.holdfast.dev/pay":` + value + "}}}"
}

func TestHandOverPrefersAnotherMachineAndRemovesItsRequest(t *testing.T) {
	_, pods := loadExample(t, healthyExample)
	pods[2] = withJSONReplacements(pods[2], "node1", "node2")
	f := newMock(t, healthyExample).on("patch*", object{}).on("list pods*", listOf(pods...), badRequest("timeout"), listOf(pods...), podsAfterHandOver(pods, "pay-b"))
	f.expectExactOutput("hand-over pay", 0, `
pay-a hands pay over to pay-b. The holder keeps the lock until the validity that its application was given ends.
!! The operator has not ranked pay-b, so this choice ignores cordons, revisions and spec.prefer.
pay-b holds pay with token 1798800000000009, after 1 s.
`)
	f.expectCalls("patch", resignAnnotationPatch("pay-a", `"1798800000000001 pay-b"`), resignAnnotationPatch("pay-a", "null"))
}

func TestHandOverFailsUnlessTheNamedPodHolds(t *testing.T) {
	_, pods := loadExample(t, healthyExample)
	f := newMock(t, healthyExample).on("patch*", object{})
	f.expectExactOutput("hand-over pay pay-b --timeout 1s", 1, `
pay-a hands pay over to pay-b. The holder keeps the lock until the validity that its application was given ends.
error: after 1s: pay-a still reports that it holds pay
The hand-over may still happen. See kubectl holdfast status shop/pay
`)
	f.on("list pods*", listOf(pods...), podsAfterHandOver(pods, "pay-c")).expectExactOutput("hand-over pay pay-b", 1, `
pay-a hands pay over to pay-b. The holder keeps the lock until the validity that its application was given ends.
pay-c holds pay with token 1798800000000009, after 0 s.
error: pay-b did not acquire the lock in time; run the command again, or see kubectl holdfast why pod/pay-b -n shop
`)
}

func TestHandOverAndUpgradeSayThatAServiceDoesNotFollowWithoutTheOperator(t *testing.T) {
	const example, away, stale = "pods behind a Service need not ask", "!! The operator has been away for 10 min", "its Service may still lead to pay-a"
	lock, pods := loadExample(t, example)
	handOver := func() *mockAPIServer {
		return newMock(t, example).on("patch*", object{}).on("list pods*", listOf(pods...), podsAfterHandOver(pods, "pay-b"))
	}
	handOver().on("list leases*", operatorLeaseList("11:50:00")).expectContains("hand-over pay", 0, away, stale)
	handOver().on("list leases*", forbidden).expectContains("hand-over pay", 0, stale)
	handOver().on(rereadLock, withJSONReplacements(lock, `"pay-a"`, `"pay-b"`)).expectExactOutput("hand-over pay", 0, `
pay-a hands pay over to pay-b. The holder keeps the lock until the validity that its application was given ends.
pay-b holds pay with token 1798800000000009, after 0 s.
`)
	mockDroppingDeletes(t, standbyPod()).on("list leases*", operatorLeaseList("11:50:00")).expectContains(upgradeNow+" --dry-run", 0, away)
}

const contradictedExample = "Redis contradicts two pods"

func TestHandOverBetweenPodsThatCannotReportSaysWhichToRestart(t *testing.T) {
	const remedy = "Redis contradicts what these pods report: pay-a, pay-b; their sidecars cannot update them, for example because their ServiceAccount was created again; restart these pods\n"
	before, pods := loadExample(t, healthyExample)
	after, withdrawn := loadExample(t, contradictedExample)
	// The operator may not be allowed to correct the pod either.
	for _, later := range [][]object{withdrawn, pods} {
		f := newMock(t, healthyExample).on("patch*", object{}).on("list pods*", listOf(pods...), listOf(pods...), listOf(later...)).on(rereadLock, before, after)
		f.expectExactOutput("hand-over pay pay-b", 1, `
pay-a hands pay over to pay-b. The holder keeps the lock until the validity that its application was given ends.
error: the term of pay-a is over, but no pod reports that it has acquired pay. `+remedy)
	}
	newMock(t, contradictedExample).expectExactOutput("hand-over pay", 1, "\nerror: no pod reports that it holds pay. "+remedy)
}

func TestStatusDoesNotSayNobodyWhilePodsCannotReport(t *testing.T) {
	newMock(t, contradictedExample).expectContains("status dlock/pay -n shop", 0, "pay: no pod reports that it holds it")
	newMock(t, contradictedExample).expectExactOutput("history pay", 0, "\npay: no pod has reported that it holds it; see kubectl holdfast status shop/pay\n")
}

func TestHandOverOfOneSlot(t *testing.T) {
	_, pods := loadExample(t, "all slots are held")
	f := newMock(t, "all slots are held").on("patch*", object{})
	f.expectExactOutput("hand-over pay", 1, `
error: 2 pods hold pay; write --from with one of: pay-a, pay-b
`)
	f.expectExactOutput("hand-over pay --from pay-c", 1, `
error: pay-c does not hold pay; write --from with one of: pay-a, pay-b
`)
	f.on("list pods*", listOf(pods...), podsAfterHandOver(pods, "pay-c")).expectExactOutput("hand-over pay --from pay-a", 0, `
pay-a hands pay over to pay-c. The holder keeps the lock until the validity that its application was given ends.
pay-c holds pay with token 1798800000000009, after 0 s.
`)
}

func TestRefusalsChangeNothing(t *testing.T) {
	f := newMock(t, "one standby of two fails")
	f.expectExactOutput("hand-over pay pay-a", 0, `
pay-a holds pay already.
`)
	f.expectExactOutput("hand-over pay pay-b", 1, `
error: pay-b cannot take pay over: its container app keeps ending
`)
	f.expectExactOutput("hand-over pay payc", 1, `
error: pay has no pod "payc"; did you mean pay-c?
`)
	f.expectCalls("patch")
	f = newMock(t, "WhenHeld")
	f.expectExactOutput("hand-over pay", 1, `
error: pay-a has holdfast.dev/start: WhenHeld without holdfast.dev/on-lost: Stop, so its application would run on without the lock
Delete the pod instead: kubectl -n shop delete pod pay-a
`)
	f.expectCalls("patch")
	f = newMock(t, healthyExample)
	f.expectExactOutput("hand-over pay", 1, `
error: you may not patch pods in namespace shop, which a hand-over needs; the role edit allows it
`)
	f.expectExactOutput("pause pay", 1, `
error: you may not patch DistributedLocks in namespace shop; ask for that right
`)
	newMock(t, "no pods").expectExactOutput("hand-over pay", 1, `
error: nobody holds pay; see kubectl holdfast status shop/pay
`)
	newMock(t, "superseded").expectExactOutput("hand-over pay", 1, `
error: no other pod can take pay over; see kubectl holdfast status shop/pay
`)
	newMock(t, "Mutex").expectExactOutput("pause pay", 1, `
error: pay has mode Mutex, which cannot pause; scale its workloads to zero, and see kubectl holdfast keys shop/pay
`)
	newMock(t, paused).expectExactOutput("hand-over pay", 1, `
error: pay is paused; first run kubectl holdfast resume shop/pay
`)
	newMock(t, healthyExample).expectExactOutput("resume pay", 0, `
pay is not paused.
`)
}

const (
	paused     = "paused, and one sidecar does not know it yet"
	rereadLock = "get distributedlocks shop/pay"
	setSuspend = `patch distributedlocks shop/pay {"spec":{"suspend":true}}`
	unsuspend  = `patch distributedlocks shop/pay {"spec":{"suspend":null}}`
)

// observedLock returns the lock of an example, after the operator has processed its spec.
func observedLock(t *testing.T, name string) object {
	lock, _ := loadExample(t, name)
	return withJSONReplacements(lock, `"type":"Ready"`, `"type":"Ready","observedGeneration":2`)
}

func TestPauseReturnsOnlyWithAProofOfThisPause(t *testing.T) {
	held, done := observedLock(t, "a pod still holds a lock that should pause"), observedLock(t, paused)
	stale, _ := loadExample(t, "the proof is that of an earlier pause")
	f := newMock(t, healthyExample).on("patch*", held).on(rereadLock, held, done)
	f.expectExactOutput("pause pay", 0, `
Waiting for pay-a to release pay.
pay is paused: no pod holds it or can take it. To end that, run kubectl holdfast resume shop/pay
`)
	f.expectCalls("patch", setSuspend)
	f.on(rereadLock, stale).expectExactOutput("pause pay --timeout 1s", 1, `
Waiting for pay-a to release pay.
error: pay is NOT paused: after 1s: the operator has not seen the request; see kubectl holdfast check -n shop
Run the command again to wait longer. To withdraw the request, run kubectl holdfast resume shop/pay
`)
	f.on(rereadLock, held).expectExactOutput("pause pay --timeout 1s", 1, `
Waiting for pay-a to release pay.
error: pay is NOT paused: after 1s: pay-a still holds the lock
Run the command again to wait longer. To withdraw the request, run kubectl holdfast resume shop/pay
`)
	f.on(rereadLock, observedLock(t, healthyExample)).expectExactOutput("pause pay", 1, `
Waiting for pay-a to release pay.
error: pay is NOT paused: somebody has removed spec.suspend; if a tool applies the lock from Git, set it there
Run the command again to wait longer. To withdraw the request, run kubectl holdfast resume shop/pay
`)
}

func TestPauseFailsUnlessTheOperatorConfirmsIt(t *testing.T) {
	newMock(t, healthyExample).on("patch*", observedLock(t, healthyExample)).expectContains("pause pay", 1, "error: pay is NOT paused")

	unconfirmed := observedLock(t, "the operator has not confirmed a pause")
	f := newMock(t, healthyExample).on("patch*", unconfirmed).on(rereadLock, unconfirmed)
	f.expectExactOutput("pause pay --timeout 10s", 1, `
Waiting for pay-a to release pay.
error: pay is NOT paused: after 10s: it is still held by pay-a; the operator has not seen the request; see kubectl holdfast check -n shop
Run the command again to wait longer. To withdraw the request, run kubectl holdfast resume shop/pay
`)
	f.expectCalls("patch", setSuspend)
}

func TestResume(t *testing.T) {
	free := observedLock(t, "no pods")
	wanted := withJSONReplacements(free, `"holders":[]`, `"candidates":2`)
	f := newMock(t, paused).on("patch*", free).on(rereadLock, withJSONReplacements(observedLock(t, paused), `"suspend":true`, `"suspend":false`), wanted, observedLock(t, healthyExample))
	f.expectExactOutput("resume pay", 0, `
Waiting for a pod to acquire pay.
pay is resumed, and held by pay-a after 1 s.
`)
	f.expectCalls("patch", unsuspend)
	f.on(rereadLock, free).expectExactOutput("resume pay", 0, `
Waiting for a pod to acquire pay.
pay is resumed. No pod campaigns for it now.
`)
	f.on(rereadLock, wanted).expectExactOutput("resume pay --timeout 1s", 1, `
Waiting for a pod to acquire pay.
error: after 1s: the pause is over, but no pod has acquired the lock
See kubectl holdfast status shop/pay
`)
}
