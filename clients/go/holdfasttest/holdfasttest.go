// Package holdfasttest provides in-memory locks for testing an application. They need no sidecar and no Redis.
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

// Locks simulates the sidecars of several pods, so that tests can use the real client. It is safe for concurrent use.
//
// Each simulated pod listens on a port of 127.0.0.1. Locks are created on first use, with one holder and the mode that
// the first call implies. Only locks of mode Shards must be declared. Running work notices Hold, Revoke and HandOver a
// few milliseconds after the call.
type Locks struct {
	mu              sync.Mutex
	pods            []*httptest.Server
	locks           map[string]*lockState
	endedRequestIDs map[string]string // why requests may no longer acquire or renew a key, as the reason of a 410 response
	isClosed        bool
}

// New returns an empty set of in-memory locks. The caller must close it.
func New() *Locks {
	// Seed the fencing tokens from the clock, so that they exceed any that earlier test runs stored in a database.
	lastToken.CompareAndSwap(0, time.Now().UnixMicro())
	return &Locks{locks: map[string]*lockState{}, endedRequestIDs: map[string]string{}}
}

var lastToken atomic.Int64

// URL starts the fake sidecar of a new pod, and returns its address for use as HOLDFAST_URL.
func (l *Locks) URL() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	pod := len(l.pods)
	l.pods = append(l.pods, httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l.serve(pod, w, r)
	})))
	if l.isClosed {
		l.pods[pod].Close()
	}
	return l.pods[pod].URL
}

// Pod starts the fake sidecar of a new pod, and returns a client for it.
func (l *Locks) Pod() *holdfast.Client {
	return holdfast.NewAt(l.URL())
}

// DeclareShards declares a lock of mode Shards. Its shards are divided evenly among the pods that run work for it. It
// panics if shards is not between 2 and 64, or if the lock has already been used.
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

// Hold simulates another pod that holds the given keys until [Locks.Revoke] is called. Without keys, that pod holds the
// leadership or all shards. Any current holder loses its lease. Hold panics if the keys do not match the lock's mode.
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
		l.evict(held, keyname.Of(key), "lost")
		held.holders[keyname.Of(key)] = newHolder("", -1)
	}
}

// Revoke simulates a lost lease for the given keys, or for the whole lock if no keys are given. They are free
// immediately, even if they were released with KeepFor.
func (l *Locks) Revoke(name string, keys ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	revoked := l.locks[name]
	if revoked == nil {
		return
	}
	for _, key := range keys {
		l.evict(revoked, keyname.Of(key), "revoked")
	}
	if len(keys) == 0 {
		clear(revoked.keepForEndByKey)
		for part := range revoked.holders {
			l.evict(revoked, part, "revoked")
		}
	}
}

// evict removes the holder and any keepFor reservation of one key, shard or leadership.
func (l *Locks) evict(from *lockState, part, reason string) {
	if h := from.holders[part]; h != nil {
		l.endedRequestIDs[h.id] = reason // Losing one key ends the whole multi-key lease.
	}
	delete(from.holders, part)
	delete(from.keepForEndByKey, part)
}

// HandOver tells all holders of the lock to stop, as in a rollout. Others can acquire it once that work has returned.
func (l *Locks) HandOver(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if found := l.locks[name]; found != nil {
		for _, h := range found.holders {
			h.isHandingOver = true
		}
	}
}

// Close stops the fake sidecars of all pods, and closes their connections. Later calls fail with
// [holdfast.ErrUnavailable], even those of a pod that is started afterwards.
func (l *Locks) Close() {
	l.mu.Lock()
	pods := l.pods
	l.isClosed = true
	l.mu.Unlock()
	for _, pod := range pods {
		pod.CloseClientConnections()
		pod.Close()
	}
}
