package main

import (
	"context"
	"log"
	"time"

	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// leadWithBoth runs work while this pod holds both the Holdfast lock and the old Lease.
func leadWithBoth(ctx context.Context, client *holdfast.Client, lease *resourcelock.LeaseLock, work func(context.Context) error) error {
	lease.LockConfig.Identity = "holdfast" // All new pods share it, so they never wait for each other's Lease.
	return client.Lead(ctx, "reports", func(term context.Context, _ holdfast.Lease) error {
		// The renewals continue until the work has stopped. Do not set ReleaseOnCancel: it delays OnStoppedLeading.
		election, endElection := context.WithCancel(context.WithoutCancel(term))
		acquired, ended := make(chan struct{}), make(chan struct{})
		defer func() { endElection(); <-ended }()
		go leaderelection.RunOrDie(election, leaderelection.LeaderElectionConfig{
			Lock: lease, LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(context.Context) { close(acquired) },
				OnStoppedLeading: func() {
					if election.Err() == nil {
						log.Fatal("the Lease was lost")
					}
					close(ended)
				},
			},
		})
		select {
		case <-acquired:
			return work(term)
		case <-term.Done():
			return context.Cause(term)
		}
	})
}
