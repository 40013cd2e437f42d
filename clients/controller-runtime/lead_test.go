package holdfastctrl_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	holdfastctrl "github.com/holdfast-dev/holdfast/clients/controller-runtime"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"github.com/holdfast-dev/holdfast/clients/go/holdfasttest"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	fakesource "k8s.io/client-go/tools/cache/testing"
	"k8s.io/client-go/util/cert"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

const (
	lock    = "controller"
	timeout = 30 * time.Second

	// quietPeriod is how long a test waits to confirm that something does not happen.
	quietPeriod = 300 * time.Millisecond

	// scaledSecond replaces one second in the timings of the API server monitor.
	scaledSecond = 200 * time.Millisecond
)

// A replica is a real manager with real informers. ConfigMaps and locks are in memory.
type replica struct {
	*testing.T
	locks           *holdfasttest.Locks
	configMaps      *fakesource.FakeControllerSource
	webhookPort     int
	isCutOff        atomic.Bool
	failureStatus   int // the status while the pod is cut off
	api             *httptest.Server
	informerCreated chan bool
	exits           chan int
	startResult     chan error
	stop            context.CancelFunc
}

func newReplica(t *testing.T) *replica {
	t.Parallel()
	locks := holdfasttest.New()
	t.Cleanup(locks.Close)
	return newReplicaWithLocks(t, locks)
}

func newReplicaWithLocks(t *testing.T, locks *holdfasttest.Locks) *replica {
	r := &replica{T: t, locks: locks, configMaps: fakesource.NewFakeControllerSource(), startResult: make(chan error, 1), failureStatus: http.StatusBadGateway}
	r.informerCreated, r.exits = make(chan bool, 10), make(chan int, 10)
	r.api = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if r.isCutOff.Load() && request.URL.Path != "/version" {
			w.WriteHeader(r.failureStatus)
		} else if strings.Contains(request.URL.Path, "/leases/") {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(r.api.Close)
	r.createConfigMap("first")
	return r
}

// podWithoutStandbyRoute starts a fake sidecar that refuses to report whether a standby is waiting.
func (r *replica) podWithoutStandbyRoute() *holdfast.Client {
	sidecar, err := url.Parse(r.locks.URL())
	r.requireNoError(err)
	paths := http.NewServeMux()
	paths.Handle("/", httputil.NewSingleHostReverseProxy(sidecar))
	paths.Handle("/v1/locks/{lock}/standby", http.NotFoundHandler())
	server := httptest.NewServer(paths)
	r.Cleanup(server.Close)
	return holdfast.NewAt(server.URL)
}

// startStandby makes another pod campaign for the lock. The channel receives a value each time that pod is elected.
func (r *replica) startStandby() chan bool {
	leads, pod := make(chan bool, 10), r.locks.Pod()
	go func() {
		_ = pod.Lead(r.Context(), lock, func(ctx context.Context, _ holdfast.Lease) error {
			leads <- true
			<-ctx.Done()
			return nil
		})
	}()
	return leads
}

func (r *replica) requireNoError(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *replica) createConfigMap(name string) {
	r.configMaps.Add(&core.ConfigMap{Namespace: "shop", Name: name})
}

func (r *replica) options() ctrl.Options {
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(core.SchemeGroupVersion.WithKind("ConfigMap"), meta.RESTScopeNamespace)
	return ctrl.Options{
		Metrics:        metrics.Options{BindAddress: "0"},
		WebhookServer:  r.webhookServer(),
		MapperProvider: func(*rest.Config, *http.Client) (meta.RESTMapper, error) { return mapper, nil },
		Cache: cache.Options{NewInformer: func(_ toolscache.ListerWatcher, kind runtime.Object, resync time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
			r.informerCreated <- true
			return toolscache.NewSharedIndexInformer(r.configMaps, kind, resync, indexers)
		}},
	}
}

func (r *replica) start(setup func(ctrl.Manager) error) ctrl.Manager {
	mgr, err := ctrl.NewManager(&rest.Config{Host: r.api.URL}, r.options())
	r.requireNoError(err)
	r.requireNoError(holdfastctrl.LeadInTest(mgr, r.locks.Pod(), lock, setup, scaledSecond, func(code int) { r.exits <- code }))
	r.run(mgr)
	return mgr
}

func (r *replica) run(mgr ctrl.Manager) {
	var ctx context.Context
	ctx, r.stop = context.WithCancel(r.Context())
	go func() { r.startResult <- mgr.Start(ctx) }()
}

func (r *replica) webhookServer() webhook.Server {
	folder := r.TempDir()
	certificate, key, err := cert.GenerateSelfSignedCertKey("localhost", nil, nil)
	r.requireNoError(err)
	r.requireNoError(os.WriteFile(filepath.Join(folder, "tls.crt"), certificate, 0o600))
	r.requireNoError(os.WriteFile(filepath.Join(folder, "tls.key"), key, 0o600))
	free, err := net.Listen("tcp", "127.0.0.1:0")
	r.requireNoError(err)
	r.webhookPort = free.Addr().(*net.TCPAddr).Port
	r.requireNoError(free.Close())
	return webhook.NewServer(webhook.Options{Host: "127.0.0.1", Port: r.webhookPort, CertDir: folder})
}

// addController adds a ConfigMap controller with a unique name, because controller names must be unique in a process.
func (r *replica) addController(mgr ctrl.Manager, onEvent func(name string), work func(context.Context)) error {
	filter := predicate.NewPredicateFuncs(func(it client.Object) bool {
		onEvent(it.GetName())
		return true
	})
	return ctrl.NewControllerManagedBy(mgr).Named(r.Name() + strconv.Itoa(r.webhookPort)).For(&core.ConfigMap{}).WithEventFilter(filter).
		Complete(reconcile.Func(func(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
			work(ctx)
			return ctrl.Result{}, nil
		}))
}

func receive[T any](r *replica, values <-chan T) (value T) {
	r.Helper()
	select {
	case value = <-values:
	case <-time.After(timeout):
		r.Fatal("timed out")
	}
	return value
}

func expectNone[T any](r *replica, values <-chan T, what string) {
	r.Helper()
	select {
	case value := <-values:
		r.Fatalf("%s: %v", what, value)
	case <-time.After(quietPeriod):
	}
}

func fencingToken(ctx context.Context) int64 {
	lease, _ := holdfastctrl.Lease(ctx)
	return lease.FencingToken()
}

type nonLeaderRunnable struct{ manager.RunnableFunc }

func (nonLeaderRunnable) NeedLeaderElection() bool { return false }

func TestEachTermRepeatsASetupWithAnIndexAndAWebhook(t *testing.T) {
	r := newReplica(t)
	tokens := make(chan int64, 10)
	r.start(func(mgr ctrl.Manager) error {
		byName := func(it client.Object) []string { return []string{it.GetName()} }
		return errors.Join(
			mgr.GetFieldIndexer().IndexField(context.Background(), &core.ConfigMap{}, "name", byName),
			addWebhook(mgr),
			r.addController(mgr, func(string) {}, func(ctx context.Context) {
				var found core.ConfigMapList
				if err := mgr.GetClient().List(ctx, &found, client.MatchingFields{"name": "first"}); err != nil || len(found.Items) != 1 {
					t.Errorf("the index has %d objects: %v", len(found.Items), err)
				}
				tokens <- fencingToken(ctx)
			}))
	})

	first := receive(r, tokens)
	r.locks.HandOver(lock)
	later := receive(r, tokens)
	r.locks.Revoke(lock)
	third := receive(r, tokens)
	r.stop()

	r.requireNoError(receive(r, r.startResult))
	if first >= later || later >= third {
		t.Errorf("the tokens are %d, %d and %d", first, later, third)
	}
}

func TestStandbyFillsItsCacheAndServesButQueuesNothing(t *testing.T) {
	r := newReplica(t)
	r.locks.Hold(lock)
	standby, leader := make(chan string, 10), make(chan string, 10)
	r.start(func(mgr ctrl.Manager) error {
		go func() {
			<-mgr.Elected()
			leader <- "elected"
		}()
		return errors.Join(
			addWebhook(mgr),
			mgr.Add(nonLeaderRunnable{func(context.Context) error { standby <- "runnable"; return nil }}),
			mgr.Add(manager.RunnableFunc(func(context.Context) error { leader <- "runnable"; return nil })),
			r.addController(mgr, func(string) { leader <- "event" }, func(context.Context) { leader <- "reconciled" }))
	})

	receive(r, standby)
	receive(r, r.informerCreated)
	insecure := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	response, err := insecure.Post("https://127.0.0.1:"+strconv.Itoa(r.webhookPort)+"/mutate--v1-configmap", "application/json", strings.NewReader("{}"))
	r.requireNoError(err)
	r.requireNoError(response.Body.Close())
	if response.StatusCode != http.StatusOK {
		t.Errorf("the webhook responds with %s", response.Status)
	}
	expectNone(r, leader, "the standby has worked")

	r.locks.Revoke(lock)
	for range 4 {
		receive(r, leader)
	}
}

func TestWatchesOfEarlierTermsGetNoEvents(t *testing.T) {
	r := newReplica(t)
	var setups atomic.Int32
	reconciled, receivers := make(chan bool, 10), make(chan int32, 10)
	r.start(func(mgr ctrl.Manager) error {
		number := setups.Add(1)
		onEvent := func(name string) {
			if name == "late" {
				receivers <- number
			}
		}
		informer, err := mgr.GetCache().GetInformer(t.Context(), &core.ConfigMap{})
		if err == nil {
			_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: func(it any) { onEvent(it.(client.Object).GetName()) }})
		}
		return errors.Join(err, r.addController(mgr, onEvent, func(context.Context) { reconciled <- true }))
	})
	receive(r, reconciled)
	r.locks.HandOver(lock)
	receive(r, reconciled)

	r.createConfigMap("late")

	for range 2 {
		if number := receive(r, receivers); number != setups.Load() {
			t.Errorf("a handler of setup %d got the event", number)
		}
	}
	expectNone(r, receivers, "another watch got the event")
}

// The client exits the process if its work does not return in time, so the adapter must not return before its runnables.
func TestTermLastsUntilAReconciliationHasReturned(t *testing.T) {
	t.Parallel()
	for _, isHandOver := range []bool{false, true} {
		t.Run(strconv.FormatBool(isHandOver), func(t *testing.T) {
			r := newReplica(t)
			steps, finish := make(chan string, 10), make(chan struct{})
			r.start(func(mgr ctrl.Manager) error {
				return r.addController(mgr, func(string) {}, func(ctx context.Context) {
					steps <- "begun"
					<-ctx.Done()
					steps <- "cancelled"
					<-finish
				})
			})
			receive(r, steps)

			if isHandOver {
				r.locks.HandOver(lock)
			} else {
				r.locks.Revoke(lock)
			}

			receive(r, steps)
			expectNone(r, steps, "the next term has not waited")
			close(finish)
			receive(r, steps)
		})
	}
}

func (r *replica) awaitElected(others ...manager.Runnable) {
	begun := make(chan bool, 10)
	r.start(func(mgr ctrl.Manager) (err error) {
		elected := mgr.Elected()
		go func() {
			<-elected
			begun <- true
		}()
		for _, runnable := range others {
			err = errors.Join(err, mgr.Add(runnable))
		}
		return err
	})
	receive(r, begun)
}

func TestProcessExitsAfterATermIfItHasWaitedForElected(t *testing.T) {
	r := newReplica(t)
	r.awaitElected()

	r.locks.HandOver(lock)

	receive(r, r.exits)
}

func TestManagerThatStopsKeepsTheLockIfItHasWaitedForElected(t *testing.T) {
	t.Parallel()
	for _, hasFailed := range []bool{false, true} {
		t.Run(strconv.FormatBool(hasFailed), func(t *testing.T) {
			r := newReplica(t)
			if hasFailed {
				r.awaitElected(manager.RunnableFunc(func(context.Context) error { return errors.New("broken") }))
			} else {
				r.awaitElected()
				r.stop()
			}
			if err := receive(r, r.startResult); (err != nil) != hasFailed {
				t.Fatalf("the manager has returned %v", err)
			}

			rival := make(chan error, 1)
			go func() {
				rival <- r.locks.Pod().Lead(t.Context(), lock, func(context.Context, holdfast.Lease) error { return nil })
			}()

			expectNone(r, rival, "another pod has led before the exit")
			expectNone(r, r.exits, "the shutdown was cut short")
			r.locks.Revoke(lock)
			receive(r, r.exits)
		})
	}
}

// A secondCache stands for another cluster.
type secondCache struct {
	cache.Cache
	started chan bool
}

func (c secondCache) GetCache() cache.Cache { return c.Cache }

func (c secondCache) Start(context.Context) error {
	c.started <- true
	return nil
}

func TestEachSetupGetsItsSecondCacheStartedOnAStandby(t *testing.T) {
	r := newReplica(t)
	r.locks.Hold(lock)
	started := make(chan bool, 10)

	r.start(func(mgr ctrl.Manager) error { return mgr.Add(secondCache{started: started}) })

	receive(r, started)
	receive(r, started)
}

// startAndTrackTerms starts a manager, and returns channels that receive a value when each term starts and ends.
func (r *replica) startAndTrackTerms() (begun, ended chan bool) {
	begun, ended = make(chan bool, 10), make(chan bool, 10)
	r.start(func(mgr ctrl.Manager) error {
		return mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
			begun <- true
			<-ctx.Done()
			ended <- true
			return nil
		}))
	})
	return begun, ended
}

func TestLeaderWithoutTheAPIServerResignsOnlyForAStandby(t *testing.T) {
	r := newReplica(t)
	begun, ended := r.startAndTrackTerms()
	receive(r, begun)

	r.isCutOff.Store(true)

	time.Sleep(20 * scaledSecond)
	expectNone(r, ended, "the pod has resigned in vain")
	receive(r, r.startStandby())
	receive(r, ended)
}

func TestNoSetupRunsWithoutTheAPIServer(t *testing.T) {
	r := newReplica(t)
	r.locks.Hold(lock)
	setups, begun := make(chan bool, 10), make(chan bool, 10)
	r.start(func(mgr ctrl.Manager) error {
		setups <- true
		return r.addController(mgr, func(string) {}, func(context.Context) { begun <- true })
	})
	receive(r, setups)
	receive(r, setups)

	r.isCutOff.Store(true)
	time.Sleep(4 * scaledSecond)
	r.isCutOff.Store(false)
	r.locks.Revoke(lock)
	receive(r, begun)
	expectNone(r, setups, "the standby has repeated the setup")

	r.isCutOff.Store(true)
	r.locks.HandOver(lock)
	time.Sleep(4 * scaledSecond)
	expectNone(r, setups, "the former leader has not waited")
	r.isCutOff.Store(false)
	receive(r, begun)
}

// startWatch sends the request of an informer, and reports its status.
func (r *replica) startWatch(mgr ctrl.Manager) chan int {
	status := make(chan int, 1)
	go func() {
		if response, err := mgr.GetHTTPClient().Get(r.api.URL + "/api/v1/configmaps?watch=true"); err == nil {
			status <- response.StatusCode
			_ = response.Body.Close()
		}
	}()
	return status
}

func TestStandbyThatLosesItsRightsDoesNotLeadAndItsWatchesWait(t *testing.T) {
	r := newReplica(t)
	r.failureStatus = http.StatusForbidden
	r.locks.Hold(lock)
	begun := make(chan bool, 10)
	mgr := r.start(func(mgr ctrl.Manager) error {
		return r.addController(mgr, func(string) {}, func(context.Context) { begun <- true })
	})
	receive(r, r.startWatch(mgr))

	r.isCutOff.Store(true)
	r.locks.Revoke(lock)

	time.Sleep(6 * scaledSecond)
	status := r.startWatch(mgr)
	expectNone(r, begun, "the pod has led")
	expectNone(r, status, "an informer would back off")
	r.isCutOff.Store(false)
	if got := receive(r, status); got != http.StatusOK {
		t.Errorf("the watch has the status %d", got)
	}
	receive(r, begun)
}

func TestLeaderStaysAndLogsOnceIfItsSidecarRefusesToReportStandbys(t *testing.T) {
	r := newReplica(t)
	options, refusals := r.options(), make(chan bool, 100)
	options.Logger = funcr.New(func(_, line string) {
		if strings.Contains(line, "its sidecar does not report") {
			refusals <- true
		}
	}, funcr.Options{})
	mgr := must(holdfastctrl.NewManagerInTest(&rest.Config{Host: r.api.URL}, r.podWithoutStandbyRoute(), lock, options, scaledSecond, func(int) {}))
	r.run(mgr)
	receive(r, mgr.Elected())

	r.isCutOff.Store(true)

	receive(r, refusals)
	time.Sleep(15 * scaledSecond)
	expectNone(r, r.startResult, "the leader has ended")
	expectNone(r, refusals, "the leader has logged the refusal again")
}

func TestStandbyWithoutTheAPIServerDoesNotLead(t *testing.T) {
	r := newReplica(t)
	r.locks.Hold(lock)
	r.isCutOff.Store(true)
	begun, _ := r.startAndTrackTerms()

	r.locks.Revoke(lock)

	time.Sleep(10 * scaledSecond)
	expectNone(r, begun, "the pod has led")
	r.isCutOff.Store(false)
	time.Sleep(4 * scaledSecond)
	expectNone(r, begun, "the pod has not waited for its informers")
	receive(r, begun)
}

func TestLeaderWithoutTheAPIServerDoesNotFollowAnotherPod(t *testing.T) {
	r := newReplica(t)
	begun, ended := r.startAndTrackTerms()
	receive(r, begun)
	r.isCutOff.Store(true)

	r.locks.Hold(lock)
	receive(r, ended)
	r.locks.Revoke(lock)

	time.Sleep(4 * scaledSecond)
	expectNone(r, begun, "the pod has led again")
}

func TestErrorOfARunnableThatIsAddedLaterEndsTheManager(t *testing.T) {
	r := newReplica(t)
	broken := errors.New("broken")
	r.start(func(mgr ctrl.Manager) error {
		return mgr.Add(manager.RunnableFunc(func(context.Context) error {
			return mgr.Add(manager.RunnableFunc(func(context.Context) error { return broken }))
		}))
	})

	if err := receive(r, r.startResult); !errors.Is(err, broken) {
		t.Errorf("the manager has returned %v", err)
	}
}

func TestErrorOfALaterSetupEndsTheManager(t *testing.T) {
	r := newReplica(t)
	results, begun := make(chan error, 3), make(chan bool, 10)
	broken := errors.New("broken")
	results <- nil
	results <- nil
	results <- broken
	r.start(func(mgr ctrl.Manager) error {
		return errors.Join(<-results, r.addController(mgr, func(string) {}, func(context.Context) { begun <- true }))
	})
	receive(r, begun)

	r.locks.HandOver(lock)

	if err := receive(r, r.startResult); !errors.Is(err, broken) {
		t.Errorf("the manager has returned %v", err)
	}
}
