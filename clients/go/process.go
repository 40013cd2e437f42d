package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"
)

// Workers that are due together wake up within this time.
const batchDelay = 5 * time.Millisecond

// A pollBatcher has the calls of Lead on one sidecar. From the second call on, they share one connection, and their polls
// share requests, because a request costs the sidecar many times as much as a poll in it.
type pollBatcher struct {
	client *Client
	path   string

	// The mutex of processes guards these fields.
	workers       map[string]*worker // by lock
	closeStream   context.CancelFunc // nil until the second call
	isUnsupported bool               // by an older sidecar
	pending       []*batchedPoll
	isSending     bool
}

var batchers = struct {
	sync.Mutex
	byURL map[string]*pollBatcher
}{byURL: map[string]*pollBatcher{}}

// A batchedPoll comes from the worker itself, so a worker that has ended or is blocked does not live on through others.
type batchedPoll struct {
	Lock         string `json:"lock"`
	Worker       string `json:"worker"`
	FencingToken int64  `json:"fencingToken,omitempty"`
	Ended        bool   `json:"ended,omitempty"`

	done     chan struct{}
	response *response // nil if the worker must poll alone
	err      error
}

// joinBatcher adds a worker of Lead to its process.
func (w *worker) joinBatcher() {
	batchers.Lock()
	defer batchers.Unlock()
	p := batchers.byURL[w.client.url]
	if p == nil {
		p = &pollBatcher{client: w.client, path: "/v1/processes/" + newID(), workers: map[string]*worker{}}
		batchers.byURL[w.client.url] = p
	}
	w.batcher, p.workers[w.lock] = p, w
	if len(p.workers) > 1 && p.closeStream == nil {
		var ctx context.Context
		ctx, p.closeStream = context.WithCancel(context.Background())
		go p.client.streamEvents(ctx, request{method: http.MethodGet, path: p.path + "/events"}, p.isBatching, p.onEvent)
	}
}

// leave must come after all work of the worker. The sidecar takes the end of the connection as proof that the work of
// all workers has ended, so only the last one closes it.
func (p *pollBatcher) leave(w *worker) {
	batchers.Lock()
	defer batchers.Unlock()
	delete(p.workers, w.lock)
	if len(p.workers) == 0 {
		delete(batchers.byURL, p.client.url)
		if p.closeStream != nil {
			p.closeStream()
		}
	} else if p.isBatchingLocked() {
		p.enqueueLocked(&batchedPoll{Lock: w.lock, Worker: w.id, Ended: true})
	}
}

// isBatching is false for the nil process of a worker with shards.
func (p *pollBatcher) isBatching() bool {
	batchers.Lock()
	defer batchers.Unlock()
	return p != nil && p.isBatchingLocked()
}

func (p *pollBatcher) isBatchingLocked() bool {
	return p.closeStream != nil && !p.isUnsupported
}

// onEvent wakes all workers if the data names no lock.
func (p *pollBatcher) onEvent(data string) {
	var event struct{ Locks []string }
	_ = json.Unmarshal([]byte(data), &event)
	batchers.Lock()
	defer batchers.Unlock()
	for lock, w := range p.workers {
		if len(event.Locks) == 0 || slices.Contains(event.Locks, lock) {
			w.stateChanged.wake()
		}
	}
}

// poll returns neither a response nor an error if the worker must poll alone.
func (p *pollBatcher) poll(ctx context.Context, w *worker, running []*term) (*response, error) {
	entry := &batchedPoll{Lock: w.lock, Worker: w.id}
	for _, t := range running { // A leader has one term at most.
		entry.FencingToken = t.token
	}
	batchers.Lock()
	p.enqueueLocked(entry)
	batchers.Unlock()
	select {
	case <-entry.done:
		return entry.response, entry.err
	case <-ctx.Done():
		batchers.Lock()
		defer batchers.Unlock()
		p.pending = slices.DeleteFunc(p.pending, func(each *batchedPoll) bool { return each == entry })
		return nil, errors.Join(ErrUnavailable, context.Cause(ctx))
	}
}

func (p *pollBatcher) enqueueLocked(poll *batchedPoll) {
	poll.done = make(chan struct{})
	p.pending = append(p.pending, poll)
	if !p.isSending {
		p.isSending = true
		go p.sendLoop()
	}
}

// sendLoop has one request under way at a time, so a slow sidecar gets fewer and larger requests.
func (p *pollBatcher) sendLoop() {
	for hasMore := true; hasMore; {
		time.Sleep(batchDelay)
		batchers.Lock()
		polls := p.pending
		p.pending = nil
		batchers.Unlock()
		if len(polls) > 0 {
			p.sendBatch(polls)
		}
		batchers.Lock()
		hasMore = len(p.pending) > 0
		p.isSending = hasMore
		batchers.Unlock()
	}
}

func (p *pollBatcher) sendBatch(polls []*batchedPoll) {
	batch := request{method: http.MethodPost, path: p.path + "/polls", body: map[string]any{"polls": polls}}
	batchResponse, err := p.client.sendWithTimeout(context.Background(), requestTimeout, batch)
	isUnavailable := errors.Is(err, ErrUnavailable)
	isComplete := err == nil && len(batchResponse.Polls) == len(polls)
	if !isUnavailable && !isComplete {
		batchers.Lock()
		p.isUnsupported = true
		batchers.Unlock()
	}
	for i, poll := range polls {
		if isUnavailable {
			poll.err = err
		} else if isComplete && batchResponse.Polls[i] != nil {
			poll.response = &response{grant: grant{Slot: noSlot}, status: batchResponse.status, sentAt: batchResponse.sentAt}
			if json.Unmarshal(*batchResponse.Polls[i], poll.response) != nil {
				poll.response = nil
			}
		}
		close(poll.done)
	}
}
