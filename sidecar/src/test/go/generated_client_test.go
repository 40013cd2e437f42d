// GeneratedClientTest copies this file into the client that OpenAPI Generator has made, and runs it against a sidecar.
package openapi

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"os"
	"testing"
)

var (
	ctx    = context.Background()
	holder = clientOf("HOLDER_URL") // Its pod holds the Leader lock.
	other  = clientOf("OTHER_URL")
)

func clientOf(variable string) *APIClient {
	configuration := NewConfiguration()
	configuration.Servers[0].URL = os.Getenv(variable)
	return NewAPIClient(configuration)
}

// must returns the parsed response of a call that has to succeed.
func must[T any](value T, response *http.Response, err error) T {
	mustSucceed(response, err)
	return value
}

func mustSucceed(_ *http.Response, err error) {
	var refusal *GenericOpenAPIError
	if errors.As(err, &refusal) {
		panic(refusal.Error() + ": " + string(refusal.Body()))
	} else if err != nil {
		panic(err)
	}
}

// problem returns the parsed body of an error response.
func problem[T any](t *testing.T, err error) T {
	t.Helper()
	var refusal *GenericOpenAPIError
	if !errors.As(err, &refusal) {
		t.Fatalf("expected a refusal, got %v", err)
	}
	model, ok := refusal.Model().(T)
	if !ok {
		t.Fatalf("%v: %s", err, refusal.Body())
	}
	return model
}

// checkTokens fails unless all tokens are equal, and too large for 32 bits.
func checkTokens(t *testing.T, tokens ...int64) {
	t.Helper()
	for _, token := range tokens {
		if token != tokens[0] || token <= math.MaxUint32 {
			t.Errorf("tokens: %v", tokens)
		}
	}
}

func TestKeyIsAcquiredRenewedAndReleased(t *testing.T) {
	const key = "Acme Ltd/a+b"
	lease := must(holder.KeysAPI.AcquireKey(ctx, "orders", key).AcquireKeyRequest(AcquireKeyRequest{Wait: PtrString("10s")}).Execute())
	checkTokens(t, lease.FencingToken,
		must(holder.LeasesAPI.RenewLease(ctx, lease.LeaseId).Execute()).RenewedLease.FencingToken,
		must(holder.LeasesAPI.ListLeases(ctx).Lock("orders").Execute()).Leases[0].FencingToken)
	if !must(other.KeysAPI.GetKey(ctx, "orders", key).Execute()).Held {
		t.Error("the key is not held")
	}
	if got := must(holder.LeasesAPI.GetLease(ctx, lease.LeaseId).Execute()).Lease.Key; got != key {
		t.Errorf("the sidecar has the key %q", got)
	}

	_, _, err := other.KeysAPI.AcquireKey(ctx, "orders", key).Execute()
	if pod := problem[AcquireKey409Response](t, err).KeyHeld.GetHolder().Pod; pod != "pod-a" {
		t.Errorf("the holder is %q", pod)
	}

	mustSucceed(holder.LeasesAPI.ReleaseLease(ctx, lease.LeaseId).Execute())
	_, _, err = holder.LeasesAPI.RenewLease(ctx, lease.LeaseId).Execute()
	if reason := *problem[Gone](t, err).Reason; reason != "released" {
		t.Errorf("the reason is %q", reason)
	}
	if must(other.KeysAPI.GetKey(ctx, "orders", key).Execute()).Held {
		t.Error("the key is still held")
	}
}

func TestKeysInTheBody(t *testing.T) {
	request := AcquireKeysRequest{Keys: []string{"a b"}, Wait: PtrString("10s")}
	lease := must(holder.KeysAPI.AcquireKeys(ctx, "orders").AcquireKeysRequest(request).Execute())
	checkTokens(t, lease.FencingTokens["a b"],
		must(holder.LeasesAPI.RenewLease(ctx, lease.LeaseId).Execute()).LeaseOfKeys.FencingTokens["a b"],
		must(holder.LeasesAPI.GetLease(ctx, lease.LeaseId).Execute()).LeaseOfKeys.FencingTokens["a b"])
	mustSucceed(holder.LeasesAPI.ReleaseLeaseByPost(ctx, lease.LeaseId).Execute())
}

func TestKeyWithSeveralHolders(t *testing.T) {
	lease := must(holder.KeysAPI.AcquireKey(ctx, "shared", "a").AcquireKeyRequest(AcquireKeyRequest{Wait: PtrString("10s")}).Execute())
	checkTokens(t, lease.FencingToken,
		must(holder.LeasesAPI.RenewLease(ctx, lease.LeaseId).Execute()).RenewedLease.FencingToken)
	if !must(other.KeysAPI.GetKey(ctx, "shared", "a").Execute()).Slots[lease.GetSlot()].Held {
		t.Error("the slot is not held")
	}
	mustSucceed(holder.LeasesAPI.ReleaseLease(ctx, lease.LeaseId).Execute())
}

func TestStatesOfLocks(t *testing.T) {
	checkTokens(t,
		must(holder.LocksAPI.GetLock(ctx, "payments").Execute()).LockState.GetFencingToken(),
		must(holder.LocksAPI.GetLockStatus(ctx, "payments").Execute()).LockState.GetFencingToken(),
		must(holder.LocksAPI.IsHeld(ctx, "payments").Execute()).GetFencingToken())
	must(other.LocksAPI.ListLocks(ctx).Execute())
	must(other.LocksAPI.IsHere(ctx, "payments").Execute())
	must(holder.LocksAPI.HasStandby(ctx, "payments").Execute())
	polls := PollLocksRequest{Polls: []PollLocksRequestPollsInner{{Lock: "teams", Worker: "a"}, {Lock: "unknown", Worker: "a"}}}
	must(other.ProcessesAPI.PollLocks(ctx, "p").PollLocksRequest(polls).Execute())
	_, _, err := other.LocksAPI.IsHeld(ctx, "payments").Execute()
	if problem[LockState](t, err).Held {
		t.Error("both pods hold the lock")
	}
	if shards := must(clientOf("SHARDS_URL").LocksAPI.GetLock(ctx, "outbox").Execute()).ShardState.Shards; len(shards) == 0 {
		t.Error("the pod has no shards")
	} else {
		checkTokens(t, shards[0].FencingToken)
	}
}

func TestFieldOfANewerSidecarIsAccepted(t *testing.T) {
	var lease AcquiredKey
	if err := json.Unmarshal([]byte(`{"leaseId":"a","fencingToken":1,"validForMs":1,"waitedMs":0,"future":1}`), &lease); err != nil {
		t.Error(err)
	}
}
