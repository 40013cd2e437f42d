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

// pollBatchingDelay is how long the batcher collects polls before it sends them. Workers whose polls are due at the
// same time all wake up within this delay.
const pollBatchingDelay = 5 * time.Millisecond

// A pollBatcher combines the polls of all Lead calls that this process makes to one sidecar. Batching starts with the
// second concurrent call. The workers then share one event stream and send their polls in shared requests, because an
// HTTP request costs the sidecar far more than one more poll within it.
type pollBatcher struct {
	client *Client
	path   string

	// These fields are guarded by the mutex of batchers.
	workersByLock              map[string]*worker // by lock name
	closeStream                context.CancelFunc // closes the shared event stream; nil until a second worker joins
	isBatchingUnsupported      bool               // set if the sidecar rejects batched polls, as that of holdfasttest does
	pending                    []*batchedPoll
	isBatchScheduledOrInFlight bool
}

// batchers holds the pollBatcher of each sidecar URL.
var batchers = struct {
	sync.Mutex
	byURL map[string]*pollBatcher
}{byURL: map[string]*pollBatcher{}}

// A batchedPoll is the poll of one worker (a Lead call) within a batch request. A poll shows the sidecar that its
// worker is alive, so each worker submits its own. If a batch covered all workers automatically, the sidecar would not
// notice that one has finished or is blocked.
type batchedPoll struct {
	Lock         string `json:"lock"`
	Worker       string `json:"worker"`
	FencingToken int64  `json:"fencingToken,omitempty"`
	Ended        bool   `json:"ended,omitempty"`

	done     chan struct{}
	response *response // nil if the worker must send its own request instead
	err      error
}

// joinBatcher registers a Lead worker with the pollBatcher of its sidecar. The second worker starts the batching.
func (w *worker) joinBatcher() {
	batchers.Lock()
	defer batchers.Unlock()
	p := batchers.byURL[w.client.url]
	if p == nil {
		p = &pollBatcher{client: w.client, path: "/v1/processes/" + newID(), workersByLock: map[string]*worker{}}
		batchers.byURL[w.client.url] = p
	}
	w.batcher, p.workersByLock[w.lock] = p, w
	if len(p.workersByLock) > 1 && p.closeStream == nil {
		var ctx context.Context
		ctx, p.closeStream = context.WithCancel(context.Background())
		go p.client.streamEvents(ctx, request{method: http.MethodGet, path: p.path + "/events"}, p.isBatching, p.onEvent)
	}
}

// leave unregisters a worker, and must only be called after its work has returned. Only the last worker closes the
// shared event stream, because the sidecar treats that as proof that the work of all workers has stopped.
func (p *pollBatcher) leave(w *worker) {
	batchers.Lock()
	defer batchers.Unlock()
	delete(p.workersByLock, w.lock)
	if len(p.workersByLock) == 0 {
		delete(batchers.byURL, p.client.url)
		if p.closeStream != nil {
			p.closeStream()
		}
	} else if p.isBatchingLocked() {
		p.enqueueLocked(&batchedPoll{Lock: w.lock, Worker: w.id, Ended: true})
	}
}

// isBatching reports whether polls are currently batched. It accepts a nil receiver, because a RunShards worker has no
// batcher.
func (p *pollBatcher) isBatching() bool {
	batchers.Lock()
	defer batchers.Unlock()
	return p != nil && p.isBatchingLocked()
}

func (p *pollBatcher) isBatchingLocked() bool {
	return p.closeStream != nil && !p.isBatchingUnsupported
}

// onEvent wakes the workers of the locks that a sidecar event lists, or all workers if it lists none.
func (p *pollBatcher) onEvent(data string) {
	var event struct{ Locks []string }
	_ = json.Unmarshal([]byte(data), &event)
	batchers.Lock()
	defer batchers.Unlock()
	for lock, w := range p.workersByLock {
		if len(event.Locks) == 0 || slices.Contains(event.Locks, lock) {
			w.stateChanged.wake()
		}
	}
}

// poll adds the worker's poll to the next batch and waits for the response. It returns (nil, nil) if the worker must
// send its own request instead.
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
	if !p.isBatchScheduledOrInFlight {
		p.isBatchScheduledOrInFlight = true
		go p.sendLoop()
	}
}

// sendLoop sends batches until no polls are pending. Only one request is in flight at a time, so a slow sidecar gets
// fewer and larger requests.
func (p *pollBatcher) sendLoop() {
	for hasMore := true; hasMore; {
		time.Sleep(pollBatchingDelay)
		batchers.Lock()
		polls := p.pending
		p.pending = nil
		batchers.Unlock()
		if len(polls) > 0 {
			p.sendBatch(polls)
		}
		batchers.Lock()
		hasMore = len(p.pending) > 0
		p.isBatchScheduledOrInFlight = hasMore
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
		p.isBatchingUnsupported = true
		batchers.Unlock()
	}
	for i, poll := range polls {
		if isUnavailable {
			poll.err = err
		} else if isComplete && batchResponse.Polls[i] != nil {
			poll.response = &response{Slot: noSlot, status: batchResponse.status, sentAt: batchResponse.sentAt}
			if json.Unmarshal(*batchResponse.Polls[i], poll.response) != nil {
				poll.response = nil
			}
		}
		close(poll.done)
	}
}
