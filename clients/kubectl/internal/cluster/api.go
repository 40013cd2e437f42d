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
	// ErrPodGone means that the pod no longer exists. Another may have its name.
	ErrPodGone = errors.New("the pod no longer exists")
	// ErrPodChanged means that the pod has changed since it was read, and that the call did nothing.
	ErrPodChanged = errors.New("the pod has changed")
)

const (
	jsonPatch  = "application/json-patch+json"
	mergePatch = "application/merge-patch+json"
	applyPatch = "application/apply-patch+yaml"
)

// Object is a manifest, or a part of one.
type Object = map[string]any

// LabelledPods lists the pods that ask for a sidecar. The selector may be empty.
func (a API) LabelledPods(scope Scope, selector string) ([]Pod, error) {
	return list[Pod](a, coreAPIPath, scope, "pods", listOptions{labels: strings.TrimSuffix(InjectLabel+"=true,"+selector, ",")})
}

// Locks lists the DistributedLocks.
func (a API) Locks(scope Scope) ([]Lock, error) {
	return list[Lock](a, holdfastAPIPath, scope, lockResource, listOptions{})
}

// KubeletVersions returns the version of each machine's kubelet, such as v1.34.3. The role view does not allow that.
func (a API) KubeletVersions() (map[string]string, error) {
	type kubernetesNode struct {
		Metadata Metadata
		Status   struct {
			NodeInfo struct{ KubeletVersion string }
		}
	}
	nodes, err := list[kubernetesNode](a, coreAPIPath, clusterWide, "nodes", listOptions{})
	if err != nil {
		return nil, err
	}
	versions := map[string]string{}
	for _, each := range nodes {
		versions[each.Metadata.Name] = each.Status.NodeInfo.KubeletVersion
	}
	return versions, nil
}

// RereadPod returns the present state of a pod, or ErrGone. It also works after an interrupt, like the changes of pods.
func (a API) RereadPod(pod Pod) (Pod, error) {
	current, err := doRequest[Pod](a.withGracePeriod(), a.newObjectRequest(http.MethodGet, coreAPIPath, "pods", pod.Metadata))
	switch {
	case isPodGone(err, pod.Metadata):
		return Pod{}, ErrPodGone
	case err != nil:
		return Pod{}, err
	case current.Metadata.Name != pod.Metadata.Name:
		return Pod{}, fmt.Errorf("the response is not the pod %v", pod)
	case current.Metadata.UID != pod.Metadata.UID:
		return Pod{}, ErrPodGone
	}
	return current, nil
}

// PodEvent is an Event of a pod. If it happens again, its count rises.
type PodEvent struct {
	Metadata        struct{ UID string }
	Reason, Message string
	Count           int
}

// SidecarWarnings lists the Events of type Warning about a pod's sidecar.
func (a API) SidecarWarnings(pod Pod) ([]PodEvent, error) {
	selector := "type=Warning,involvedObject.uid=" + pod.Metadata.UID + ",involvedObject.fieldPath=spec.initContainers{" + SidecarName + "}"
	return list[PodEvent](a.withGracePeriod(), coreAPIPath, Scope{Namespace: pod.Metadata.Namespace}, "events", listOptions{fields: selector})
}

// SetSidecarImage changes the image, unless the pod has changed since it was read.
func (a API) SetSidecarImage(pod Pod, image TargetImage, dryRun bool) error {
	var patch []Object
	if !dryRun {
		patch = append(patch, Object{"op": "replace", "path": "/metadata/resourceVersion", "value": pod.Metadata.ResourceVersion})
		patch = append(patch, cannotResumePatch(pod, image)...)
	}
	return a.patchPod(pod, jsonPatch, append(patch, imagePatch(pod, image.Name)), dryRun)
}

// An TargetImage is the next image of a pod's sidecar.
type TargetImage struct {
	Name string
	// CannotResume makes the running sidecar hand its leases over. Otherwise they would have no holder until they expire.
	CannotResume bool
}

// cannotResumePatch also removes the annotation of an earlier upgrade, because a tag may name another image by now.
func cannotResumePatch(pod Pod, image TargetImage) []Object {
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
	return a.patchPod(pod, jsonPatch, []Object{samePod, imagePatch(pod, pod.Sidecar().Image)}, false)
}

func imagePatch(pod Pod, image string) Object {
	return Object{"op": "replace", "path": fmt.Sprintf("/spec/initContainers/%d/image", pod.sidecarIndex()), "value": image}
}

// RequestHandOver asks a holder to hand a lock over. If the holder has another token by then, nothing happens.
func (a API) RequestHandOver(holder Pod, lock, successor string) error {
	return a.setResignAnnotation(holder, lock, holder.FencingToken(lock)+" "+successor)
}

// RemoveHandOverRequest removes what RequestHandOver has written. In a rollout, the operator passes over a pod whose name an old
// request has, and a StatefulSet uses its names again.
func (a API) RemoveHandOverRequest(pod Pod, lock string) error {
	return a.setResignAnnotation(pod, lock, nil)
}

func (a API) setResignAnnotation(pod Pod, lock string, value any) error {
	return a.patchPod(pod, mergePatch, Object{"metadata": Object{"annotations": Object{"resign.holdfast.dev/" + lock: value}}}, false)
}

func (a API) patchPod(pod Pod, contentType string, patch any, dryRun bool) error {
	_, err := mutate[any](a, a.newPatchRequest(coreAPIPath, "pods", pod.Metadata), contentType, patch, dryRun)
	return a.classifyPodError(err, pod, http.MethodPatch)
}

// mutate awaits its response after an interrupt, because the caller must know what to undo.
func mutate[T any](a API, request *rest.Request, contentType string, body any, dryRun bool) (T, error) {
	if dryRun {
		return doRequestWithBody[T](a, request.Param("dryRun", "All"), contentType, body)
	}
	return doRequestWithBody[T](a.withGracePeriod(), request, contentType, body)
}

// CreatePod returns the pod as the API server has admitted it.
func (a API) CreatePod(namespace string, manifest Object, dryRun bool) (Pod, error) {
	request := a.newRequest(http.MethodPost, coreAPIPath, Scope{Namespace: namespace}, "pods").Param("fieldManager", fieldManager)
	return mutate[Pod](a, request, "application/json", manifest, dryRun)
}

// DeletePod deletes a pod, unless it has changed since it was read.
func (a API) DeletePod(pod Pod) error {
	unchanged := Object{"uid": pod.Metadata.UID, "resourceVersion": pod.Metadata.ResourceVersion}
	options := Object{"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": unchanged}
	_, err := mutate[any](a, a.newObjectRequest(http.MethodDelete, coreAPIPath, "pods", pod.Metadata), "application/json", options, false)
	return a.classifyPodError(err, pod, http.MethodDelete)
}

// DeletePodByName deletes a pod if it exists, and does not wait for its end.
func (a API) DeletePodByName(namespace, name string) error {
	pod := Metadata{Namespace: namespace, Name: name}
	if _, err := doRequest[any](a.withGracePeriod(), a.newObjectRequest(http.MethodDelete, coreAPIPath, "pods", pod)); !isPodGone(err, pod) {
		return err
	}
	return nil
}

func isPodGone(err error, pod Metadata) bool {
	return isObjectNotFound(err, "pods", pod.Name) || isObjectNotFound(err, "namespaces", pod.Namespace)
}

// classifyPodError interprets the error of a call that changes a pod. A read must confirm each NotFound, because the call may
// have reached only a proxy.
func (a API) classifyPodError(err error, pod Pod, method string) error {
	switch {
	case apierrors.IsConflict(err):
		return ErrPodChanged
	case !IsNotFound(err):
		return err
	}
	switch _, readErr := a.RereadPod(pod); {
	case errors.Is(readErr, ErrPodGone):
		return ErrPodGone
	case readErr != nil:
		return fmt.Errorf("%w, and whether the pod exists is unknown: %w", err, readErr)
	}
	return fmt.Errorf("%w, but the pod exists\nCheck that each proxy in front of the API server passes %s requests on", err, method)
}
