// Command ticker is the test controller for ControllerE2eTest and MigrationE2eTest. It reconciles a ConfigMap ten times
// per second, and each time appends a line "MILLISECONDS POD TERM" to a log file. It elects its leader either with a
// Lease, like a Kubebuilder project, or with Holdfast.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	holdfastctrl "github.com/holdfast-dev/holdfast/clients/controller-runtime"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	core "k8s.io/api/core/v1"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/util/cert"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

func exitOnError(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// setup adds the ConfigMap controller. It first calls the discovery API, like a controller that checks for optional
// kinds.
func setup(mgr ctrl.Manager, work func(context.Context)) error {
	if _, err := discovery.NewDiscoveryClientForConfigOrDie(mgr.GetConfig()).ServerResourcesForGroupVersion("v1"); err != nil {
		return err
	}
	return ctrl.NewControllerManagedBy(mgr).For(&core.ConfigMap{}).Complete(reconcile.Func(func(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
		if err := mgr.GetClient().Get(ctx, request.NamespacedName, &core.ConfigMap{}); err != nil {
			return ctrl.Result{}, client.IgnoreNotFound(err)
		}
		work(ctx)
		return ctrl.Result{RequeueAfter: 100 * time.Millisecond}, nil
	}))
}

// addWorkThatOutlivesTerm adds test work that is only correct if the process exits when it loses the leadership:
// timers that ignore their context, and a webhook that reads the controller's memory. The timers and the reconciler
// call step with a term ID, which is the time of the first such call in this process.
func addWorkThatOutlivesTerm(mgr ctrl.Manager, step func(term int64)) error {
	term := sync.OnceValue(func() int64 { return time.Now().UnixMicro() })
	repeat := func() {
		for range time.Tick(100 * time.Millisecond) {
			step(term())
		}
	}
	go func() {
		<-mgr.Elected()
		repeat()
	}()
	exitOnError(mgr.Add(manager.RunnableFunc(func(context.Context) error {
		go repeat()
		return nil
	})))
	var hasReconciled atomic.Bool
	mgr.GetWebhookServer().Register("/reconciled", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, hasReconciled.Load())
	}))
	return setup(mgr, func(context.Context) {
		if !hasReconciled.Swap(true) {
			go repeat()
		}
		step(term())
	})
}

func webhookServer() webhook.Server {
	certificate, key, err := cert.GenerateSelfSignedCertKey("localhost", nil, nil)
	exitOnError(err)
	exitOnError(os.WriteFile(filepath.Join(os.TempDir(), "tls.crt"), certificate, 0o600))
	exitOnError(os.WriteFile(filepath.Join(os.TempDir(), "tls.key"), key, 0o600))
	return webhook.NewServer(webhook.Options{CertDir: os.TempDir()})
}

func main() {
	elector := flag.String("elector", "lease", "lease, manager or lead")
	lock := flag.String("lock", "", "the name of the Holdfast lock and of the Lease")
	namespace := flag.String("namespace", "", "the namespace to watch")
	path := flag.String("log", "", "the file of the log")
	flag.Parse()
	ctrl.SetLogger(zap.New())
	steps, err := os.OpenFile(*path, os.O_WRONLY|os.O_APPEND, 0)
	exitOnError(err)
	step := func(term int64) {
		_, err := fmt.Fprintln(steps, time.Now().UnixMilli(), os.Getenv("HOSTNAME"), term)
		exitOnError(err)
	}

	options := ctrl.Options{
		Cache:                  cache.Options{DefaultNamespaces: map[string]cache.Config{*namespace: {}}},
		HealthProbeBindAddress: ":8081",
		WebhookServer:          webhookServer(),
		LeaderElection:         *elector != "lead",
		LeaderElectionID:       *lock,
	}
	var mgr ctrl.Manager
	if *elector == "manager" {
		mgr, err = holdfastctrl.NewManager(ctrl.GetConfigOrDie(), *lock, options)
	} else {
		mgr, err = ctrl.NewManager(ctrl.GetConfigOrDie(), options)
	}
	exitOnError(err)
	if *elector == "lead" {
		exitOnError(holdfastctrl.Lead(mgr, holdfast.New(), *lock, func(mgr ctrl.Manager) error {
			return setup(mgr, func(ctx context.Context) {
				lease, _ := holdfastctrl.Lease(ctx)
				step(lease.FencingToken())
			})
		}))
	} else {
		exitOnError(addWorkThatOutlivesTerm(mgr, step))
	}
	exitOnError(mgr.AddHealthzCheck("healthz", healthz.Ping))
	exitOnError(mgr.AddReadyzCheck("readyz", healthz.Ping))
	exitOnError(mgr.Start(ctrl.SetupSignalHandler()))
}
