package main

import "testing"

func TestKeysNamesThePodsWhoseKeysAreMissing(t *testing.T) {
	const uri = "4040/v1/leases?lock=pay"
	_, pods := loadExample(t, "Mutex")
	pods[1] = withJSONReplacements(pods[1], `"image":"v2"`, `"image":"v2","env":[{"name":"HOLDFAST_PORT","value":"14040"}]`)
	f := newMock(t, "Mutex").on("list pods*", listOf(pods...)).
		on("forward pay-a", fakeSidecar(t, uri, 200,
			`{"leases":[{"key":"order-7","fencingToken":1798017938355347,"since":"2027-01-01T11:57:00.123Z","validForMs":8123}]}`)).
		on("forward pay-b", fakeSidecar(t, "1"+uri, 200,
			`{"leases":[{"key":"a\n\u001b[2J","fencingToken":5,"since":"2027-01-01T11:59:58Z","validForMs":900}]}`))
	f.expectExactOutput("keys pay", 0, `
pay: 2 keys held; 2 of 2 pods answered

  KEY           HELD BY  FOR    VALID FOR  TOKEN
  "a\n\x1b[2J"  pay-b    2 s    0 s        5
  order-7       pay-a    2 min  8 s        1798017938355347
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

  KEY      HELD BY  FOR    VALID FOR  TOKEN
  order-7  pay-a    2 min  8 s        1798017938355347
error: the keys of 4 pods are missing
`)
}

func TestKeysNeedTheRightAndAMutex(t *testing.T) {
	newMock(t, "Mutex").expectExactOutput("keys pay", 1, `
error: you may not forward ports in namespace shop, and only sidecars know keys
Ask for the rights get on pods and create on pods/portforward. The role edit has them, and view does not
`)
	assertRun(t, "key pay k", 1, "pods/portforward")
	newMock(t, healthyExample).expectExactOutput("keys pay", 1, `
error: pay has mode Leader, and so no keys; see kubectl holdfast status shop/pay
`)
	newMock(t, "Mutex without pods").expectExactOutput("key pay k", 1, `
error: no sidecar of pay runs, so none can ask the Redis nodes; see kubectl holdfast status shop/pay
`)
}

func TestKeyAsksTheNextPodIfOneFails(t *testing.T) {
	const uri = "4040/v1/locks/pay/keys/-a%2Fb%3F"
	held := `{"held":true,"holder":{"pod":"pay-a","since":"2027-01-01T11:57:00Z"},"fencingToken":17}`
	f := newMock(t, "Mutex").on("forward pay-a", fakeSidecar(t, uri, 503, `{"detail":"no quorum"}`))
	f.on("forward pay-b", fakeSidecar(t, uri, 200, held)).expectExactOutput("key pay -- -a/b?", 0, `
-a/b?: pay-a holds it, for 3 min, with token 17
`)
	f.expectContains("key dlock pay -o yaml -- -a/b?", 0, "fencingToken: 17")
	f.on("forward pay-b", fakeSidecar(t, uri, 200, `{"slots":[`+held+`,{"holder":null},{"keptForMs":60000}]}`)).expectExactOutput("key pay -- -a/b?", 0, `
-a/b?, slot 0: pay-a holds it, for 3 min, with token 17
-a/b?, slot 1: nobody holds it
-a/b?, slot 2: nobody holds it, and nobody can for 60 s, because it was released with keepFor
`)
	f.on("forward pay-b", badRequest("lost")).expectExactOutput("key pay -- -a/b?", 1, `
error: no sidecar has answered; see kubectl holdfast status shop/pay
pay-a: status 503: no quorum
pay-b: unable to upgrade connection: lost
`)
}
