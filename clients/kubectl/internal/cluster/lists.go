package cluster

import (
	"net/http"
	"slices"
	"time"
)

const (
	lockResource = "distributedlocks"
	// LockKind is the kind of a Lock.
	LockKind = "DistributedLock"
	// DefaultOperatorNamespace is where the manual installs the operator. It may be elsewhere.
	DefaultOperatorNamespace = "holdfast-system"
	chartSelector            = "app.kubernetes.io/name=holdfast"
)

// Lease is the Lease of the operator's leader.
type Lease struct {
	Metadata Metadata
	Spec     struct {
		HolderIdentity string
		RenewTime      time.Time
	}
}

// WebhookConfiguration is a MutatingWebhookConfiguration.
type WebhookConfiguration struct {
	Webhooks []struct {
		Name         string
		ClientConfig struct{ CABundle string }
	}
}

// listOperatorObjects looks in all namespaces. If the user may not, it tries the usual one, where finding nothing proves nothing.
func listOperatorObjects[T any](a API, group, resource string, options listOptions) ([]T, error) {
	all, err := list[T](a, group, clusterWide, resource, options)
	if IsRBACDenied(err) {
		if usual, _ := list[T](a, group, Scope{Namespace: DefaultOperatorNamespace}, resource, options); len(usual) > 0 {
			return usual, nil
		}
	}
	return all, err
}

// AllPods also lists the pods without the label.
func (a API) AllPods(scope Scope) ([]Pod, error) {
	return list[Pod](a, coreAPIPath, scope, "pods", listOptions{})
}

// UnlabelledPods lists the pods that name a lock but ask for no sidecar. Most pods of a cluster have no lock, so it reads
// whole pods only in the namespaces where their metadata shows one.
func (a API) UnlabelledPods(scope Scope) (found []Pod, err error) {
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

// ClusterNodeSets lists the RedisNodeSet of the cluster's Redis, if there is one.
func (a API) ClusterNodeSets() ([]NodeSet, error) {
	return listOperatorObjects[NodeSet](a, holdfastAPIPath, "redisnodesets", listOptions{fields: "metadata.name=" + ClusterNodeSetName})
}

// OperatorLeases lists the Lease of the current installation, if there is one. Uninstalling leaves a Lease behind, so of the
// Leases in several namespaces, only the one that was renewed last counts.
func (a API) OperatorLeases() ([]Lease, error) {
	leases, err := listOperatorObjects[Lease](a, "apis/coordination.k8s.io/v1", "leases", listOptions{fields: "metadata.name=holdfast-operator"})
	if len(leases) > 1 {
		leases = []Lease{slices.MaxFunc(leases, func(x, y Lease) int { return x.Spec.RenewTime.Compare(y.Spec.RenewTime) })}
	}
	return leases, err
}

// Webhooks lists the configurations of the chart.
func (a API) Webhooks() ([]WebhookConfiguration, error) {
	return list[WebhookConfiguration](a, "apis/admissionregistration.k8s.io/v1", clusterWide, "mutatingwebhookconfigurations", listOptions{labels: chartSelector})
}

// EventsOf lists the Events of a lock.
func (a API) EventsOf(lock Lock) ([]ObjectEvent, error) {
	selector := "involvedObject.kind=DistributedLock,involvedObject.name=" + lock.Metadata.Name
	return list[ObjectEvent](a, coreAPIPath, Scope{Namespace: lock.Metadata.Namespace}, "events", listOptions{fields: selector})
}

// WarningEvents lists the Events of type Warning about everything but pods.
func (a API) WarningEvents(scope Scope) ([]ObjectEvent, error) {
	return list[ObjectEvent](a, coreAPIPath, scope, "events", listOptions{fields: "type=Warning,involvedObject.kind!=Pod"})
}

// Namespaces returns their names, or none if the user may not list them.
func (a API) Namespaces() []string { return a.listClusterScopedNames("namespaces", "") }

func (a API) listClusterScopedNames(resource, fields string) (names []string) {
	objects, _ := list[struct{ Metadata Metadata }](a, coreAPIPath, clusterWide, resource, listOptions{fields: fields, onlyMetadata: true})
	for _, object := range objects {
		names = append(names, object.Metadata.Name)
	}
	return names
}

// IsNamespaceMissing reports whether the API server says that a namespace does not exist.
func (a API) IsNamespaceMissing(name string) (bool, error) {
	_, err := doRequest[any](a, a.newRequest(http.MethodGet, coreAPIPath, clusterWide, "namespaces").Name(name))
	if isObjectNotFound(err, "namespaces", name) {
		return true, nil
	}
	return false, err
}

// RereadLock returns the present state of a lock.
func (a API) RereadLock(lock Lock) (Lock, error) {
	return doRequest[Lock](a, a.newObjectRequest(http.MethodGet, holdfastAPIPath, lockResource, lock.Metadata))
}

// SetSuspend sets or removes spec.suspend, and returns what the API server has stored. An older definition drops the field.
func (a API) SetSuspend(lock Lock, suspend bool) (Lock, error) {
	spec := Object{"suspend": nil}
	if suspend && lock.fluxWouldEndPause() {
		// A patch that changes nothing gains no ownership, but a server-side apply does. The UID keeps it from creating a lock.
		metadata := Object{"name": lock.Metadata.Name, "uid": lock.Metadata.UID}
		manifest := Object{"apiVersion": "holdfast.dev/v1alpha1", "kind": LockKind, "metadata": metadata, "spec": Object{"suspend": true}}
		return mutate[Lock](a, a.newPatchRequest(holdfastAPIPath, lockResource, lock.Metadata).Param("force", "true"), applyPatch, manifest, false)
	} else if suspend {
		spec["suspend"] = true
	}
	return a.patchLock(lock, Object{"spec": spec})
}

// RequestHandOverToCluster asks the operators to move a lock to the cluster that is the first word of the request.
func (a API) RequestHandOverToCluster(lock Lock, request string) error {
	_, err := a.patchLock(lock, Object{"metadata": Object{"annotations": Object{HandOverAnnotation: request}}})
	return err
}

func (a API) patchLock(lock Lock, patch Object) (Lock, error) {
	request := a.newObjectRequest(http.MethodPatch, holdfastAPIPath, lockResource, lock.Metadata).Param("fieldManager", lock.patchFieldManager())
	return mutate[Lock](a, request, mergePatch, patch, false)
}

// CRDSupportsSuspend reports whether the definition of locks has spec.suspend. Every user may ask that.
func (a API) CRDSupportsSuspend() (bool, error) {
	type schema struct{ Properties map[string]schema }
	type document struct {
		Components struct{ Schemas map[string]schema }
	}
	found, err := doRequest[document](a, a.client.Get().AbsPath("openapi/v3", holdfastAPIPath))
	_, knows := found.Components.Schemas["dev.holdfast.v1alpha1."+LockKind].Properties["spec"].Properties["suspend"]
	return knows, err
}
