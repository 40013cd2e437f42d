package main

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
)

const (
	freeKey = `{"held":false}`
	revoked = `{"freeInMs":4000}`
)

func heldBy(pod string, token int) string {
	return fmt.Sprintf(`{"held":true,"holder":{"pod":%q,"since":"2027-01-01T11:57:00Z"},"fencingToken":%d}`, pod, token)
}

// mockKey serves a Mutex lock in which the sidecar of pay-a shows these states of the key "k+1", one after the other.
// The sidecar of pay-b fails the test for any request.
func mockKey(t *testing.T, states ...string) *mockAPIServer {
	var reads atomic.Int64
	sidecar := fakeSidecarFunc(t, func(target, _ string) (int, string) {
		if target != "4040/v1/locks/pay/keys/k%2B1" {
			t.Errorf("the request is for %s", target)
		}
		return 200, states[min(int(reads.Add(1)), len(states))-1]
	})
	return newMock(t, "Mutex").on("forward pay-a", sidecar).on("forward pay-b", fakeSidecar(t, "nothing", 500, ""))
}

// expectingRevocation lets the sidecar of pay-b respond to the revocation of this token.
func (f *mockAPIServer) expectingRevocation(token, status int, response string) *mockAPIServer {
	return f.on("forward pay-b", fakeSidecarFunc(f.T, func(target, body string) (int, string) {
		if want := fmt.Sprintf(`4040/v1/locks/pay/revoke{"fencingToken":%d,"key":"k+1"}`, token); target+body != want {
			f.Errorf("the request is %s%s, want %s", target, body, want)
		}
		return status, response
	}))
}

func TestRevokeSendsTheOnlyHoldersTokenAndWaitsUntilTheLeaseHasEnded(t *testing.T) {
	held := heldBy("pay-b", 17)
	f := mockKey(t, held, held, `{"held":true}`, freeKey).expectingRevocation(17, 200, revoked)
	f.expectExactOutput("revoke pay k+1", 0, `
Revoked token 17 of key "k+1" in pay-b. Its work is told to stop, and the key is free in about 4 s.
The lease has ended. k+1: nobody holds it
`)
	f.expectCalls("patch")
	mockKey(t, held, heldBy("pay-a", 18)).expectingRevocation(17, 200, revoked).
		expectContains("revoke dlock pay k+1", 0, "The lease has ended. k+1: pay-a holds it")
	mockKey(t, held).expectingRevocation(17, 200, revoked).
		expectContains("revoke pay k+1 --timeout 2s", 1, "stays revoked; to wait longer, run this command again with --token 17")
}

func TestRevokeNeedsATokenForSeveralHolders(t *testing.T) {
	slots := func(second string) string { return `{"slots":[` + heldBy("pay-a", 17) + "," + second + "]}" }
	mockKey(t, slots(heldBy("pay-b", 18))).expectExactOutput("revoke pay k+1", 1, `
k+1, slot 0: pay-a holds it, for 3 min, with token 17
k+1, slot 1: pay-b holds it, for 3 min, with token 18
error: nothing was revoked: key "k+1" has 2 holders; name one with --token
`)
	mockKey(t, slots(heldBy("pay-b", 18)), slots(freeKey)).expectingRevocation(18, 200, revoked).
		expectContains("revoke pay k+1 --token 18", 0, "The lease has ended. k+1, slot 1: nobody holds it")
}

func TestRevokeSendsNothingWithoutALeaseThatItCanEnd(t *testing.T) {
	for _, each := range []struct{ state, options, want string }{
		{heldBy("pay-b", 18), "--token 17", `no lease with token 17 holds key "k+1"`},
		{heldBy("pay-b", 18), "--token 17x", "add a second --token"},
		{heldBy("pay-b", 0), "", "the Redis nodes do not agree"},
		{heldBy("pay-z", 18), "", `pod "pay-z" is gone or has ended`},
		{`{"keptForMs":60000}`, "", "does not shorten keepFor"},
		{freeKey, "", `nobody holds key "k+1" of lock shop/pay`},
	} {
		mockKey(t, each.state).expectContains("revoke pay k+1 "+each.options, 1, "error: nothing was revoked: ", each.want)
	}
	for _, token := range []string{"", "0", "-1", "1.5"} {
		mockKey(t, heldBy("pay-b", 18)).expectContains("revoke pay k+1 --token="+token, 1, "write the number")
	}
}

func TestRevokeExplainsASidecarsRefusal(t *testing.T) {
	held := heldBy("pay-b", 17)
	mockKey(t, held).expectingRevocation(17, 404, `{"code":"NoSuchPath"}`).
		expectContains("revoke pay k+1", 1, "the sidecar of pay-b is too old", "kubectl -n shop delete pod pay-b")
	mockKey(t, held).expectingRevocation(17, 404, `{"detail":"no such lease"}`).
		expectContains("revoke pay k+1", 1, "nothing was revoked: the sidecar of pay-b has no lease with token 17")
	mockKey(t, held).expectingRevocation(17, 500, `{"detail":"a\nb"}`).
		expectContains("revoke pay k+1", 1, `has not confirmed the revocation: status 500: "a\nb"; run this command again with --token 17`)
}

func TestRevokePassesABearerTokenOnToKubectl(t *testing.T) {
	mockKey(t, heldBy("pay-b", 17)).expectingRevocation(17, 404, `{"code":"NoSuchPath"}`).
		expectContains("--token=secret revoke pay k+1 --token 17", 1, `kubectl --token="${TOKEN:?}" -n shop delete pod`)
}

// pinnedBy returns a state without a token, as after a restart of the Redis nodes.
func pinnedBy(pod string) string {
	return strings.TrimSuffix(heldBy(pod, 0), "}") + `,"pinId":"p.1"}`
}

// mockPin serves a key that is pinned until the sidecar of the pod clearer gets its revocation. The other sidecar
// refuses such a request.
func mockPin(t *testing.T, holder, clearer string) *mockAPIServer {
	var isCleared atomic.Bool
	f := newMock(t, "Mutex")
	for _, pod := range []string{"pay-a", "pay-b"} {
		f.on("forward "+pod, fakeSidecarFunc(t, func(target, body string) (int, string) {
			switch {
			case body == "" && isCleared.Load():
				return 200, freeKey
			case body == "":
				return 200, pinnedBy(holder)
			case pod == clearer && target+body == `4040/v1/locks/pay/revoke{"key":"k+1","pinId":"p.1"}`:
				isCleared.Store(true)
				return 200, `{"freeInMs":0}`
			}
			return 404, `{"code":"NoSuchPath"}`
		}))
	}
	return f
}

func TestRevokeRefusesAPinWhileItsPodMayRun(t *testing.T) {
	mockKey(t, pinnedBy("pay-b")).expectContains("revoke pay k+1", 1,
		"pinned until its unlock", "nothing was revoked: pod pay-b still runs", "kubectl -n shop delete pod pay-b", "--force")
	remote := strings.Replace(pinnedBy("pay-z"), `"pod"`, `"cluster":"west","pod"`, 1)
	mockKey(t, remote).expectContains("revoke pay k+1", 1, `nothing was revoked: the pod may still run in cluster "west"`)
}

func TestRevokeClearsAPinThroughItsOwnSidecarOrAnyOther(t *testing.T) {
	mockPin(t, "pay-b", "pay-b").expectExactOutput("revoke pay k+1 --force", 0, `
Cleared the pin of key "k+1". Its work was not told to stop.
The lease has ended. k+1: nobody holds it
`)
	mockPin(t, "pay-b", "pay-a").expectContains("revoke pay k+1 --force", 0, "If the sidecar of pay-b still runs", "nobody holds it")
	mockPin(t, "pay-z", "pay-b").expectContains("revoke pay k+1", 0, "Cleared the pin", "nobody holds it")
	mockPin(t, "pay-z", "").expectContains("revoke pay k+1", 1, "no sidecar has cleared the pin", "pay-a: status 404")
}
