package holdfast

import (
	"context"
	"net"
	"net/http"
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
		_, err := client.sendWithin(context.Background(), timeout, request{method: http.MethodGet, path: "/"})
		if err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("got %v, want %q", err, advice)
		}
	}

	expect(50*time.Millisecond, "it may lack CPU")
	silent.Close()
	expect(time.Minute, "the label holdfast.dev/inject")
}
