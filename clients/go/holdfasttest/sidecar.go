package holdfasttest

// This file has the part of the sidecar's API that clients use. The conformance suite tests it.

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/big"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-dev/holdfast/clients/go/internal/clock"
)

const (
	lease       = 10 * time.Second // A sidecar's default, so that a slow test does not lose its lock.
	watch       = 3 * time.Second  // For that long, a sidecar watches the holder of a key for "vanished".
	mostKeys    = 16
	pollAfterMs = 20
)

type object = map[string]any

type lock struct {
	mode      string
	parts     []string           // the leadership or the shards
	holders   map[string]*holder // by key or part
	keptUntil map[string]time.Duration
	workers   []worker // in the order of arrival
}

type worker struct {
	id       string
	polledAt time.Duration
}

type holder struct {
	id            string // of a request or a worker; the rival has none
	pod           int
	token         int64
	until         time.Duration
	isHandingOver bool
}

func newHolder(id string, pod int) *holder {
	return &holder{id: id, pod: pod, token: lastToken.Add(1), until: math.MaxInt64}
}

func (h *holder) renew() object {
	h.until = clock.Now() + lease
	return object{"fencingToken": h.token, "validForMs": lease.Milliseconds(), "handingOver": h.isHandingOver, "pollAfterMs": pollAfterMs}
}

type body struct {
	Keys                     []string
	RequestID, Wait, WaitFor string
	FencingToken             int64
}

func problem(status int, format string, arguments ...any) (int, object) {
	return status, object{"detail": fmt.Sprintf(format, arguments...)}
}

func gone() (int, object) {
	return problem(http.StatusGone, "the test has taken the lease away, or it has ended")
}

func (l *Locks) lock(name, mode string) *lock {
	if l.locks[name] == nil {
		l.locks[name] = &lock{mode: mode, parts: []string{""}, holders: map[string]*holder{}, keptUntil: map[string]time.Duration{}}
	}
	return l.locks[name]
}

func (l *Locks) serve(pod int, w http.ResponseWriter, r *http.Request) {
	var b body
	_ = json.NewDecoder(r.Body).Decode(&b) // Most requests have none.
	status, response := l.route(pod, r, b)
	text, _ := json.Marshal(response)
	w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	w.WriteHeader(status)
	_, _ = w.Write(text)
}

func (l *Locks) route(pod int, r *http.Request, b body) (int, object) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire()
	// A ServeMux would redirect the key "..".
	words := strings.Split(strings.TrimPrefix(r.URL.EscapedPath(), "/v1/"), "/")
	var values []string
	for i := 1; i < len(words); i += 2 {
		if words[i] != "acquire" {
			value, _ := url.PathUnescape(words[i])
			values, words[i] = append(values, value), "*"
		}
	}
	id, query := r.Header.Get("Holdfast-Worker"), r.URL.Query()
	switch r.Method + " " + strings.Join(words, "/") {
	case "POST locks/*/keys/*/acquire":
		return l.acquire(r.Context(), pod, values[0], values[1:], b)
	case "POST locks/*/acquire":
		return l.acquire(r.Context(), pod, values[0], b.Keys, b)
	case "POST leases/*/renew":
		return l.renew(values[0])
	case "DELETE leases/*":
		keepFor, _ := time.ParseDuration(query.Get("keepFor"))
		return l.release(values[0], keepFor)
	case "GET leases":
		leases := []object{}
		for key, h := range l.lock(query.Get("lock"), "Mutex").holders {
			leases = append(leases, object{"key": key, "fencingToken": h.token})
		}
		return http.StatusOK, object{"leases": leases}
	case "GET locks/*":
		if id == "" && l.locks[values[0]] == nil {
			return problem(http.StatusNotFound, "%s has no shards; call DeclareShards(%[1]q, 16) first", values[0])
		}
		polled := l.lock(values[0], "Leader")
		if polled.mode == "Shards" && query.Has("until") {
			return problem(http.StatusBadRequest, "%s has mode Shards, and no leader", values[0])
		}
		isFree := polled.mode == "Shards" || r.Header.Get("Holdfast-Tokens") == ""
		return http.StatusOK, polled.poll(pod, id, isFree && !query.Has("more"))
	case "GET locks/*/standby":
		asked := l.lock(values[0], "Leader")
		holder := asked.holders[""]
		return http.StatusOK, object{"hasStandby": holder != nil && holder.pod == pod && len(asked.workers) > 0}
	case "POST locks/*/resign":
		return http.StatusOK, l.lock(values[0], "Leader").resign(pod, id, b.FencingToken)
	}
	return problem(http.StatusNotFound, "the locks in memory serve only the calls of the clients")
}

func (l *Locks) expire() {
	for _, each := range l.locks {
		maps.DeleteFunc(each.holders, func(_ string, h *holder) bool { return h.until <= clock.Now() })
	}
}

func (l *Locks) acquire(ctx context.Context, pod int, name string, keys []string, b body) (int, object) {
	wanted, begun := l.lock(name, "Mutex"), clock.Now()
	if wanted.mode != "Mutex" {
		return problem(http.StatusNotFound, "%s has mode %s, and no keys", name, wanted.mode)
	}
	if len(keys) < 1 || len(keys) > mostKeys {
		return problem(http.StatusBadRequest, "the request names %d keys; allowed: 1 to %d", len(keys), mostKeys)
	}
	for _, held := l.keysOf(b.RequestID); len(held) == 0 && !l.ended[b.RequestID]; _, held = l.keysOf(b.RequestID) {
		var other *holder
		var kept time.Duration
		for _, key := range keys {
			other, kept = cmp.Or(other, wanted.holders[key]), max(kept, wanted.keptUntil[key]-clock.Now())
		}
		wait, _ := time.ParseDuration(b.Wait)
		if b.WaitFor == "vanished" && other != nil && other.id != "" {
			wait = watch
		}
		switch {
		case other == nil && kept == 0:
			for _, key := range keys {
				wanted.holders[key] = newHolder(b.RequestID, pod)
			}
		case clock.Now()-begun >= min(wait, watch) || ctx.Err() != nil:
			l.ended[b.RequestID] = true
			return http.StatusConflict, object{"detail": "another caller holds the key", "holder": nil, "keptForMs": kept.Milliseconds()}
		default:
			l.mu.Unlock()
			time.Sleep(5 * time.Millisecond)
			l.mu.Lock()
			l.expire()
		}
	}
	if l.ended[b.RequestID] {
		return problem(http.StatusConflict, "this request has ended")
	}
	status, grant := l.renew(b.RequestID)
	grant["waitedMs"] = (clock.Now() - begun).Milliseconds()
	return status, grant
}

func (l *Locks) keysOf(id string) (of *lock, keys []string) {
	for _, each := range l.locks {
		for key, h := range each.holders {
			if h.id == id {
				of, keys = each, append(keys, key)
			}
		}
	}
	return of, keys
}

func (l *Locks) renew(id string) (int, object) {
	of, keys := l.keysOf(id)
	if len(keys) == 0 || l.ended[id] {
		return gone()
	}
	var grant object
	tokens := object{}
	for _, key := range keys {
		grant, tokens[key] = of.holders[key].renew(), of.holders[key].token
	}
	if grant["leaseId"], grant["fencingTokens"] = id, tokens; len(keys) > 1 {
		delete(grant, "fencingToken")
	}
	return http.StatusOK, grant
}

func (l *Locks) release(id string, keepFor time.Duration) (int, object) {
	l.ended[id] = true
	of, keys := l.keysOf(id)
	if len(keys) == 0 {
		return gone()
	}
	for _, key := range keys {
		delete(of.holders, key)
		of.keptUntil[key] = clock.Now() + keepFor
	}
	return http.StatusOK, object{}
}

func (k *lock) poll(pod int, id string, wantsMore bool) object {
	state := object{"mode": k.mode, "pollAfterMs": pollAfterMs}
	if k.mode == "Mutex" || id == "" {
		return state
	}
	patience := map[string]time.Duration{"Leader": time.Second, "Shards": lease}[k.mode]
	k.workers = slices.DeleteFunc(k.workers, func(w worker) bool { return clock.Now()-w.polledAt > patience })
	place := slices.IndexFunc(k.workers, func(w worker) bool { return w.id == id })
	if wantsMore {
		if place < 0 {
			place, k.workers = len(k.workers), append(k.workers, worker{id: id})
		}
		k.workers[place].polledAt = clock.Now()
	}
	grants := map[bool][]object{}
	for shard, part := range k.parts {
		isDue := place >= 0 && shard%len(k.workers) == place
		if isDue && wantsMore && k.holders[part] == nil {
			k.holders[part] = newHolder(id, pod)
		}
		if h := k.holders[part]; h != nil && h.id == id && k.mode == "Leader" {
			k.leave(id) // After its term, it waits behind the others.
			maps.Copy(state, h.renew())
		} else if h != nil && h.id == id {
			h.isHandingOver = h.isHandingOver || !isDue
			grant := h.renew()
			grant["shard"], grant["shardSelector"] = shard, selector(shard, len(k.parts))
			grants[h.isHandingOver] = append(grants[h.isHandingOver], grant)
		}
	}
	if k.mode == "Shards" {
		state["of"], state["shards"], state["leaving"] = len(k.parts), append([]object{}, grants[false]...), append([]object{}, grants[true]...)
	}
	return state
}

func (k *lock) leave(id string) {
	k.workers = slices.DeleteFunc(k.workers, func(w worker) bool { return w.id == id })
}

func (k *lock) resign(pod int, id string, token int64) object {
	maps.DeleteFunc(k.holders, func(_ string, h *holder) bool { return h.token == token })
	if token == 0 {
		k.leave(id)
		for _, h := range k.holders {
			h.isHandingOver = h.isHandingOver || (h.pod == pod && (id == "" || id == h.id))
		}
	}
	return k.poll(pod, id, false)
}

func selector(shard, of int) string {
	start := func(shard int) *big.Int {
		number := big.NewInt(int64(shard))
		return number.Div(number.Lsh(number, 64), big.NewInt(int64(of)))
	}
	return fmt.Sprintf("shardRange(object.metadata.uid, '0x%016x', '0x%016x')", start(shard), start(shard+1))
}
