package ui

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"k8s.io/client-go/rest"
)

// forgetful is a listener whose open connections can go silent, as behind a load balancer that has forgotten them.
type forgetful struct {
	net.Listener
	generation atomic.Int32
}

type forgettable struct {
	net.Conn
	isForgotten func() bool
}

func (l *forgetful) Accept() (net.Conn, error) {
	connection, err := l.Listener.Accept()
	generation := l.generation.Load()
	return &forgettable{connection, func() bool { return l.generation.Load() != generation }}, err
}

func (c *forgettable) Write(data []byte) (int, error) {
	if c.isForgotten() {
		return len(data), nil
	}
	return c.Conn.Write(data)
}

func TestASilentWatchResumesOnANewConnectionWithoutAList(t *testing.T) {
	for _, usesHTTP2 := range []bool{false, true} {
		t.Run(fmt.Sprint("HTTP2=", usesHTTP2), func(t *testing.T) {
			t.Parallel()
			var lists atomic.Int32
			var network forgetful
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if !r.URL.Query().Has("watch") {
					lists.Add(1)
					io.WriteString(w, `{"metadata":{"resourceVersion":"7"}}`)
					return
				}
				network.generation.Store(1)
				io.WriteString(w, `{"type":"ADDED","object":{"metadata":{"uid":"new","resourceVersion":"8"}}}`+"\n")
			}))
			network.Listener, server.Listener, server.EnableHTTP2 = server.Listener, &network, usesHTTP2
			server.StartTLS()
			defer server.Close()
			ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
			defer stop()
			api, err := cluster.Connect(ctx, &rest.Config{Host: server.URL, TLSClientConfig: rest.TLSClientConfig{Insecure: true}})
			if err != nil {
				t.Fatal(err)
			}

			var pods mirror[cluster.Pod]
			saidOld := false
			watcher[cluster.Pod]{api: &apiServer{get: api.GetStream}, of: resource{path: "/api/v1/pods"}, mirror: &pods,
				metadata: func(pod cluster.Pod) cluster.Metadata { return pod.Metadata },
				update: func(change func()) {
					change()
					if saidOld = saidOld || pods.failed != nil; len(pods.byUID) > 0 {
						stop()
					}
				}}.run(ctx)

			if len(pods.byUID) != 1 || !saidOld || lists.Load() != 1 {
				t.Errorf("got %d pods after %d lists; reported the failure: %v", len(pods.byUID), lists.Load(), saidOld)
			}
		})
	}
}
