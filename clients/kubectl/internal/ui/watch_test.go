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

// blackholeListener is a listener whose open connections can silently drop data, as behind a load balancer that has forgotten them.
type blackholeListener struct {
	net.Listener
	generation atomic.Int32
}

type blackholeConn struct {
	net.Conn
	isForgotten func() bool
}

func (l *blackholeListener) Accept() (net.Conn, error) {
	connection, err := l.Listener.Accept()
	generation := l.generation.Load()
	return &blackholeConn{connection, func() bool { return l.generation.Load() != generation }}, err
}

func (c *blackholeConn) Write(data []byte) (int, error) {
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
			var network blackholeListener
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
			api, err := cluster.Connect(ctx, &rest.Config{Host: server.URL, Insecure: true})
			if err != nil {
				t.Fatal(err)
			}

			var pods objectCache[cluster.Pod]
			saidOld := false
			watcher[cluster.Pod]{api: &apiClient{get: api.GetStream}, target: listTarget{path: "/api/v1/pods"}, cache: &pods,
				metadata: func(pod cluster.Pod) cluster.Metadata { return pod.Metadata },
				update: func(change func()) {
					change()
					if saidOld = saidOld || pods.lastFailure != nil; len(pods.byUID) > 0 {
						stop()
					}
				}}.run(ctx)

			if len(pods.byUID) != 1 || !saidOld || lists.Load() != 1 {
				t.Errorf("got %d pods after %d lists; reported the failure: %v", len(pods.byUID), lists.Load(), saidOld)
			}
		})
	}
}
