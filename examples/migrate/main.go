// Command migrate has each version of an application that switches to Holdfast, as docs/comparison.md describes.
// Its work appends lines of "MILLISECONDS POD RUN" to a file. Two runs have overlapped if their lines alternate.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"github.com/redis/go-redis/v9"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

const (
	key          = "order-7"
	stepDuration = 100 * time.Millisecond
)

// A worker stands for the application's work.
type worker struct{ log *os.File }

func (w worker) steps(run int64, count int) error {
	for range count {
		if _, err := fmt.Fprintln(w.log, time.Now().UnixMilli(), os.Getenv("HOSTNAME"), run); err != nil {
			return err
		}
		time.Sleep(stepDuration)
	}
	return nil
}

// writeReports works until its context ends, and then needs three more seconds to stop.
func (w worker) writeReports(ctx context.Context) error {
	run := time.Now().UnixMicro()
	for ctx.Err() == nil {
		if err := w.steps(run, 1); err != nil {
			return err
		}
	}
	return w.steps(run, 30)
}

func (w worker) pay(context.Context) error { return w.steps(time.Now().UnixMicro(), 4) }

// repeat makes a call again and again, as incoming requests would.
func repeat(ctx context.Context, call func() error) error {
	for ; ctx.Err() == nil; time.Sleep(4 * stepDuration) {
		if err := call(); err != nil {
			log.Print(err)
		}
	}
	return nil
}

func oldLease(namespace string) *resourcelock.LeaseLock {
	config, err := rest.InClusterConfig()
	if err != nil {
		log.Fatal(err)
	}
	return &resourcelock.LeaseLock{
		LeaseMeta:  metav1.ObjectMeta{Namespace: namespace, Name: "reports"},
		Client:     coordination.NewForConfigOrDie(config),
		LockConfig: resourcelock.ResourceLockConfig{Identity: os.Getenv("HOSTNAME")},
	}
}

// leadWithLease keeps the Lease until the work has ended, and then lets it expire.
func leadWithLease(ctx context.Context, lease *resourcelock.LeaseLock, work func(context.Context) error) error {
	acquired := make(chan struct{})
	go leaderelection.RunOrDie(context.WithoutCancel(ctx), leaderelection.LeaderElectionConfig{
		Lock: lease, LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(context.Context) { close(acquired) },
			OnStoppedLeading: func() { log.Fatal("the Lease was lost") },
		},
	})
	select {
	case <-acquired:
		return work(ctx)
	case <-ctx.Done():
		return nil
	}
}

func withMutex(ctx context.Context, old *redsync.Redsync, work func(context.Context) error) error {
	mutex := old.NewMutex(key)
	if err := mutex.LockContext(ctx); err != nil {
		return err
	}
	defer mutex.Unlock()
	return work(ctx)
}

func main() {
	version := flag.String("version", "", "no-lock, lease, lease+holdfast, leader, redsync, redsync+holdfast or key")
	lock := flag.String("lock", "reports", "the Holdfast lock of the version leader")
	namespace := flag.String("namespace", "default", "the namespace of the old Lease")
	address := flag.String("redis", "", "the address of the old Redis")
	path := flag.String("log", "/dev/stdout", "the file for the steps of the work")
	flag.Parse()
	file, err := os.OpenFile(*path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	w, client := worker{file}, holdfast.New()
	old := redsync.New(goredis.NewPool(redis.NewClient(&redis.Options{Addr: *address})))

	switch *version {
	case "no-lock":
		err = w.writeReports(ctx)
	case "lease":
		err = leadWithLease(ctx, oldLease(*namespace), w.writeReports)
	case "lease+holdfast":
		err = leadWithBoth(ctx, client, oldLease(*namespace), w.writeReports)
	case "leader":
		err = client.Lead(ctx, *lock, func(ctx context.Context, _ holdfast.Lease) error { return w.writeReports(ctx) })
	case "redsync":
		err = repeat(ctx, func() error { return withMutex(ctx, old, w.pay) })
	case "redsync+holdfast":
		err = repeat(ctx, func() error { return withBothKeys(context.WithoutCancel(ctx), client, old, key, w.pay) })
	case "key":
		pay := func(ctx context.Context, _ holdfast.Lease) error { return w.pay(ctx) }
		err = repeat(ctx, func() error {
			return client.WithKey(context.WithoutCancel(ctx), "orders", key, pay, holdfast.Wait(5*time.Second))
		})
	default:
		log.Fatalf("--version=%s is unknown; see --help", *version)
	}
	if err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}
