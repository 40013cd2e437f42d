package main

import (
	"net/http"
	"path/filepath"
	"testing"
)

var noPod, noOtherPod, noNamespace = notFound("pods", "pay-a"), notFound("pods", "pay-ab"), notFound("namespaces", "shop")

const (
	// With this timeout, the command polls a pod once and never sleeps.
	upgradeNow = "upgrade --image v2 --skip-image-check --timeout 1ns"
	readPod    = "get pods shop/pay-a"
	realPatch  = "patch pods shop/pay-a [*"
)

// standbyPod returns a pod that campaigns, and whose sidecar has the image v1.
func standbyPod() object {
	const began = "2027-01-01T11:00:00Z"
	return object{
		"metadata": object{
			"namespace": "shop", "name": "pay-a", "uid": "first", "annotations": object{"holdfast.dev/locks": "pay"},
			"ownerReferences": []object{{"kind": "StatefulSet", "name": "pay", "controller": true}},
		},
		"spec": object{"initContainers": []object{{"name": "holdfast", "image": "v1", "env": []object{
			{"name": "HOLDFAST_LOCKS", "value": "/locks"}, {"name": "HOLDFAST_START", "value": "Always"},
		}}}},
		"status": object{
			"conditions": []object{{"type": "holdfast.dev/pay", "status": "False", "reason": "Campaigning", "lastTransitionTime": began}},
			"initContainerStatuses": []object{{
				"name": "holdfast", "containerID": "old", "started": true, "state": object{"running": object{"startedAt": began}},
			}},
		},
	}
}

// mockDroppingDeletes returns a mock cluster behind a proxy that does not forward deletions.
func mockDroppingDeletes(t *testing.T, pod object) *mockAPIServer {
	return newMock(t, healthyExample).on("list pods*", listOf(pod)).on(readPod, pod).on("patch*", object{}).
		on("create*", withJSONReplacements(pod, `"v1"`, `"v2"`)).on("delete*", proxyNotFound)
}

func TestUpgradeBehindAProxyWatchesThePod(t *testing.T) {
	restarted := withJSONReplacements(standbyPod(), `"v1"`, `"v2"`, `"old"`, `"new"`)
	mockDroppingDeletes(t, standbyPod()).on(readPod, restarted).expectContains(upgradeNow, 0, "shop/pay-a: upgraded in", "1 pod upgraded")

	broken := withJSONReplacements(restarted, `"running":{`, `"waiting":{"reason":"ErrImagePull",`)
	mockDroppingDeletes(t, standbyPod()).on(readPod, broken, broken, standbyPod()).
		expectContains(upgradeNow, 1, "the sidecar fails: ErrImagePull", "Its old sidecar runs again")
}

func TestAnswerThatIsNotAboutThePodDoesNotEndIt(t *testing.T) {
	for _, answer := range []any{proxyNotFound, noOtherPod, object{}} {
		mockDroppingDeletes(t, standbyPod()).on(readPod, answer).expectContains(upgradeNow, 1, "shop/pay-a did not recover", "set image pod/pay-a holdfast=v1")
	}
}

func TestPodHasEndedIfTheAPIServerSaysSo(t *testing.T) {
	for _, answer := range []any{noPod, noNamespace, withJSONReplacements(standbyPod(), "first", "second")} {
		mockDroppingDeletes(t, standbyPod()).on(readPod, answer).expectContains(upgradeNow, 0, "shop/pay-a has ended")
		mockDroppingDeletes(t, standbyPod()).on(readPod, answer).on("patch*", noPod).expectContains(upgradeNow, 0, "shop/pay-a has ended")
	}
}

func TestPatchThatMissesAPodThatExistsIsAFailure(t *testing.T) {
	mockDroppingDeletes(t, standbyPod()).on("patch*", proxyNotFound).
		expectContains(upgradeNow, 1, "shop/pay-a cannot be patched", "but the pod exists", "No pod was changed")
	mockDroppingDeletes(t, standbyPod()).on(realPatch, proxyNotFound).expectContains(upgradeNow, 1, "shop/pay-a keeps its sidecar", "but the pod exists")
}

func TestImageCheckThatMayBeLeftBehindIsNamed(t *testing.T) {
	refused := func(deletion any) *mockAPIServer {
		return mockDroppingDeletes(t, standbyPod()).on("create*", forbidden).on("delete pod*", deletion)
	}
	refused(proxyNotFound).expectContains("upgrade --image v2", 1, "run kubectl -n shop delete pod holdfast-image-check-")
	refused(http.HandlerFunc(func(out http.ResponseWriter, request *http.Request) {
		respond(out, request, notFound("pods", filepath.Base(request.URL.Path)))
	})).
		expectContains("upgrade --image v2", 1, "to try the image\nerror: v2 does not start")
}

func TestHandOverSaysIfItsRequestStays(t *testing.T) {
	_, pods := loadExample(t, healthyExample)
	newMock(t, healthyExample).on("patch*", object{}, proxyNotFound).on(readPod, pods[0]).
		on("list pods*", listOf(pods...), podsAfterHandOver(pods, "pay-b")).expectContains("hand-over pay pay-b", 0, "The request could not be removed")
}
