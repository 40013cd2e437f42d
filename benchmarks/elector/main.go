// Command elector is the application in the pods of the rows on a cluster. It takes part in elections with
// Holdfast or with client-go. While it leads, it appends lines of "MILLISECONDS ELECTION POD" to a log that all pods share.
package main

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// An elector runs the work whenever this pod leads, until the context ends.
type elector func(ctx context.Context, election string, work func(context.Context))

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func withHoldfast() elector {
	client := holdfast.New()
	return func(ctx context.Context, election string, work func(context.Context)) {
		err := client.Lead(ctx, election, func(ctx context.Context, _ holdfast.Lease) error {
			work(ctx)
			return nil
		})
		if ctx.Err() == nil {
			log.Fatal(err)
		}
	}
}

func withClientGo(timings leaderelection.LeaderElectionConfig, namespace, pod string) elector {
	cluster := must(rest.InClusterConfig())
	// One process stands for many applications, so they must not share a rate limit.
	cluster.QPS = -1
	// The timeout and the identity are those of controller-runtime.
	cluster.Timeout = timings.RenewDeadline / 2
	identity := pod + "_" + rand.Text()
	client := must(coordination.NewForConfig(cluster))
	return func(ctx context.Context, election string, work func(context.Context)) {
		config := timings
		config.ReleaseOnCancel = true
		config.Callbacks = leaderelection.LeaderCallbacks{OnStartedLeading: work, OnStoppedLeading: func() {}}
		config.Lock = &resourcelock.LeaseLock{
			LeaseMeta:  meta.ObjectMeta{Namespace: namespace, Name: election},
			Client:     client,
			LockConfig: resourcelock.ResourceLockConfig{Identity: identity},
		}
		// Most controllers exit after a loss. This one campaigns again, which is faster.
		for ctx.Err() == nil {
			leaderelection.RunOrDie(ctx, config)
		}
	}
}

func main() {
	var timings leaderelection.LeaderElectionConfig
	flag.DurationVar(&timings.LeaseDuration, "lease", 0, "client-go's LeaseDuration; without it, Holdfast elects")
	flag.DurationVar(&timings.RenewDeadline, "renew-deadline", 0, "client-go's RenewDeadline")
	flag.DurationVar(&timings.RetryPeriod, "retry-period", 0, "client-go's RetryPeriod")
	namespace := flag.String("namespace", "", "the namespace of client-go's Leases")
	path := flag.String("log", "", "the file of the log")
	step := flag.Duration("step", time.Second, "the time between two lines of a leader")
	pod := flag.String("pod", must(os.Hostname()), "the name of this pod")
	flag.Parse()

	steps := must(os.OpenFile(*path, os.O_WRONLY|os.O_APPEND, 0))
	lead := withHoldfast()
	if timings.LeaseDuration > 0 {
		lead = withClientGo(timings, *namespace, *pod)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var all sync.WaitGroup
	for _, election := range flag.Args() {
		all.Go(func() {
			lead(ctx, election, func(ctx context.Context) {
				for ctx.Err() == nil {
					must(fmt.Fprintln(steps, time.Now().UnixMilli(), election, *pod))
					select {
					case <-ctx.Done():
					case <-time.After(*step):
					}
				}
			})
		})
	}
	all.Wait()
}
