package holdfasttest

// This file implements the subset of the sidecar's HTTP API that the clients use. The conformance suite tests it.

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
	// leaseDuration matches the real default, which is long enough that a slow test does not lose its lock.
	leaseDuration = 10 * time.Second
	// maxAcquireWait limits how long one acquire request blocks. It is also the wait of a request with waitFor
	// "vanished", which a real sidecar blocks for about this long to find out whether the key's holder is still alive.
	maxAcquireWait    = 3 * time.Second
	maxKeysPerRequest = 16
	pollAfterMs       = 20
)

type jsonObject = map[string]any

// A lockState is the in-memory state of one lock.
type lockState struct {
	mode     string
	slotKeys []string           // the map keys under which holders stores each shard (its number) or the leadership ("")
	holders  map[string]*holder // by Mutex key, or by an element of slotKeys
	// keepForEndByKey records, for keys released with keepFor, until when they cannot be acquired.
	keepForEndByKey map[string]time.Duration
	workers         []worker // in the order of arrival
}

type worker struct {
	id       string
	polledAt time.Duration
}

type holder struct {
	id            string // the request ID or worker ID; empty for the holder that Hold simulates
	pod           int
	token         int64
	expiresAt     time.Duration
	isHandingOver bool
}

func newHolder(id string, pod int) *holder {
	return &holder{id: id, pod: pod, token: lastToken.Add(1), expiresAt: math.MaxInt64}
}

func (h *holder) renew() jsonObject {
	h.expiresAt = clock.Now() + leaseDuration
	return jsonObject{"fencingToken": h.token, "validForMs": leaseDuration.Milliseconds(), "handingOver": h.isHandingOver, "pollAfterMs": pollAfterMs}
}

type requestBody struct {
	Keys                     []string
	RequestID, Wait, WaitFor string
	FencingToken             int64
}

func errorResponse(status int, format string, arguments ...any) (int, jsonObject) {
	return status, jsonObject{"detail": fmt.Sprintf(format, arguments...)}
}

func (l *Locks) goneResponse(id string) (int, jsonObject) {
	return http.StatusGone, jsonObject{"detail": "the test has taken the lease away, or it has ended", "reason": cmp.Or(l.endedRequestIDs[id], "expired")}
}

func closedResponse() (int, jsonObject) {
	return errorResponse(http.StatusServiceUnavailable, "the locks in memory are closed")
}

func (l *Locks) getOrCreateLock(name, mode string) *lockState {
	if l.locks[name] == nil {
		l.locks[name] = &lockState{mode: mode, slotKeys: []string{""}, holders: map[string]*holder{}, keepForEndByKey: map[string]time.Duration{}}
	}
	return l.locks[name]
}

func (l *Locks) serve(pod int, w http.ResponseWriter, r *http.Request) {
	var b requestBody
	_ = json.NewDecoder(r.Body).Decode(&b) // Ignore the error, because most requests have no body.
	status, response := l.route(pod, r, b)
	text, _ := json.Marshal(response)
	w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	w.WriteHeader(status)
	_, _ = w.Write(text)
}

func (l *Locks) route(pod int, r *http.Request, b requestBody) (int, jsonObject) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isClosed {
		return closedResponse()
	}
	l.removeExpiredHolders()
	// Route by hand, because http.ServeMux would redirect a path that contains the key "..".
	segments := strings.Split(strings.TrimPrefix(r.URL.EscapedPath(), "/v1/"), "/")
	var values []string
	for i := 1; i < len(segments); i += 2 {
		if segments[i] != "acquire" {
			value, _ := url.PathUnescape(segments[i])
			values, segments[i] = append(values, value), "*"
		}
	}
	id, query := r.Header.Get("Holdfast-Worker"), r.URL.Query()
	switch r.Method + " " + strings.Join(segments, "/") {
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
		leases := []jsonObject{}
		for key, h := range l.getOrCreateLock(query.Get("lock"), "Mutex").holders {
			leases = append(leases, jsonObject{"key": key, "fencingToken": h.token})
		}
		return http.StatusOK, jsonObject{"leases": leases}
	case "GET locks/*":
		if id == "" && l.locks[values[0]] == nil {
			return errorResponse(http.StatusNotFound, "%s has no shards; call DeclareShards(%[1]q, 16) first", values[0])
		}
		polled := l.getOrCreateLock(values[0], "Leader")
		if polled.mode == "Shards" && query.Has("until") {
			return errorResponse(http.StatusBadRequest, "%s has mode Shards, and no leader", values[0])
		}
		acceptsGrants := polled.mode == "Shards" || r.Header.Get("Holdfast-Tokens") == ""
		return http.StatusOK, polled.poll(pod, id, acceptsGrants && !query.Has("more"))
	case "GET locks/*/standby":
		queried := l.getOrCreateLock(values[0], "Leader")
		holder := queried.holders[""]
		return http.StatusOK, jsonObject{"hasStandby": holder != nil && holder.pod == pod && len(queried.workers) > 0}
	case "POST locks/*/resign":
		return http.StatusOK, l.getOrCreateLock(values[0], "Leader").resign(pod, id, b.FencingToken)
	}
	return errorResponse(http.StatusNotFound, "the locks in memory serve only the calls of the clients")
}

func (l *Locks) removeExpiredHolders() {
	for _, each := range l.locks {
		maps.DeleteFunc(each.holders, func(_ string, h *holder) bool { return h.expiresAt <= clock.Now() })
	}
}

func (l *Locks) acquire(ctx context.Context, pod int, name string, keys []string, b requestBody) (int, jsonObject) {
	wanted, startedAt := l.getOrCreateLock(name, "Mutex"), clock.Now()
	if wanted.mode != "Mutex" {
		return errorResponse(http.StatusNotFound, "%s has mode %s, and no keys", name, wanted.mode)
	}
	if len(keys) < 1 || len(keys) > maxKeysPerRequest {
		return errorResponse(http.StatusBadRequest, "the request names %d keys; allowed: 1 to %d", len(keys), maxKeysPerRequest)
	}
	for _, held := l.keysHeldBy(b.RequestID); len(held) == 0 && l.endedRequestIDs[b.RequestID] == ""; _, held = l.keysHeldBy(b.RequestID) {
		var other *holder
		var kept time.Duration
		for _, key := range keys {
			other, kept = cmp.Or(other, wanted.holders[key]), max(kept, wanted.keepForEndByKey[key]-clock.Now())
		}
		wait, _ := time.ParseDuration(b.Wait)
		if b.WaitFor == "vanished" && other != nil && other.id != "" {
			wait = maxAcquireWait
		}
		switch {
		case l.isClosed:
			return closedResponse()
		case other == nil && kept == 0:
			for _, key := range keys {
				wanted.holders[key] = newHolder(b.RequestID, pod)
			}
		case clock.Now()-startedAt >= min(wait, maxAcquireWait) || ctx.Err() != nil:
			l.endedRequestIDs[b.RequestID] = "abandoned"
			return http.StatusConflict, jsonObject{"detail": "another caller holds the key", "holder": nil, "keptForMs": kept.Milliseconds()}
		default:
			l.mu.Unlock()
			time.Sleep(5 * time.Millisecond)
			l.mu.Lock()
			l.removeExpiredHolders()
		}
	}
	if l.endedRequestIDs[b.RequestID] != "" {
		return errorResponse(http.StatusConflict, "this request has ended")
	}
	status, grant := l.renew(b.RequestID)
	grant["waitedMs"] = (clock.Now() - startedAt).Milliseconds()
	return status, grant
}

func (l *Locks) keysHeldBy(id string) (heldLock *lockState, keys []string) {
	for _, each := range l.locks {
		for key, h := range each.holders {
			if h.id == id {
				heldLock, keys = each, append(keys, key)
			}
		}
	}
	return heldLock, keys
}

func (l *Locks) renew(id string) (int, jsonObject) {
	heldLock, keys := l.keysHeldBy(id)
	if len(keys) == 0 || l.endedRequestIDs[id] != "" {
		return l.goneResponse(id)
	}
	var grant jsonObject
	tokens := jsonObject{}
	for _, key := range keys {
		grant, tokens[key] = heldLock.holders[key].renew(), heldLock.holders[key].token
	}
	if grant["leaseId"], grant["fencingTokens"] = id, tokens; len(keys) > 1 {
		delete(grant, "fencingToken")
	}
	return http.StatusOK, grant
}

func (l *Locks) release(id string, keepFor time.Duration) (int, jsonObject) {
	l.endedRequestIDs[id] = cmp.Or(l.endedRequestIDs[id], "released")
	heldLock, keys := l.keysHeldBy(id)
	if len(keys) == 0 {
		return l.goneResponse(id)
	}
	for _, key := range keys {
		delete(heldLock.holders, key)
		heldLock.keepForEndByKey[key] = clock.Now() + keepFor
	}
	return http.StatusOK, jsonObject{}
}

// poll handles a worker's poll. Shards are assigned round-robin to the workers in their order of arrival, and the
// leadership to the first one. The worker only gets a new shard or the leadership if wantsMore is true.
func (k *lockState) poll(pod int, id string, wantsMore bool) jsonObject {
	state := jsonObject{"mode": k.mode, "pollAfterMs": pollAfterMs, "inMemory": true}
	if k.mode == "Mutex" || id == "" {
		return state
	}
	workerTimeout := map[string]time.Duration{"Leader": time.Second, "Shards": leaseDuration}[k.mode]
	k.workers = slices.DeleteFunc(k.workers, func(w worker) bool { return clock.Now()-w.polledAt > workerTimeout })
	workerIndex := slices.IndexFunc(k.workers, func(w worker) bool { return w.id == id })
	if wantsMore {
		if workerIndex < 0 {
			workerIndex, k.workers = len(k.workers), append(k.workers, worker{id: id})
		}
		k.workers[workerIndex].polledAt = clock.Now()
	}
	grants := map[bool][]jsonObject{}
	for shard, part := range k.slotKeys {
		isAssigned := workerIndex >= 0 && shard%len(k.workers) == workerIndex
		if isAssigned && wantsMore && k.holders[part] == nil {
			k.holders[part] = newHolder(id, pod)
		}
		if h := k.holders[part]; h != nil && h.id == id && k.mode == "Leader" {
			k.removeWorker(id) // After this term, the worker rejoins at the back of the queue.
			maps.Copy(state, h.renew())
		} else if h != nil && h.id == id {
			h.isHandingOver = h.isHandingOver || !isAssigned
			grant := h.renew()
			grant["shard"], grant["shardSelector"] = shard, shardSelector(shard, len(k.slotKeys))
			grants[h.isHandingOver] = append(grants[h.isHandingOver], grant)
		}
	}
	if k.mode == "Shards" {
		state["of"], state["shards"], state["leaving"] = len(k.slotKeys), append([]jsonObject{}, grants[false]...), append([]jsonObject{}, grants[true]...)
	}
	return state
}

func (k *lockState) removeWorker(id string) {
	k.workers = slices.DeleteFunc(k.workers, func(w worker) bool { return w.id == id })
}

func (k *lockState) resign(pod int, id string, token int64) jsonObject {
	maps.DeleteFunc(k.holders, func(_ string, h *holder) bool { return h.token == token })
	if token == 0 {
		k.removeWorker(id)
		for _, h := range k.holders {
			h.isHandingOver = h.isHandingOver || (h.pod == pod && (id == "" || id == h.id))
		}
	}
	return k.poll(pod, id, false)
}

func shardSelector(shard, shardCount int) string {
	start := func(shard int) *big.Int {
		number := big.NewInt(int64(shard))
		return number.Div(number.Lsh(number, 64), big.NewInt(int64(shardCount)))
	}
	return fmt.Sprintf("shardRange(object.metadata.uid, '0x%016x', '0x%016x')", start(shard), start(shard+1))
}
