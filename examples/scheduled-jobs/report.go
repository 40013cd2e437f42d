// Writes a report once for each due time, in one of all pods.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	holdfast "github.com/holdfast-dev/holdfast/clients/go"
)

const (
	lock       = "jobs"
	job        = "report"
	period     = time.Hour
	offset     = 0 * time.Hour
	window     = 3 * time.Hour // A run may start this long after its due time.
	keepFor    = 24 * time.Hour
	retryDelay = time.Minute
	runTimeout = 60 * time.Minute // Only an exit of the process stops a run that hangs.
	utcFormat  = "2006-01-02T15:04:05Z"
)

var client = holdfast.New()

// writeReport must return an error unless it has finished.
func writeReport(ctx context.Context, due string, lease holdfast.Lease) error {
	fmt.Println("report of", due, "with token", lease.FencingToken())
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(time.Second): // Your work.
		return nil
	}
}

func nextDue(after time.Time) time.Time {
	seconds, step := after.Unix(), int64(period.Seconds())
	return time.Unix(seconds-(seconds-int64(offset.Seconds()))%step+step, 0).UTC()
}

// run returns nil when this pod or another one has finished the run.
func run(ctx context.Context, due time.Time) error {
	name := due.Format(utcFormat)
	_, err := client.Once(ctx, lock, job+"-"+name, keepFor, func(ctx context.Context, _ holdfast.Lease) error {
		if time.Since(due) > window {
			return errors.New("the run's window is over")
		}
		return client.WithKey(ctx, lock, job, func(ctx context.Context, lease holdfast.Lease) error {
			watchdog := time.AfterFunc(runTimeout, func() { log.Fatalf("exiting, because %s of %s hangs", job, name) })
			defer watchdog.Stop()
			return writeReport(ctx, name, lease)
		}, holdfast.Wait(window))
	})
	return err
}

func main() {
	start, err := time.Parse(utcFormat, os.Getenv("JOB_START"))
	if err != nil {
		log.Fatal("set JOB_START to a time in UTC, such as 2027-01-31T00:00:00Z")
	}
	if window >= keepFor {
		log.Fatal("make the window shorter than keepFor, or finished runs repeat")
	}

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	due := nextDue(time.Now().Add(-window))
	if due.Before(start) {
		due = nextDue(start.Add(-time.Second))
	}
	var retryAt time.Time
	for ctx.Err() == nil {
		if delay := max(time.Until(due), time.Until(retryAt)); delay > 0 {
			time.Sleep(min(delay, time.Second))
			continue
		}
		if err := run(ctx, due); err != nil {
			log.Printf("%s of %s has not finished: %v", job, due.Format(utcFormat), err)
			if ctx.Err() != nil || time.Since(due) <= window {
				retryAt = time.Now().Add(retryDelay)
				continue
			}
			log.Printf("giving up on %s of %s", job, due.Format(utcFormat))
		}
		due = nextDue(due)
	}
}
