package main

import (
	"net/http"
	"testing"
)

const (
	noLeases     = `{"leases":[],"waiting":[]}`
	countingNote = "Calls that are queued inside a client, or wait in another cluster, are not counted.\n"
)

// sidecarWithKey is a sidecar that lists these leases, and shows this state for the key, which is given as in a path.
func sidecarWithKey(t *testing.T, key, leases, state string) http.HandlerFunc {
	return fakeSidecarFunc(t, func(target, _ string) (int, string) {
		if target == "4040/v1/leases?lock=pay" {
			return 200, leases
		} else if target != "4040/v1/locks/pay/keys/"+key {
			t.Errorf("the request is for %s", target)
		}
		return 200, state
	})
}

func TestKeysAndKeySumTheWaitingCallsOfAllPods(t *testing.T) {
	lease := func(token string) string {
		return `{"key":"k","fencingToken":` + token + `,"since":"2027-01-01T11:57:00Z","validForMs":8000`
	}
	const state = `{"key":"k","slots":[{"held":true},{"held":true}]}`
	f := newMock(t, "a key is stuck").
		on("forward pay-a", sidecarWithKey(t, "k", `{"leases":[`+lease("5")+`},`+lease("6")+`,"ending":"revoked"}],"waiting":[{"key":"k","calls":1,"blockedForMs":5000}]}`, state)).
		on("forward pay-b", sidecarWithKey(t, "k", `{"leases":[],"waiting":[{"key":"k","calls":3,"blockedForMs":120000},{"key":"b\u202e","calls":0,"blockedForMs":9000}]}`, state))
	f.expectExactOutput("keys pay", 0, `
pay: 1 key held; 2 of 2 pods answered

  KEY         HELD BY  FOR    VALID FOR      TOKEN  SLOTS IN USE  WAITING
  $'b\u202e'  ?                                                   0, blocked for 9 s
  k           pay-a    3 min  8 s            5      2 of 2        4, blocked for 2 min
  k           pay-a    3 min  8 s (revoked)  6
`+countingNote)
	f.expectContains("keys pay -o jsonpath={.waiting[1].calls}", 0, "4")
	f.expectContains("key pay k", 0, "Slots in use: 2 of 2\nWaiting calls: 4, blocked for 2 min\n"+countingNote)
	f.expectContains("key pay k -o json", 0, `"waitingCalls": 4`)

	const tooOld = "!! the sidecars of these pods are too old to count waiting calls: "
	f.on("forward pay-b", sidecarWithKey(t, "k", `{"leases":[]}`, state))
	f.expectContains("keys pay", 0, tooOld+"pay-b", "1 or more, blocked for 5 s")
	f.on("forward pay-a", sidecarWithKey(t, "k", `{"leases":[]}`, state))
	f.expectContains("key pay k", 0, "Waiting calls: unknown\n"+tooOld+"pay-a, pay-b")
}

func TestStatusAndWhyReportAStuckKeyAndPendingSettings(t *testing.T) {
	f := newMock(t, "a key is stuck")
	for _, command := range []string{"status", "status pay", "why", "why pay", "why pay-a"} {
		f.expectContains(command, 0, "!!", "over a minute on a key with all 2 slots in use, held by pay-a")
	}
	f.expectContains("status pay", 0, "kubectl holdfast keys pay -n shop", "2 for each key")
	f.expectContains("why pay-b", 0, "pay: its calls have waited over a minute for a key that pod pay-a holds")
	f.expectCalls("forward")

	f = newMock(t, "a changed setting is on its way")
	for _, command := range []string{"status", "status pay", "why", "why pay"} {
		f.expectContains(command, 0, "--", "a changed setting has not reached the sidecars of pay-a")
	}
}

func TestKeysNamesThePodsWhoseKeysAreMissing(t *testing.T) {
	const uri = "4040/v1/leases?lock=pay"
	_, pods := loadExample(t, "Mutex")
	pods[1] = withJSONReplacements(pods[1], `"image":"v2"`, `"image":"v2","env":[{"name":"HOLDFAST_PORT","value":"14040"}]`)
	f := newMock(t, "Mutex").on("list pods*", listOf(pods...)).
		on("forward pay-a", fakeSidecar(t, uri, 200,
			`{"leases":[{"key":"order-7","fencingToken":1798017938355347,"since":"2027-01-01T11:57:00.123Z","validForMs":8123}],"waiting":[]}`)).
		on("forward pay-b", fakeSidecar(t, "1"+uri, 200,
			`{"leases":[{"key":"a\n\u001b[2J","fencingToken":5,"since":"2027-01-01T11:59:58Z","validForMs":900}],"waiting":[]}`))
	f.expectExactOutput("keys pay", 0, `
pay: 2 keys held; 2 of 2 pods answered

  KEY            HELD BY  FOR    VALID FOR  TOKEN             WAITING
  $'a\n\x1b[2J'  pay-b    2 s    0 s        5                 0
  order-7        pay-a    2 min  8 s        1798017938355347  0
`+countingNote)
	f.expectExactOutput("keys pay -o name", 0, `
"a\n\x1b[2J"
order-7
`)
	f.expectContains("keys pay -o custom-columns=K:key,P:pod", 0, "order-7  pay-a")
	for _, name := range []string{"pay-c", "pay-d", "pay-e"} {
		pods = append(pods, withJSONReplacements(pods[0], "pay-a", name))
	}
	f.on("list pods*", listOf(pods...)).on("forward pay-b", fakeSidecar(t, "1"+uri, 404, "")).
		on("forward pay-c", badRequest("error dialing backend")).
		on("forward pay-d", fakeSidecar(t, uri, 302, "")).
		on("forward pay-e", fakeSidecar(t, uri, 405, "")).expectExactOutput("keys pay", 1, `
!! pay-b: status 404
!! pay-c: unable to upgrade connection: error dialing backend
!! pay-d: status 302
!! pay-e: status 405

pay: 1 key held; 1 of 5 pods answered

  KEY      HELD BY  FOR    VALID FOR  TOKEN             WAITING
  order-7  pay-a    2 min  8 s        1798017938355347  unknown
`+countingNote+`error: the keys of 4 pods are missing
`)
}

func TestKeysNeedTheRightAndAMutex(t *testing.T) {
	newMock(t, "Mutex").expectExactOutput("keys pay", 1, `
error: you may not forward ports in namespace shop, and only sidecars know keys
Ask for the rights get on pods and create on pods/portforward. The role edit has them, and view does not
`)
	assertRun(t, "key pay k", 1, "pods/portforward")
	assertRun(t, "revoke pay k", 1, "pods/portforward")
	newMock(t, healthyExample).expectExactOutput("keys pay", 1, `
error: pay has mode Leader, and so no keys; see kubectl holdfast status shop/pay
`)
	newMock(t, "Mutex without pods").expectExactOutput("key pay k", 1, `
error: no sidecar of pay runs, so none can ask the Redis nodes; see kubectl holdfast status shop/pay
`)
}

func TestKeyAsksTheNextPodIfOneFails(t *testing.T) {
	const escaped, incomplete = "-a%2Fb%3F%2B", "Waiting calls: unknown\n" + countingNote + `!! pay-a: status 503: "no\nquorum"` + "\n"
	held := `{"held":true,"holder":{"pod":"pay-a","since":"2027-01-01T11:57:00Z"},"fencingToken":17}`
	f := newMock(t, "Mutex").on("forward pay-a", fakeSidecarFunc(t, func(_, _ string) (int, string) { return 503, `{"detail":"no\nquorum"}` }))
	f.on("forward pay-b", sidecarWithKey(t, escaped, noLeases, held)).expectExactOutput("key pay -- -a/b?+", 0, `
"-a/b?+": pay-a holds it, for 3 min, with token 17
`+incomplete)
	f.expectContains("key dlock pay -o yaml -- -a/b?+", 0, "fencingToken: 17")
	f.on("forward pay-b", sidecarWithKey(t, escaped, noLeases, `{"slots":[`+held+`,{"holder":null},{"keptForMs":60000}]}`)).expectExactOutput("key pay -- -a/b?+", 0, `
"-a/b?+", slot 0: pay-a holds it, for 3 min, with token 17
"-a/b?+", slot 1: nobody holds it
"-a/b?+", slot 2: nobody holds it, and nobody can for 60 s, because it was released with keepFor
Slots in use: 1 of 3
`+incomplete)
	f.on("forward pay-b", badRequest("lost")).expectExactOutput("key pay -- -a/b?+", 1, `
error: no sidecar has answered; see kubectl holdfast status shop/pay
pay-a: status 503: "no\nquorum"
pay-b: unable to upgrade connection: lost
`)
}
