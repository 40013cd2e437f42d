package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
)

var (
	// ErrPodGone means that the pod no longer exists. Another pod may have its name by now.
	ErrPodGone = errors.New("the pod no longer exists")
	// ErrPodChanged means that the call did nothing, because the pod has changed since it was read.
	ErrPodChanged = errors.New("the pod has changed")
)

const (
	jsonPatch  = "application/json-patch+json"
	mergePatch = "application/merge-patch+json"
	applyPatch = "application/apply-patch+yaml"
)

// Object is an untyped JSON object, such as a Kubernetes manifest or a patch.
type Object = map[string]any

// PodsWithInjectLabel lists the pods that request sidecar injection with InjectLabel. The label selector narrows the
// list, and may be empty.
func (a API) PodsWithInjectLabel(scope Scope, selector string) ([]Pod, error) {
	return list[Pod](a, coreAPIPath, scope, "pods", listOptions{labels: strings.TrimSuffix(InjectLabel+"=true,"+selector, ",")})
}

// Locks lists the DistributedLocks.
func (a API) Locks(scope Scope) ([]Lock, error) {
	return list[Lock](a, holdfastAPIPath, scope, lockResource, listOptions{})
}

// KubeletVersions returns the kubelet version, such as v1.34.3, of each Kubernetes node by name. It needs the
// permission to list nodes, which the built-in "view" role lacks.
func (a API) KubeletVersions() (map[string]string, error) {
	type kubernetesNode struct {
		Metadata Metadata
		Status   struct {
			NodeInfo struct{ KubeletVersion string }
		}
	}
	nodes, err := list[kubernetesNode](a, coreAPIPath, clusterWideScope, "nodes", listOptions{})
	if err != nil {
		return nil, err
	}
	versions := map[string]string{}
	for _, each := range nodes {
		versions[each.Metadata.Name] = each.Status.NodeInfo.KubeletVersion
	}
	return versions, nil
}

// RereadPod returns the current state of a pod, or ErrPodGone. Like the calls that change pods, it keeps working for
// cleanupGracePeriod if the user interrupts the command.
func (a API) RereadPod(pod Pod) (Pod, error) {
	current, err := doRequest[Pod](a.withCleanupGracePeriod(), a.newObjectRequest(http.MethodGet, coreAPIPath, "pods", pod.Metadata))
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

// PodEvent is a Kubernetes Event about a pod. Count increases when the event recurs.
type PodEvent struct {
	Metadata        struct{ UID, ResourceVersion string }
	InvolvedObject  struct{ UID string }
	Reason, Message string
	Count           int
	LastTimestamp   time.Time
}

// SidecarWarningFields is the field selector for the Events of type Warning about sidecars.
const SidecarWarningFields = "type=Warning,involvedObject.fieldPath=spec.initContainers{" + SidecarName + "}"

// SidecarWarnings lists the Events of type Warning about a pod's sidecar.
func (a API) SidecarWarnings(pod Pod) ([]PodEvent, error) {
	selector := SidecarWarningFields + ",involvedObject.uid=" + pod.Metadata.UID
	return list[PodEvent](a.withCleanupGracePeriod(), coreAPIPath, Scope{Namespace: pod.Metadata.Namespace}, "events", listOptions{fields: selector})
}

// SetSidecarImage patches the sidecar's image. Except in a dry run, it returns ErrPodChanged if the pod has changed
// since it was read.
func (a API) SetSidecarImage(pod Pod, image string, dryRun bool) error {
	var patch []Object
	if !dryRun {
		patch = append(patch, Object{"op": "replace", "path": "/metadata/resourceVersion", "value": pod.Metadata.ResourceVersion})
	}
	return a.patchPod(pod, jsonPatch, append(patch, imagePatch(pod, image)), dryRun)
}

// RestoreSidecarImage rolls the sidecar back to the image that the pod had when it was read, even if the pod has
// changed since.
func (a API) RestoreSidecarImage(pod Pod) error {
	samePod := Object{"op": "test", "path": "/metadata/uid", "value": pod.Metadata.UID}
	return a.patchPod(pod, jsonPatch, []Object{samePod, imagePatch(pod, pod.Sidecar().Image)}, false)
}

func imagePatch(pod Pod, image string) Object {
	return Object{"op": "replace", "path": fmt.Sprintf("/spec/initContainers/%d/image", pod.sidecarIndex()), "value": image}
}

// RequestHandOver annotates the holder's pod to request a hand-over of the lock to the successor. The request contains
// the holder's fencing token, so it has no effect once that term has ended.
func (a API) RequestHandOver(holder Pod, lock, successor string) error {
	return a.setResignAnnotation(holder, lock, holder.FencingToken(lock)+" "+successor)
}

// RemoveHandOverRequest removes the annotation that RequestHandOver has written on the former holder's pod. The
// annotation names a successor. As long as it exists, the operator assumes that a hand-over to that pod was already
// tried, and does not choose it in a rollout. The operator compares only pod names, so a leftover annotation would also
// exclude a recreated StatefulSet pod.
func (a API) RemoveHandOverRequest(pod Pod, lock string) error {
	return a.setResignAnnotation(pod, lock, nil)
}

func (a API) setResignAnnotation(pod Pod, lock string, value any) error {
	return a.patchPod(pod, mergePatch, Object{"metadata": Object{"annotations": Object{"resign.holdfast.dev/" + lock: value}}}, false)
}

func (a API) patchPod(pod Pod, contentType string, patch any, dryRun bool) error {
	_, err := mutate[any](a, a.newPatchRequest(coreAPIPath, "pods", pod.Metadata), contentType, patch, dryRun)
	return a.classifyPodError(err, pod)
}

// mutate sends a write request. Unless it is a dry run, it keeps waiting for the response after an interrupt, because
// the caller must know what to undo.
func mutate[T any](a API, request *rest.Request, contentType string, body any, dryRun bool) (T, error) {
	if dryRun {
		return doRequestWithBody[T](a, request.Param("dryRun", "All"), contentType, body)
	}
	return doRequestWithBody[T](a.withCleanupGracePeriod(), request, contentType, body)
}

// CreatePod creates a pod, and returns it with the changes of the admission webhooks. With dryRun, the API server
// stores nothing.
func (a API) CreatePod(namespace string, manifest Object, dryRun bool) (Pod, error) {
	request := a.newRequest(http.MethodPost, coreAPIPath, Scope{Namespace: namespace}, "pods").Param("fieldManager", fieldManager)
	return mutate[Pod](a, request, "application/json", manifest, dryRun)
}

// DeletePodByName deletes a pod if it exists, and does not wait for it to terminate.
func (a API) DeletePodByName(namespace, name string) error {
	pod := Metadata{Namespace: namespace, Name: name}
	if _, err := doRequest[any](a.withCleanupGracePeriod(), a.newObjectRequest(http.MethodDelete, coreAPIPath, "pods", pod)); !isPodGone(err, pod) {
		return err
	}
	return nil
}

func isPodGone(err error, pod Metadata) bool {
	return isObjectNotFound(err, "pods", pod.Name) || isObjectNotFound(err, "namespaces", pod.Namespace)
}

// classifyPodError maps the error of a patch of a pod to ErrPodChanged or ErrPodGone where those apply. It confirms a
// 404 by reading the pod, because the 404 may come from a proxy in front of the API server.
func (a API) classifyPodError(err error, pod Pod) error {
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
	return fmt.Errorf("%w, but the pod exists\nCheck that each proxy in front of the API server passes PATCH requests on", err)
}
