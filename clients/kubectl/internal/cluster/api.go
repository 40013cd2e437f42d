package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
)

var (
	// ErrGone means that the pod no longer exists. Another may have its name.
	ErrGone = errors.New("the pod no longer exists")
	// ErrChanged means that the pod has changed since it was read, and that the call did nothing.
	ErrChanged = errors.New("the pod has changed")
)

const (
	jsonPatch  = "application/json-patch+json"
	mergePatch = "application/merge-patch+json"
	applyPatch = "application/apply-patch+yaml"
)

// Object is a manifest, or a part of one.
type Object = map[string]any

// Pods lists the pods that ask for a sidecar. The selector may be empty.
func (a API) Pods(scope Scope, selector string) ([]Pod, error) {
	return list[Pod](a, core, scope, "pods", query{labels: strings.TrimSuffix(InjectLabel+"=true,"+selector, ",")})
}

// Locks lists the DistributedLocks.
func (a API) Locks(scope Scope) ([]Lock, error) {
	return list[Lock](a, holdfast, scope, locks, query{})
}

// Kubelets returns the version of each machine's kubelet, such as v1.34.3. The role view does not allow that.
func (a API) Kubelets() (map[string]string, error) {
	type machine struct {
		Metadata Metadata
		Status   struct {
			NodeInfo struct{ KubeletVersion string }
		}
	}
	machines, err := list[machine](a, core, everywhere, "nodes", query{})
	if err != nil {
		return nil, err
	}
	versions := map[string]string{}
	for _, each := range machines {
		versions[each.Metadata.Name] = each.Status.NodeInfo.KubeletVersion
	}
	return versions, nil
}

// Reread returns the present state of a pod, or ErrGone. It also works after an interrupt, like the changes of pods.
func (a API) Reread(pod Pod) (Pod, error) {
	now, err := do[Pod](a.graceful(), a.requestFor(http.MethodGet, core, "pods", pod.Metadata))
	switch {
	case isGone(err, pod.Metadata):
		return Pod{}, ErrGone
	case err != nil:
		return Pod{}, err
	case now.Metadata.Name != pod.Metadata.Name:
		return Pod{}, fmt.Errorf("the response is not the pod %v", pod)
	case now.Metadata.UID != pod.Metadata.UID:
		return Pod{}, ErrGone
	}
	return now, nil
}

// Event is an Event of a pod. If it happens again, its count rises.
type Event struct {
	Metadata        struct{ UID string }
	Reason, Message string
	Count           int
}

// SidecarWarnings lists the Events of type Warning about a pod's sidecar.
func (a API) SidecarWarnings(pod Pod) ([]Event, error) {
	selector := "type=Warning,involvedObject.uid=" + pod.Metadata.UID + ",involvedObject.fieldPath=spec.initContainers{" + Sidecar + "}"
	return list[Event](a.graceful(), core, Scope{Namespace: pod.Metadata.Namespace}, "events", query{fields: selector})
}

// SetSidecarImage changes the image, unless the pod has changed since it was read.
func (a API) SetSidecarImage(pod Pod, image Image, dryRun bool) error {
	var patch []Object
	if !dryRun {
		patch = append(patch, Object{"op": "replace", "path": "/metadata/resourceVersion", "value": pod.Metadata.ResourceVersion})
		patch = append(patch, resumePatch(pod, image)...)
	}
	return a.patch(pod, jsonPatch, append(patch, imagePatch(pod, image.Name)), dryRun)
}

// An Image is the next image of a pod's sidecar.
type Image struct {
	Name string
	// CannotResume makes the running sidecar hand its leases over. Otherwise they would have no holder until they expire.
	CannotResume bool
}

// resumePatch also removes the annotation of an earlier upgrade, because a tag may name another image by now.
func resumePatch(pod Pod, image Image) []Object {
	const annotation = "holdfast.dev/cannot-resume"
	path := "/metadata/annotations/" + strings.ReplaceAll(annotation, "/", "~1")
	_, isSet := pod.Metadata.Annotations[annotation]
	switch {
	case image.CannotResume:
		return []Object{{"op": "add", "path": path, "value": image.Name}}
	case isSet:
		return []Object{{"op": "remove", "path": path}}
	}
	return nil
}

// RestoreSidecarImage sets the image that the pod had when it was read, whatever else has changed since.
func (a API) RestoreSidecarImage(pod Pod) error {
	samePod := Object{"op": "test", "path": "/metadata/uid", "value": pod.Metadata.UID}
	return a.patch(pod, jsonPatch, []Object{samePod, imagePatch(pod, pod.Sidecar().Image)}, false)
}

func imagePatch(pod Pod, image string) Object {
	return Object{"op": "replace", "path": fmt.Sprintf("/spec/initContainers/%d/image", pod.sidecarIndex()), "value": image}
}

// RequestHandOver asks a holder to hand a lock over. If the holder has another token by then, nothing happens.
func (a API) RequestHandOver(holder Pod, lock, successor string) error {
	return a.setRequest(holder, lock, holder.Token(lock)+" "+successor)
}

// RemoveRequest removes what RequestHandOver has written. In a rollout, the operator passes over a pod whose name an old
// request has, and a StatefulSet uses its names again.
func (a API) RemoveRequest(pod Pod, lock string) error {
	return a.setRequest(pod, lock, nil)
}

func (a API) setRequest(pod Pod, lock string, value any) error {
	return a.patch(pod, mergePatch, Object{"metadata": Object{"annotations": Object{"resign.holdfast.dev/" + lock: value}}}, false)
}

func (a API) patch(pod Pod, kind string, patch any, dryRun bool) error {
	_, err := change[any](a, a.patchRequest(core, "pods", pod.Metadata), kind, patch, dryRun)
	return a.classify(err, pod, http.MethodPatch)
}

// change awaits its response after an interrupt, because the caller must know what to undo.
func change[T any](a API, request *rest.Request, contentType string, body any, dryRun bool) (T, error) {
	if dryRun {
		return send[T](a, request.Param("dryRun", "All"), contentType, body)
	}
	return send[T](a.graceful(), request, contentType, body)
}

// Create returns the pod as the API server has admitted it.
func (a API) Create(namespace string, manifest Object, dryRun bool) (Pod, error) {
	request := a.request(http.MethodPost, core, Scope{Namespace: namespace}, "pods").Param("fieldManager", fieldManager)
	return change[Pod](a, request, "application/json", manifest, dryRun)
}

// Delete deletes a pod, unless it has changed since it was read.
func (a API) Delete(pod Pod) error {
	unchanged := Object{"uid": pod.Metadata.UID, "resourceVersion": pod.Metadata.ResourceVersion}
	options := Object{"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": unchanged}
	_, err := change[any](a, a.requestFor(http.MethodDelete, core, "pods", pod.Metadata), "application/json", options, false)
	return a.classify(err, pod, http.MethodDelete)
}

// DeleteByName deletes a pod if it exists, and does not wait for its end.
func (a API) DeleteByName(namespace, name string) error {
	pod := Metadata{Namespace: namespace, Name: name}
	if _, err := do[any](a.graceful(), a.requestFor(http.MethodDelete, core, "pods", pod)); !isGone(err, pod) {
		return err
	}
	return nil
}

func isGone(err error, pod Metadata) bool {
	return isAbsent(err, "pods", pod.Name) || isAbsent(err, "namespaces", pod.Namespace)
}

// classify interprets the error of a call that changes a pod. A read must confirm each NotFound, because the call may
// have reached only a proxy.
func (a API) classify(err error, pod Pod, method string) error {
	switch {
	case apierrors.IsConflict(err):
		return ErrChanged
	case !IsNotFound(err):
		return err
	}
	switch _, unknown := a.Reread(pod); {
	case errors.Is(unknown, ErrGone):
		return ErrGone
	case unknown != nil:
		return fmt.Errorf("%w, and whether the pod exists is unknown: %w", err, unknown)
	}
	return fmt.Errorf("%w, but the pod exists\nCheck that each proxy in front of the API server passes %s requests on", err, method)
}
