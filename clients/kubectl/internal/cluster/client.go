package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
)

// ErrInterrupted means that the user has interrupted the command, as with Ctrl-C.
var ErrInterrupted = errors.New("interrupted")

const (
	// defaultRequestTimeout applies unless the user passes --request-timeout.
	defaultRequestTimeout = 2 * time.Minute
	// cleanupGracePeriod is how long a clean-up request may still run after an interrupt.
	cleanupGracePeriod = 5 * time.Second
	pageSize           = "500"

	coreAPIPath     = "api/v1"
	appsAPIPath     = "apis/apps/v1"
	holdfastAPIPath = "apis/holdfast.dev/v1alpha1"
)

// Scope selects one namespace, or all namespaces.
type Scope struct {
	Namespace string
	All       bool
}

// clusterWideScope selects all namespaces. It is also used for cluster-scoped resources, such as nodes.
var clusterWideScope = Scope{All: true}

// KubectlFlag returns the flag that selects this scope: -A, or -n with the namespace.
func (s Scope) KubectlFlag() string {
	if s.All {
		return "-A"
	}
	return "-n " + s.Namespace
}

// API is the Kubernetes API client of one command. Its requests are cancelled with the command's context. It is safe
// for concurrent use.
type API struct {
	ctx                  context.Context
	config               *rest.Config
	client               *rest.RESTClient
	interruptGracePeriod time.Duration
}

// Connect creates the client and logs in with the kubeconfig's exec credential plugin, if there is one. An interactive
// login may block until ctx is cancelled.
func Connect(ctx context.Context, config *rest.Config) (API, error) {
	config = rest.CopyConfig(config)
	config.NegotiatedSerializer = scheme.Codecs.WithoutConversion()
	config.UserAgent = "kubectl-holdfast"
	config.WarningHandler = rest.NoWarnings{} // Hide API server warnings, which would only concern dry-run pods.
	config.QPS = -1                           // The commands limit their own concurrency.
	client, err := rest.UnversionedRESTClientFor(config)
	api := API{ctx: ctx, config: config, client: client}
	if err != nil || config.ExecProvider == nil {
		return api, err
	}
	// Log in with a single request first. Otherwise each concurrent request would repeat a failed login.
	_, err = callUntilCanceled(ctx, func() (any, error) { return nil, client.Get().AbsPath("version").MaxRetries(0).Do(ctx).Error() })
	if _, responded := errors.AsType[*apierrors.StatusError](err); responded && !apierrors.IsUnauthorized(err) {
		return api, nil
	}
	return api, addLoginHint(err)
}

// WithTimeout returns a copy of the client whose requests share a deadline, which is this timeout from now.
func (a API) WithTimeout(timeout time.Duration) (_ API, cancel func()) {
	a.ctx, cancel = context.WithTimeout(a.ctx, timeout)
	return a, cancel
}

// Interrupted returns ErrInterrupted once the user has interrupted the command, and nil before.
func (a API) Interrupted() error {
	if errors.Is(a.ctx.Err(), context.Canceled) {
		return ErrInterrupted
	}
	return nil
}

// withCleanupGracePeriod returns a copy of the client whose requests outlive an interrupt by cleanupGracePeriod. It is
// for requests that complete or undo a change.
func (a API) withCleanupGracePeriod() API {
	a.interruptGracePeriod = cleanupGracePeriod
	return a
}

// callUntilCanceled runs call in a goroutine, and returns its result, or an error as soon as ctx is done. It is needed
// because credential plugins and dialers ignore the context.
func callUntilCanceled[T any](ctx context.Context, call func() (T, error)) (none T, _ error) {
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = call()
		done <- err
	}()
	select {
	case err := <-done:
		if err == nil || ctx.Err() == nil {
			return result, err
		}
	case <-ctx.Done():
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return none, ErrInterrupted
	}
	return none, errors.New("the request has timed out")
}

// newRequest builds a request for a resource. It keeps the path prefix of the server's URL, which a proxy such as
// Rancher uses to select the cluster.
func (a API) newRequest(method, group string, scope Scope, resource string) *rest.Request {
	return a.client.Verb(method).AbsPath(group).NamespaceIfScoped(scope.Namespace, !scope.All).Resource(resource)
}

func (a API) newObjectRequest(method, group, resource string, object Metadata) *rest.Request {
	return a.newRequest(method, group, Scope{Namespace: object.Namespace}, resource).Name(object.Name)
}

func (a API) newPatchRequest(group, resource string, object Metadata) *rest.Request {
	return a.newObjectRequest(http.MethodPatch, group, resource, object).Param("fieldManager", fieldManager)
}

// doRequest executes a request with the client's request timeout, and decodes the JSON response. If the user interrupts
// the command (Ctrl-C), the request is cancelled after a.interruptGracePeriod, which is zero by default.
func doRequest[T any](a API, request *rest.Request) (result T, err error) {
	ctx := a.ctx
	if a.interruptGracePeriod > 0 {
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(a.config.Timeout, defaultRequestTimeout))
	defer cancel()
	defer context.AfterFunc(a.ctx, func() { time.AfterFunc(a.interruptGracePeriod, cancel) })()
	body, err := callUntilCanceled(ctx, func() ([]byte, error) {
		response := request.Do(ctx)
		body, _ := response.Raw()
		return body, response.Error()
	})
	if err != nil {
		return result, addLoginHint(err)
	} else if err := json.Unmarshal(body, &result); err != nil {
		return result, fmt.Errorf("the response to %s cannot be read: %w", request.URL().Path, err)
	}
	return result, nil
}

func addLoginHint(err error) error {
	if apierrors.IsUnauthorized(err) {
		return fmt.Errorf("you must be logged in to the server (%w)", err)
	}
	return err
}

func doRequestWithBody[T any](a API, request *rest.Request, contentType string, body any) (result T, err error) {
	content, err := json.Marshal(body)
	if err != nil {
		return result, err
	}
	return doRequest[T](a, request.SetHeader("Content-Type", contentType).Body(content))
}

// listOptions has the label and field selectors of a list request, and whether to fetch only metadata.
type listOptions struct {
	labels, fields string
	onlyMetadata   bool
}

func list[T any](a API, group string, scope Scope, resource string, options listOptions) (all []T, err error) {
	type page struct {
		Metadata struct{ Continue string }
		Items    []T
	}
	for next := ""; ; {
		request := a.newRequest(http.MethodGet, group, scope, resource)
		for name, value := range map[string]string{"labelSelector": options.labels, "fieldSelector": options.fields, "limit": pageSize, "continue": next} {
			if value != "" {
				request.Param(name, value)
			}
		}
		if options.onlyMetadata {
			request.SetHeader("Accept", "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json")
		}
		part, err := doRequest[page](a, request)
		if err != nil {
			return nil, err
		}
		if all, next = append(all, part.Items...), part.Metadata.Continue; next == "" {
			return all, nil
		}
	}
}

// GetStream sends a GET request for target, which is a path with an optional query, and streams the response until ctx
// is done. The caller must close the body.
func (a API) GetStream(ctx context.Context, target string) (*http.Response, error) {
	path, query, _ := strings.Cut(target, "?")
	address := a.client.Get().AbsPath(path).URL()
	address.RawQuery = query
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/json")
	context.AfterFunc(ctx, func() {
		// After a timeout, the idle connections are probably dead too, and each would cost another timeout.
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			utilnet.CloseIdleConnectionsFor(a.client.Client.Transport)
		}
	})
	// Bypass http.Client, whose timeout would cut off a watch.
	return a.client.Client.Transport.RoundTrip(request)
}

// IsRBACDenied reports whether the user lacks the permission for a request. It matches the message, because admission
// policies and quotas also respond with 403 Forbidden.
func IsRBACDenied(err error) bool {
	return err != nil && strings.Contains(err.Error(), "is forbidden: User ")
}

// IsNotFound reports whether err is any 404. For a list request, that means that the CRD is not installed.
func IsNotFound(err error) bool { return apierrors.IsNotFound(err) }

// isObjectNotFound reports whether the API server itself has responded that this object does not exist. A 404 from a
// proxy does not count.
func isObjectNotFound(err error, resource, name string) bool {
	status, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok || !IsNotFound(err) || apierrors.IsUnexpectedServerError(err) {
		return false
	}
	details := status.Status().Details
	return details != nil && details.Kind == resource && details.Name == name
}
