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

// A process has the calls of Lead on one sidecar. From the second call on, they share one connection, and their polls
// share requests, because a request costs the sidecar many times as much as a poll in it.
type process struct {
	client *Client
	path   string

	// The mutex of processes guards these fields.
	workers    map[string]*worker // by lock
	disconnect context.CancelFunc // nil until the second call
	isRefused  bool               // by an older sidecar
	pending    []*batchedPoll
	isSending  bool
}

var processes = struct {
	sync.Mutex
	byURL map[string]*process
}{byURL: map[string]*process{}}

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

// join adds a worker of Lead to its process.
func (w *worker) join() {
	processes.Lock()
	defer processes.Unlock()
	p := processes.byURL[w.client.url]
	if p == nil {
		p = &process{client: w.client, path: "/v1/processes/" + newID(), workers: map[string]*worker{}}
		processes.byURL[w.client.url] = p
	}
	w.process, p.workers[w.lock] = p, w
	if len(p.workers) > 1 && p.disconnect == nil {
		var ctx context.Context
		ctx, p.disconnect = context.WithCancel(context.Background())
		go p.client.follow(ctx, request{method: http.MethodGet, path: p.path + "/events"}, p.isShared, p.onEvent)
	}
}

// leave must come after all work of the worker. The sidecar takes the end of the connection as proof that the work of
// all workers has ended, so only the last one closes it.
func (p *process) leave(w *worker) {
	processes.Lock()
	defer processes.Unlock()
	delete(p.workers, w.lock)
	if len(p.workers) == 0 {
		delete(processes.byURL, p.client.url)
		if p.disconnect != nil {
			p.disconnect()
		}
	} else if p.isSharedLocked() {
		p.enqueueLocked(&batchedPoll{Lock: w.lock, Worker: w.id, Ended: true})
	}
}

// isShared is false for the nil process of a worker with shards.
func (p *process) isShared() bool {
	processes.Lock()
	defer processes.Unlock()
	return p != nil && p.isSharedLocked()
}

func (p *process) isSharedLocked() bool {
	return p.disconnect != nil && !p.isRefused
}

// onEvent wakes all workers if the data names no lock.
func (p *process) onEvent(data string) {
	var event struct{ Locks []string }
	_ = json.Unmarshal([]byte(data), &event)
	processes.Lock()
	defer processes.Unlock()
	for lock, w := range p.workers {
		if len(event.Locks) == 0 || slices.Contains(event.Locks, lock) {
			w.changes.wake()
		}
	}
}

// poll returns neither a response nor an error if the worker must poll alone.
func (p *process) poll(ctx context.Context, w *worker, running []*term) (*response, error) {
	own := &batchedPoll{Lock: w.lock, Worker: w.id}
	for _, t := range running { // A leader has one term at most.
		own.FencingToken = t.token
	}
	processes.Lock()
	p.enqueueLocked(own)
	processes.Unlock()
	select {
	case <-own.done:
		return own.response, own.err
	case <-ctx.Done():
		processes.Lock()
		defer processes.Unlock()
		p.pending = slices.DeleteFunc(p.pending, func(each *batchedPoll) bool { return each == own })
		return nil, errors.Join(ErrUnavailable, context.Cause(ctx))
	}
}

func (p *process) enqueueLocked(poll *batchedPoll) {
	poll.done = make(chan struct{})
	p.pending = append(p.pending, poll)
	if !p.isSending {
		p.isSending = true
		go p.sendAll()
	}
}

// sendAll has one request under way at a time, so a slow sidecar gets fewer and larger requests.
func (p *process) sendAll() {
	for hasMore := true; hasMore; {
		time.Sleep(batchDelay)
		processes.Lock()
		polls := p.pending
		p.pending = nil
		processes.Unlock()
		if len(polls) > 0 {
			p.send(polls)
		}
		processes.Lock()
		hasMore = len(p.pending) > 0
		p.isSending = hasMore
		processes.Unlock()
	}
}

func (p *process) send(polls []*batchedPoll) {
	batch := request{method: http.MethodPost, path: p.path + "/polls", body: map[string]any{"polls": polls}}
	all, err := p.client.sendWithin(context.Background(), requestTimeout, batch)
	isUnavailable := errors.Is(err, ErrUnavailable)
	isServed := err == nil && len(all.Polls) == len(polls)
	if !isUnavailable && !isServed {
		processes.Lock()
		p.isRefused = true
		processes.Unlock()
	}
	for i, poll := range polls {
		if isUnavailable {
			poll.err = err
		} else if isServed && all.Polls[i] != nil {
			poll.response = &response{grant: grant{Slot: noSlot}, status: all.status, sentAt: all.sentAt}
			if json.Unmarshal(*all.Polls[i], poll.response) != nil {
				poll.response = nil
			}
		}
		close(poll.done)
	}
}
