package main

import (
	"fmt"
	"log"
	"net/http"
	"os"
	"sync/atomic"
)

// A server responds as the example leader-election does. Its probe, /ready, fails while /tmp/unready exists.
type server struct {
	pod     string
	token   atomic.Int64 // 0 unless this pod leads
	unready atomic.Bool
}

func (s *server) listen() {
	log.Fatal(http.ListenAndServe(":8080", s))
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Only the probe looks for the file, so that a caller's gap begins just when the pod turns unready.
	if r.URL.Path == "/ready" {
		_, err := os.Stat("/tmp/unready")
		s.unready.Store(err == nil)
	}
	if s.unready.Load() {
		http.Error(w, "{}", http.StatusServiceUnavailable)
		return
	}
	token := s.token.Load()
	_, _ = fmt.Fprintf(w, `{"pod":%q,"leads":%t,"fencingToken":%d}`+"\n", s.pod, token != 0, token)
}
