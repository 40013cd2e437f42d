// Command driver lets the conformance suite control the Go client through standard input and output.
// clients/conformance/README.md describes the protocol.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"github.com/holdfast-dev/holdfast/clients/go/holdfasttest"
)

var (
	errWorkFailed  = errors.New("the work has failed")
	errAlreadyDone = errors.New("another call has done the work")
)

// A call is one client call that the conformance suite has requested, parsed from a line of input.
type call struct {
	id, kind, lock, behavior string
	wait                     time.Duration
	keys                     []string
	shutdown                 context.Context // SIGTERM cancels it.
	ignoreShutdown           func() bool     // keeps SIGTERM from cancelling the call
}

func main() {
	if len(os.Args) > 1 {
		locks := holdfasttest.New()
		shards, _ := strconv.Atoi(os.Args[3])
		locks.DeclareShards(os.Args[2], shards)
		fmt.Println(locks.URL(), locks.URL())
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var calls sync.WaitGroup
	go serveCommands(ctx, &calls)
	<-ctx.Done()
	calls.Wait()
}

// serveCommands starts or cancels a call for each line of standard input, and exits the process at EOF.
func serveCommands(shutdown context.Context, calls *sync.WaitGroup) {
	cancels := map[string]context.CancelFunc{}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		words := strings.Fields(lines.Text())
		if words[1] == "cancel" {
			cancels[words[0]]()
			continue
		}
		millis, _ := strconv.Atoi(words[4])
		c := call{id: words[0], kind: words[1], lock: words[2], behavior: words[3], wait: time.Duration(millis) * time.Millisecond}
		for _, word := range words[5:] {
			key, _ := url.QueryUnescape(word)
			c.keys = append(c.keys, key)
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancels[c.id], c.shutdown, c.ignoreShutdown = cancel, shutdown, context.AfterFunc(shutdown, cancel)
		calls.Go(func() {
			err := c.run(ctx)
			if errors.Is(err, holdfast.ErrRefused) {
				c.log("refusal", url.QueryEscape(err.Error()))
			} else if errors.Is(err, holdfast.ErrLost) {
				c.log("loss", url.QueryEscape(err.Error()))
			}
			c.log("result", outcomeName(err))
		})
	}
	os.Exit(0)
}

func (c call) log(words ...any) {
	fmt.Println(append([]any{time.Now().UnixMilli(), c.id}, words...)...)
}

func (c call) run(ctx context.Context) error {
	client := holdfast.New()
	if strings.HasPrefix(c.behavior, "fenced-") {
		client = holdfast.New(holdfast.ExitOnOverrun(false))
	}
	work := func(ctx context.Context, lease holdfast.Lease) error { return c.simulateWork(ctx, lease) }
	switch c.kind {
	case "key":
		return client.WithKey(ctx, c.lock, c.keys[0], work, holdfast.Wait(c.wait))
	case "try":
		return client.TryWithKey(ctx, c.lock, c.keys[0], work, holdfast.Wait(c.wait))
	case "keep":
		return client.WithKey(ctx, c.lock, c.keys[0], work, holdfast.KeepFor(c.wait))
	case "once":
		hasRun, err := client.Once(ctx, c.lock, c.keys[0], c.wait, work)
		if !hasRun && err == nil {
			return errAlreadyDone
		}
		return err
	case "keys":
		return client.WithKeys(ctx, c.lock, c.keys, func(ctx context.Context, byKey map[string]holdfast.Lease) error {
			var leases []holdfast.Lease
			for _, key := range c.keys {
				if !slices.Contains(leases, byKey[key]) {
					leases = append(leases, byKey[key])
				}
			}
			return c.simulateWork(ctx, leases...)
		}, holdfast.Wait(c.wait))
	case "leader":
		return client.Lead(ctx, c.lock, work)
	}
	if err := client.JoinShards(ctx, c.lock); err != nil {
		return err
	}
	return client.RunShards(ctx, c.lock, func(ctx context.Context, shard holdfast.Shard) error {
		for _, key := range c.keys {
			if shard.Owns(key) {
				c.log("owns", url.QueryEscape(key), shard.Number())
			}
		}
		return c.simulateWork(ctx, shard.Lease)
	})
}

func (c call) simulateWork(ctx context.Context, leases ...holdfast.Lease) error {
	if c.kind != "leader" && c.kind != "shards" {
		c.ignoreShutdown()
	}
	if c.behavior == "keyed" {
		c.behavior = "hold"
		hold := func(ctx context.Context, _ holdfast.Lease) error { return c.simulateWork(ctx, leases...) }
		return holdfast.New().WithKey(ctx, "lasting", fmt.Sprint(leases[0].Fence(), leases[0].FencingToken()), hold, holdfast.Wait(c.wait))
	}
	for _, lease := range leases {
		c.log("start", url.QueryEscape(lease.Fence()), lease.FencingToken())
		defer c.log("stop", url.QueryEscape(lease.Fence()), lease.FencingToken())
	}
	if millis, isFinish := strings.CutPrefix(c.behavior, "finish-"); isFinish {
		duration, _ := time.ParseDuration(millis + "ms")
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(duration):
		}
		c.kind, c.behavior, c.keys = "key", "return", []string{"inner"}
		return c.run(ctx)
	}
	switch c.behavior {
	case "return":
		return nil
	case "throw":
		return errWorkFailed
	case "stray":
		go func() {
			for ; ; time.Sleep(100 * time.Millisecond) {
				_, _ = ctx.Err(), leases[0].ValidFor()
			}
		}()
		return errWorkFailed
	case "busy":
		time.Sleep(300 * time.Millisecond)
		return nil
	case "fail":
		<-ctx.Done()
		return errors.New("the cleanup has gone wrong")
	case "nest":
		c.behavior = "return"
		return c.run(ctx)
	}
	if strings.HasPrefix(c.behavior, "step-") {
		<-c.shutdown.Done()
	} else {
		<-ctx.Done()
	}
	if millis, err := strconv.Atoi(c.behavior[strings.Index(c.behavior, "-")+1:]); err == nil {
		time.Sleep(time.Duration(millis) * time.Millisecond)
		return nil
	}
	return context.Cause(ctx)
}

func outcomeName(err error) string {
	for name, kind := range map[string]error{
		"ok": nil, "held": holdfast.ErrHeld, "lost": holdfast.ErrLost, "unavailable": holdfast.ErrUnavailable,
		"nested": holdfast.ErrNested, "refused": holdfast.ErrRefused, "cancelled": context.Canceled, "thrown": errWorkFailed,
		"done": errAlreadyDone,
	} {
		if errors.Is(err, kind) {
			return name
		}
	}
	return url.QueryEscape(err.Error())
}
