package holdfast

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestOnlyAMissingSidecarIsBlamedOnTheLabel(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	client := NewAt("http://" + silent.Addr().String())
	expect := func(timeout time.Duration, advice string) {
		_, err := client.sendWithTimeout(context.Background(), timeout, request{method: http.MethodGet, path: "/"})
		if err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("got %v, want %q", err, advice)
		}
	}

	expect(50*time.Millisecond, "it may lack CPU")
	silent.Close()
	expect(time.Minute, "the label holdfast.dev/inject")
}

func TestAMissingRouteIsBlamedOnTheSidecarsVersion(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"code":"NoSuchPath","detail":"any words"}`, http.StatusNotFound)
	}))
	defer server.Close()
	_, err := NewAt(server.URL).send(context.Background(), request{method: http.MethodGet, path: "/"})
	if err == nil || !strings.Contains(err.Error(), "too old") {
		t.Errorf("got %v", err)
	}
}
