package holdfastctrl_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	holdfastctrl "github.com/holdfast-dev/holdfast/clients/controller-runtime"
	"github.com/holdfast-dev/holdfast/clients/go/holdfasttest"
	coordination "k8s.io/api/coordination/v1"
	rbac "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	leases "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

const (
	// clusterSecond stands for a second in the tests with a real API server, which responds more slowly than a fake one.
	clusterSecond = 400 * time.Millisecond

	// leaseReader is a user who may only read Leases.
	leaseReader = "lease-reader"
)

var (
	controlPlane *rest.Config // nil if the programs are missing
	leaseNumber  atomic.Int32
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())
	etcd, _ := exec.LookPath("etcd")
	apiServer, _ := exec.LookPath("kube-apiserver")
	if etcd != "" && apiServer != "" {
		os.Setenv("TEST_ASSET_ETCD", etcd)
		os.Setenv("TEST_ASSET_KUBE_APISERVER", apiServer)
		environment := &envtest.Environment{ControlPlaneStartTimeout: 3 * time.Minute, UseExistingCluster: new(false)}
		environment.ControlPlane.GetAPIServer().Configure().Set("advertise-address", "127.0.0.1").Set("endpoint-reconciler-type", "none")
		controlPlane = must(environment.Start())
		defer environment.Stop()
		roles, name := must(kubernetes.NewForConfig(controlPlane)).RbacV1(), metav1.ObjectMeta{Name: leaseReader}
		must(roles.ClusterRoles().Create(context.Background(), &rbac.ClusterRole{
			ObjectMeta: name, Rules: []rbac.PolicyRule{{APIGroups: []string{coordination.GroupName}, Resources: []string{"leases"}, Verbs: []string{"get"}}},
		}, metav1.CreateOptions{}))
		must(roles.ClusterRoleBindings().Create(context.Background(), &rbac.ClusterRoleBinding{
			ObjectMeta: name, RoleRef: rbac.RoleRef{Kind: "ClusterRole", Name: leaseReader}, Subjects: []rbac.Subject{{Kind: "User", Name: leaseReader}},
		}, metav1.CreateOptions{}))
	}
	m.Run()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// A cluster is one test's view of the real API server. It has a Lease name and Holdfast locks of its own.
type cluster struct {
	*replica
	leases    leases.LeaseInterface
	leaseName string

	// clockOffset is added to the API server's time in each response, in nanoseconds.
	clockOffset atomic.Int64
}

func newCluster(t *testing.T) *cluster {
	if controlPlane == nil && os.Getenv("CI") == "" {
		t.Skip("etcd or kube-apiserver is missing; run .ci/programs")
	}
	t.Parallel()
	locks := holdfasttest.New()
	t.Cleanup(locks.Close)
	return &cluster{
		replica:   &replica{T: t, locks: locks},
		leases:    must(kubernetes.NewForConfig(controlPlane)).CoordinationV1().Leases("default"),
		leaseName: fmt.Sprint("lease-", leaseNumber.Add(1)),
	}
}

func (c *cluster) createLease(holder string, seconds int32, renewedAt time.Time, annotations map[string]string) {
	must(c.leases.Create(c.Context(), &coordination.Lease{
		Name: c.leaseName, Annotations: annotations,
		Spec: coordination.LeaseSpec{HolderIdentity: &holder, LeaseDurationSeconds: &seconds, RenewTime: &metav1.MicroTime{Time: renewedAt}},
	}, metav1.CreateOptions{}))
}

func (c *cluster) lease() *coordination.Lease {
	return must(c.leases.Get(c.Context(), c.leaseName, metav1.GetOptions{}))
}

func (c *cluster) await(what string, condition func() bool) {
	c.Helper()
	for deadline := time.Now().Add(timeout); !condition(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			c.Fatal("timed out waiting for ", what)
		}
	}
}

// A controllerPod is a manager with its own connection to the API server.
type controllerPod struct {
	*cluster
	config      *rest.Config
	options     ctrl.Options
	latency     time.Duration // of each request
	isCutOff    atomic.Bool
	failsWrites atomic.Bool
	beforeWrite atomic.Pointer[func()]
	reads       atomic.Int32

	elected <-chan struct{}
	exits   chan int
	stop    context.CancelFunc

	mu  sync.Mutex
	log []string
}

func (c *cluster) newPod() *controllerPod {
	p := &controllerPod{cluster: c, exits: make(chan int, 1)}
	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(controlPlane.Host)))
	proxy.Transport = must(rest.TransportFor(controlPlane))
	proxy.ModifyResponse = func(response *http.Response) error {
		date, err := http.ParseTime(response.Header.Get("Date"))
		response.Header.Set("Date", date.Add(time.Duration(c.clockOffset.Load())).Format(http.TimeFormat))
		return err
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		isWrite := request.Method != http.MethodGet
		if isWrite {
			if hook := p.beforeWrite.Swap(nil); hook != nil {
				(*hook)()
			}
		} else if request.Header.Get("Content-Type") == "" { // The composite lock's own reads have that header.
			p.reads.Add(1)
		}
		time.Sleep(p.latency)
		if p.isCutOff.Load() || isWrite && p.failsWrites.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else {
			proxy.ServeHTTP(w, request)
		}
	}))
	c.Cleanup(server.Close)
	p.config = &rest.Config{Host: server.URL}
	p.options = ctrl.Options{
		Metrics:        metrics.Options{BindAddress: "0"},
		LeaderElection: true, LeaderElectionID: c.leaseName, LeaderElectionNamespace: "default",
		LeaseDuration: new(15 * clusterSecond), RenewDeadline: new(10 * clusterSecond), RetryPeriod: new(2 * clusterSecond),
		Logger: funcr.New(func(_, line string) {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.log = append(p.log, line)
		}, funcr.Options{}),
	}
	c.Cleanup(func() {
		if c.Failed() {
			c.Log(strings.Join(p.logLines(""), "\n"))
		}
	})
	return p
}

// startWithLease starts the version before the switch, which has client-go's elector.
func (p *controllerPod) startWithLease() *controllerPod {
	return p.start(must(ctrl.NewManager(p.config, p.options)))
}

func (p *controllerPod) startWithHoldfast() *controllerPod {
	return p.start(must(p.newManager()))
}

func (p *controllerPod) newManager() (manager.Manager, error) {
	return holdfastctrl.NewManagerInTest(p.config, p.locks.Pod(), lock, p.options, clusterSecond, func(code int) { p.exits <- code })
}

func (p *controllerPod) start(mgr manager.Manager) *controllerPod {
	var ctx context.Context
	ctx, p.stop = context.WithCancel(p.Context())
	p.elected = mgr.Elected()
	go func() { _ = mgr.Start(ctx) }()
	return p
}

// awaitPolls returns after the pod has polled the Lease that many more times. It polls at most every two seconds.
func (p *controllerPod) awaitPolls(count int32) {
	p.Helper()
	for wanted := p.reads.Load() + count; p.reads.Load() < wanted; {
		before := p.reads.Load()
		p.await("a read of the Lease", func() bool { return p.reads.Load() > before })
	}
}

// logLines returns the pod's log lines that contain the text.
func (p *controllerPod) logLines(text string) (found []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, line := range p.log {
		if strings.Contains(line, text) {
			found = append(found, line)
		}
	}
	return found
}
