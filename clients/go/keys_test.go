package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A scriptedSidecar returns the status and the body of the response to each acquire request and renewal.
type scriptedSidecar func(r *http.Request) (int, string)

func (s scriptedSidecar) RoundTrip(r *http.Request) (*http.Response, error) {
	status, body := http.StatusNoContent, ""
	if r.Method == http.MethodPost {
		status, body = s(r)
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// withSidecar runs a test with a fake clock.
func withSidecar(t *testing.T, sidecar scriptedSidecar, test func(*testing.T, *Client)) {
	synctest.Test(t, func(t *testing.T) {
		useFakeClockAndSidecar(t, sidecar)
		client := NewAt("http://sidecar.invalid")
		defer limitersByURL.Delete(client.url)
		test(t, client)
		time.Sleep(time.Minute) // The renewals end after their current delay.
		if limiter := limiterFor(client.url); len(limiter.held.holders)+len(limiter.queues)+limiter.keysInUse > 0 {
			t.Errorf("the calls have left %v, %v and %d keys behind", limiter.held.holders, limiter.queues, limiter.keysInUse)
		}
	})
}

const grantBody = `{"leaseId":"a","fencingToken":7,"validForMs":9000}`

func noWork(context.Context, Lease) error { return nil }

func TestLaterRequestsOfACallSayHowLongItHasWaited(t *testing.T) {
	for name, each := range map[string]struct {
		call func(context.Context, *Client) error
		want []string
	}{
		"an unlimited wait": {func(ctx context.Context, c *Client) error {
			return c.WithKey(ctx, "orders", "a", noWork, Wait(math.MaxInt64))
		}, []string{"", "300000", "600000"}},
		"Once": {func(ctx context.Context, c *Client) error {
			_, err := c.Once(ctx, "orders", "a", time.Hour, noWork)
			return err
		}, []string{"", "3200", "6400"}},
	} {
		var waited []string
		withSidecar(t, func(r *http.Request) (int, string) {
			if waited = append(waited, r.Header.Get("Holdfast-Waited-Ms")); len(waited) == 3 {
				return http.StatusCreated, grantBody
			}
			body := keyRequest{Wait: "3s"}
			_ = json.NewDecoder(r.Body).Decode(&body)
			wait, _ := time.ParseDuration(body.Wait)
			time.Sleep(wait)
			return http.StatusConflict, `{"holder":null}`
		}, func(t *testing.T, client *Client) {
			if err := each.call(t.Context(), client); err != nil || !slices.Equal(waited, each.want) {
				t.Errorf("%s: got %v and the headers %q", name, err, waited)
			}
		})
	}
}

func TestShortWaitAcceptsAGrantThatComesMuchLater(t *testing.T) {
	withSidecar(t, func(*http.Request) (int, string) {
		time.Sleep(10 * time.Minute)
		return http.StatusCreated, `{"leaseId":"a","fencingToken":7,"validForMs":9000,"waitedMs":600000}`
	}, func(t *testing.T, client *Client) {
		if err := client.WithKey(t.Context(), "orders", "a", noWork, Wait(time.Second)); err != nil {
			t.Error(err)
		}
	})
}

func TestLossSaysWhatEndedTheLease(t *testing.T) {
	ending := func(reason string) string {
		return fmt.Sprintf(`{"leaseId":"a","fencingToken":7,"validForMs":9000,"ending":%q}`, reason)
	}
	const gone = `{"detail":"it is over","reason":"revoked"}`
	for _, each := range []struct {
		responses []string // After these, the sidecar is unavailable.
		want      string
	}{
		{[]string{ending("max-hold")}, "the lock's maxHold is over"},
		{[]string{grantBody, ending("revoked")}, "it was revoked"},
		{[]string{grantBody, gone}, "it was revoked"},
		{[]string{grantBody, `{"detail":"it is over","reason":"unknown"}`}, "it is over"},
		{[]string{ending("max-hold"), grantBody}, "the sidecar or most Redis nodes did not respond in time, or maxHold is over"},
	} {
		left := each.responses
		withSidecar(t, func(*http.Request) (int, string) {
			if len(left) == 0 {
				return http.StatusServiceUnavailable, `{}`
			}
			body := left[0]
			if left = left[1:]; strings.Contains(body, "reason") {
				return http.StatusGone, body
			}
			return http.StatusOK, body
		}, func(t *testing.T, client *Client) {
			err := client.WithKey(t.Context(), "orders", "a", func(ctx context.Context, _ Lease) error {
				<-ctx.Done()
				return context.Cause(ctx)
			})
			if want := fmt.Sprintf(`%v: %s (lock "orders", key "a")`, ErrLost, each.want); !errors.Is(err, ErrLost) || err.Error() != want {
				t.Errorf("%s: got %q, want %q", each.responses, err, want)
			}
		})
	}
}

func TestPathHasNoPlusSign(t *testing.T) {
	withSidecar(t, func(r *http.Request) (int, string) {
		if got := r.URL.RequestURI(); got != "/v1/locks/orders/keys/a%2Bb%20c/acquire" {
			t.Error(got)
		}
		return http.StatusCreated, grantBody
	}, func(t *testing.T, client *Client) {
		if err := client.WithKey(t.Context(), "orders", "a+b c", noWork); err != nil {
			t.Error(err)
		}
	})
}

func TestWrongNumberOfKeysIsRefusedWithoutARequest(t *testing.T) {
	withSidecar(t, func(*http.Request) (int, string) { return http.StatusServiceUnavailable, `{}` }, func(t *testing.T, client *Client) {
		for _, keys := range [][]string{nil, expandRanges("k1..17")} {
			if err := client.WithKeys(t.Context(), "orders", keys, nil); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "use 1 to 16") {
				t.Errorf("%d keys: %v", len(keys), err)
			}
		}
	})
}
