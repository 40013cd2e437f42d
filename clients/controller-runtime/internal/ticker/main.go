// Command ticker is the controller of ControllerE2eTest. It reconciles a ConfigMap ten times a second, and appends a
// line of "MILLISECONDS POD TOKEN" to a log each time. It leads by Holdfast, or by a Lease as a Kubebuilder project does.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	holdfastctrl "github.com/holdfast-dev/holdfast/clients/controller-runtime"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	core "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
)

type reconciler struct {
	client.Client
	steps *os.File
}

func (r reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	if err := r.Get(ctx, request.NamespacedName, &core.ConfigMap{}); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	lease, _ := holdfastctrl.Lease(ctx)
	_, err := fmt.Fprintln(r.steps, time.Now().UnixMilli(), os.Getenv("HOSTNAME"), lease.FencingToken())
	return ctrl.Result{RequeueAfter: 100 * time.Millisecond}, err
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	useLease := flag.Bool("leader-elect", false, "whether a Lease elects the leader")
	namespace := flag.String("namespace", "", "the namespace to watch")
	path := flag.String("log", "", "the file of the log")
	flag.Parse()
	ctrl.SetLogger(zap.New())
	steps, err := os.OpenFile(*path, os.O_WRONLY|os.O_APPEND, 0)
	check(err)

	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{
		Cache:                  cache.Options{DefaultNamespaces: map[string]cache.Config{*namespace: {}}},
		HealthProbeBindAddress: ":8081",
		LeaderElection:         *useLease,
		LeaderElectionID:       "ticker",
	})
	check(err)
	setup := func(mgr ctrl.Manager) error {
		return ctrl.NewControllerManagedBy(mgr).For(&core.ConfigMap{}).Complete(reconciler{mgr.GetClient(), steps})
	}
	if *useLease {
		check(setup(mgr))
	} else {
		check(holdfastctrl.Lead(mgr, holdfast.New(), "ticker", setup))
	}
	check(mgr.AddHealthzCheck("healthz", healthz.Ping))
	check(mgr.AddReadyzCheck("readyz", healthz.Ping))
	check(mgr.Start(ctrl.SetupSignalHandler()))
}
