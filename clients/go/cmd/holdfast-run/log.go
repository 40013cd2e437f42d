//go:build linux

package main

import (
	"log"
	"os"
	"time"
)

// A logQueue is an io.Writer that writes to stderr asynchronously. When it is full, it drops lines instead of blocking,
// because a blocked stderr pipe must not delay SIGKILL.
type logQueue chan func()

func startAsyncLog() logQueue {
	queue := make(logQueue, 64)
	go func() {
		for write := range queue {
			write()
		}
	}()
	log.SetOutput(queue)
	log.SetFlags(0)
	log.SetPrefix("holdfast-run: ")
	return queue
}

func (q logQueue) tryEnqueue(write func()) {
	select {
	case q <- write:
	default:
	}
}

func (q logQueue) Write(data []byte) (int, error) {
	line := string(data)
	q.tryEnqueue(func() { _, _ = os.Stderr.WriteString(line) })
	return len(data), nil
}

// flush waits briefly for the queued lines to be written.
func (q logQueue) flush() {
	done := make(chan struct{})
	q.tryEnqueue(func() { close(done) })
	select {
	case <-done:
	case <-time.After(killMarginBeforeExpiry / 10):
	}
}
