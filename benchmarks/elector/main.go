// Command elector is the application of the measurements that compare Holdfast with client-go. While it leads, it appends
// lines of "MICROSECONDS ELECTION TOKEN POD" to a log that all pods share, as the tests' worker.sh does.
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
type elector func(ctx context.Context, election string, work func(ctx context.Context, token int64))

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func withHoldfast() elector {
	client := holdfast.New()
	return func(ctx context.Context, election string, work func(ctx context.Context, token int64)) {
		err := client.Lead(ctx, election, func(ctx context.Context, lease holdfast.Lease) error {
			work(ctx, lease.FencingToken())
			return nil
		})
		if ctx.Err() == nil {
			log.Fatal(err)
		}
	}
}

func withClientGo(timings leaderelection.LeaderElectionConfig, pod string) elector {
	namespace := string(must(os.ReadFile("/var/run/secrets/kubernetes.io/serviceaccount/namespace")))
	cluster := must(rest.InClusterConfig())
	// One process stands for many applications, so they must not share a rate limit.
	cluster.QPS = -1
	// The timeout and the identity are those of controller-runtime.
	cluster.Timeout = timings.RenewDeadline / 2
	identity := pod + "_" + rand.Text()
	client := must(coordination.NewForConfig(cluster))
	return func(ctx context.Context, election string, work func(ctx context.Context, token int64)) {
		config := timings
		config.ReleaseOnCancel = true
		config.Callbacks = leaderelection.LeaderCallbacks{
			// client-go has no fencing token, so the start of a term tells the terms apart.
			OnStartedLeading: func(ctx context.Context) { work(ctx, time.Now().UnixMicro()) },
			OnStoppedLeading: func() {},
		}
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

func choose(name, pod string) elector {
	switch name {
	case "holdfast":
		return withHoldfast()
	case "client-go":
		return withClientGo(leaderelection.LeaderElectionConfig{
			LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
		}, pod)
	case "client-go-equal":
		// It has Holdfast's lease, and renews as often.
		return withClientGo(leaderelection.LeaderElectionConfig{
			LeaseDuration: 10 * time.Second, RenewDeadline: 5 * time.Second, RetryPeriod: 3333 * time.Millisecond,
		}, pod)
	}
	log.Fatalf("there is no elector %q; write holdfast, client-go or client-go-equal", name)
	return nil
}

func main() {
	name := flag.String("elector", "holdfast", "holdfast, client-go with its defaults, or client-go-equal")
	sign := flag.Bool("sign", false, "also log the start of this process, as a sign of life of worker.sh")
	path := flag.String("log", "", "the file of the log")
	step := flag.Duration("step", time.Second, "the time between two lines of a leader")
	pod := flag.String("pod", must(os.Hostname()), "the name of this pod")
	hang := flag.Bool("hang", false, "never campaign, like a release that hangs in its start")
	serve := flag.Bool("serve", false, "say on port 8080 whether this pod leads; only for one election")
	flag.Parse()

	steps := must(os.OpenFile(*path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644))
	if started := time.Now().UnixMicro(); *sign {
		must(fmt.Fprintln(steps, started, "unanswered", started, *pod))
	}
	lead := choose(*name, *pod)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if *hang {
		<-ctx.Done()
		return
	}
	web := server{pod: *pod}
	if *serve {
		go web.listen()
	}
	var all sync.WaitGroup
	for _, election := range flag.Args() {
		all.Go(func() {
			lead(ctx, election, func(ctx context.Context, token int64) {
				web.token.Store(token)
				defer web.token.Store(0)
				for ctx.Err() == nil {
					must(fmt.Fprintln(steps, time.Now().UnixMicro(), election, token, *pod))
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
