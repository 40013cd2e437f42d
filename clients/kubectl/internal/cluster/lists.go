package cluster

import (
	"net/http"
	"slices"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
)

const (
	lockResource = "distributedlocks"
	// LockKind is the Kubernetes kind of a Lock.
	LockKind = "DistributedLock"
	// DefaultOperatorNamespace is where the manual installs the operator. Users may choose another namespace.
	DefaultOperatorNamespace = "holdfast-system"
	helmChartLabelSelector   = "app.kubernetes.io/name=holdfast"
)

// Lease is the Kubernetes Lease with which the operator's replicas elect their leader.
type Lease struct {
	Metadata Metadata
	Spec     struct {
		HolderIdentity string
		RenewTime      time.Time
	}
}

// listOperatorObjects lists objects of the operator in all namespaces. If RBAC denies the cluster-wide list, it tries
// DefaultOperatorNamespace. If it finds no objects there, it returns the RBAC error instead of an empty list, because
// the operator may be installed in another namespace.
func listOperatorObjects[T any](a API, group, resource string, options listOptions) ([]T, error) {
	all, err := list[T](a, group, clusterWideScope, resource, options)
	if IsRBACDenied(err) {
		if usual, _ := list[T](a, group, Scope{Namespace: DefaultOperatorNamespace}, resource, options); len(usual) > 0 {
			return usual, nil
		}
	}
	return all, err
}

// AllPods lists all pods in the scope, with or without InjectLabel.
func (a API) AllPods(scope Scope) ([]Pod, error) {
	return list[Pod](a, coreAPIPath, scope, "pods", listOptions{})
}

// PodsMissingInjectLabel lists the pods that name a lock in their annotation, but lack InjectLabel. Most pods of a
// cluster use no lock, so it lists only metadata first, and fetches whole pods only from the namespaces that have such
// a pod.
func (a API) PodsMissingInjectLabel(scope Scope) (found []Pod, err error) {
	const unlabelled = InjectLabel + "!=true"
	hasNoLock := func(pod Pod) bool { return len(pod.LockNames()) == 0 }
	podMetadata, err := list[Pod](a, coreAPIPath, scope, "pods", listOptions{labels: unlabelled, onlyMetadata: true})
	for _, first := range slices.CompactFunc(slices.DeleteFunc(podMetadata, hasNoLock), func(x, y Pod) bool { return x.Metadata.Namespace == y.Metadata.Namespace }) {
		pods, err := list[Pod](a, coreAPIPath, Scope{Namespace: first.Metadata.Namespace}, "pods", listOptions{labels: unlabelled})
		if err != nil {
			return nil, err
		}
		found = append(found, slices.DeleteFunc(pods, hasNoLock)...)
	}
	return found, err
}

// NodeSets lists the RedisNodeSets.
func (a API) NodeSets(scope Scope) ([]NodeSet, error) {
	return list[NodeSet](a, holdfastAPIPath, scope, "redisnodesets", listOptions{})
}

// DefaultNodeSets lists the RedisNodeSets that have the default node set's name, "cluster". It searches all namespaces,
// or only DefaultOperatorNamespace if RBAC denies that.
func (a API) DefaultNodeSets() ([]NodeSet, error) {
	return listOperatorObjects[NodeSet](a, holdfastAPIPath, "redisnodesets", listOptions{fields: "metadata.name=" + DefaultNodeSetName})
}

// OperatorLeases returns the operator's leader election Lease, if there is one. Uninstalling leaves a Lease behind, so
// if several namespaces have one, only the most recently renewed is returned.
func (a API) OperatorLeases() ([]Lease, error) {
	leases, err := listOperatorObjects[Lease](a, "apis/coordination.k8s.io/v1", "leases", listOptions{fields: "metadata.name=holdfast-operator"})
	if len(leases) > 1 {
		leases = []Lease{slices.MaxFunc(leases, func(x, y Lease) int { return x.Spec.RenewTime.Compare(y.Spec.RenewTime) })}
	}
	return leases, err
}

// Webhooks lists the MutatingWebhookConfigurations that the Helm chart has installed.
func (a API) Webhooks() ([]admissionv1.MutatingWebhookConfiguration, error) {
	return list[admissionv1.MutatingWebhookConfiguration](a, "apis/admissionregistration.k8s.io/v1", clusterWideScope, "mutatingwebhookconfigurations", listOptions{labels: helmChartLabelSelector})
}

// WarningEvents lists the Events of type Warning about all objects except pods.
func (a API) WarningEvents(scope Scope) ([]ObjectEvent, error) {
	return list[ObjectEvent](a, coreAPIPath, scope, "events", listOptions{fields: "type=Warning,involvedObject.kind!=Pod"})
}

// Namespaces returns the names of all namespaces, or nil if they cannot be listed.
func (a API) Namespaces() (names []string) {
	objects, _ := list[struct{ Metadata Metadata }](a, coreAPIPath, clusterWideScope, "namespaces", listOptions{onlyMetadata: true})
	for _, object := range objects {
		names = append(names, object.Metadata.Name)
	}
	return names
}

// IsNamespaceMissing reports whether the API server confirms that a namespace does not exist.
func (a API) IsNamespaceMissing(name string) (bool, error) {
	_, err := doRequest[any](a, a.newRequest(http.MethodGet, coreAPIPath, clusterWideScope, "namespaces").Name(name))
	if isObjectNotFound(err, "namespaces", name) {
		return true, nil
	}
	return false, err
}

// RereadLock returns the present state of a lock.
func (a API) RereadLock(lock Lock) (Lock, error) {
	return doRequest[Lock](a, a.newObjectRequest(http.MethodGet, holdfastAPIPath, lockResource, lock.Metadata))
}

// SetSuspend sets or removes spec.suspend, and returns the lock as the API server has stored it.
func (a API) SetSuspend(lock Lock, suspend bool) (Lock, error) {
	spec := Object{"suspend": nil}
	if suspend && lock.fluxWouldEndPause() {
		// spec.suspend is already set, but Flux would remove it, because Flux discards fields that only kubectl
		// manages. So make this plugin a field manager of it. That takes a server-side apply, because a patch that
		// changes nothing gains no ownership. The UID keeps the apply from recreating a deleted lock.
		metadata := Object{"name": lock.Metadata.Name, "uid": lock.Metadata.UID}
		manifest := Object{"apiVersion": "holdfast.dev/v1alpha1", "kind": LockKind, "metadata": metadata, "spec": Object{"suspend": true}}
		return mutate[Lock](a, a.newPatchRequest(holdfastAPIPath, lockResource, lock.Metadata).Param("force", "true"), applyPatch, manifest, false)
	} else if suspend {
		spec["suspend"] = true
	}
	return a.patchLock(lock, Object{"spec": spec})
}

// RequestHandOverToCluster sets the annotation that makes the operators move a lock to another cluster. The first word
// of the request is the name of that cluster.
func (a API) RequestHandOverToCluster(lock Lock, request string) error {
	_, err := a.patchLock(lock, Object{"metadata": Object{"annotations": Object{HandOverAnnotation: request}}})
	return err
}

func (a API) patchLock(lock Lock, patch Object) (Lock, error) {
	request := a.newObjectRequest(http.MethodPatch, holdfastAPIPath, lockResource, lock.Metadata).Param("fieldManager", lock.patchFieldManager())
	return mutate[Lock](a, request, mergePatch, patch, false)
}
