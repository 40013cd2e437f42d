// Package holdfasttest has locks in the memory of this process, for the tests of an application. They need no sidecar
// and no Redis.
package holdfasttest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"github.com/holdfast-dev/holdfast/clients/go/internal/keyname"
)

// Locks stands in for the sidecars of several pods, beneath the real client. It is safe for concurrent use.
//
// Each pod listens on a port of 127.0.0.1. Every name is a lock with one holder, whose first use sets its mode, unless
// you declare shards. The work learns of Hold, Revoke and HandOver some milliseconds after the call.
type Locks struct {
	mu            sync.Mutex
	pods          []*httptest.Server
	locks         map[string]*lockState
	endedRequests map[string]bool // requests that must neither get nor renew a key
}

// New returns locks that the caller must close.
func New() *Locks {
	// Tokens start above those of earlier tests, which a database may have stored.
	lastToken.CompareAndSwap(0, time.Now().UnixMicro())
	return &Locks{locks: map[string]*lockState{}, endedRequests: map[string]bool{}}
}

var lastToken atomic.Int64

// URL starts a pod, and returns its HOLDFAST_URL.
func (l *Locks) URL() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	pod := len(l.pods)
	l.pods = append(l.pods, httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l.serve(pod, w, r)
	})))
	return l.pods[pod].URL
}

// Pod returns a client in a pod of its own.
func (l *Locks) Pod() *holdfast.Client {
	return holdfast.NewAt(l.URL())
}

// DeclareShards declares a lock of mode Shards. The pods that run work for it divide its shards evenly.
// It panics unless there are 2 to 64 shards, or if the lock is in use.
func (l *Locks) DeclareShards(name string, shards int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if shards < 2 || shards > 64 || l.locks[name] != nil {
		panic(fmt.Sprintf("holdfasttest: declare %s once, before its first call, with 2 to 64 shards", name))
	}
	declared := l.getOrCreateLock(name, "Shards")
	declared.slotKeys = nil
	for shard := range shards {
		declared.slotKeys = append(declared.slotKeys, strconv.Itoa(shard))
	}
}

// Hold lets a rival hold the keys, or else the leadership or all shards, until [Locks.Revoke]. A holder loses its lease.
// It panics if the lock has another mode.
func (l *Locks) Hold(name string, keys ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	held := l.getOrCreateLock(name, map[bool]string{true: "Mutex", false: "Leader"}[len(keys) > 0])
	if (held.mode == "Mutex") != (len(keys) > 0) {
		panic(fmt.Sprintf("holdfasttest: %s has mode %s; name keys only for mode Mutex", name, held.mode))
	}
	if len(keys) == 0 {
		keys = held.slotKeys
	}
	for _, key := range keys {
		l.evict(held, keyname.Of(key))
		held.holders[keyname.Of(key)] = newHolder("", -1)
	}
}

// Revoke takes the keys or the whole lock from their holders, as a failure would. They are free at once, also if they
// were kept.
func (l *Locks) Revoke(name string, keys ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	revoked := l.locks[name]
	if revoked == nil {
		return
	}
	for _, key := range keys {
		l.evict(revoked, keyname.Of(key))
	}
	if len(keys) == 0 {
		clear(revoked.keptUntil)
		for part := range revoked.holders {
			l.evict(revoked, part)
		}
	}
}

func (l *Locks) evict(from *lockState, part string) {
	if h := from.holders[part]; h != nil {
		l.endedRequests[h.id] = true // With one of several keys, the whole lease is lost.
	}
	delete(from.holders, part)
	delete(from.keptUntil, part)
}

// HandOver tells all holders of the lock to stop, as in a rollout. Others can hold it when that work has ended.
func (l *Locks) HandOver(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if found := l.locks[name]; found != nil {
		for _, h := range found.holders {
			h.isHandingOver = true
		}
	}
}

// Close stops all pods.
func (l *Locks) Close() {
	l.mu.Lock()
	pods := l.pods
	l.mu.Unlock()
	for _, pod := range pods {
		pod.CloseClientConnections()
		pod.Close()
	}
}
