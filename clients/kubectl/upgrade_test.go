package main

import (
	"net/http"
	"path/filepath"
	"testing"
)

var noPod, noOtherPod, noNamespace = notFound("pods", "pay-a"), notFound("pods", "pay-ab"), notFound("namespaces", "shop")

const (
	// With this timeout, the command looks at a pod once and never sleeps.
	upgradeNow = "upgrade --image v2 --skip-image-check --timeout 1ns"
	readPod    = "get pods shop/pay-a"
	realPatch  = "patch pods shop/pay-a [*"
)

// follower returns a pod that campaigns, and whose sidecar has the image v1.
func follower() object {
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

// waiter returns a pod that the upgrade deletes, because it waits for its lock.
func waiter() object {
	return edited(follower(), "Always", "WhenHeld", `"started":true`, `"started":false`)
}

// behindProxy is a cluster whose proxy passes no deletion on.
func behindProxy(t *testing.T, pod object) *mock {
	return newMock(t, healthy).on("list pods*", items(pod)).on(readPod, pod).on("patch*", object{}).
		on("create*", edited(pod, `"v1"`, `"v2"`)).on("delete*", noRoute)
}

func TestUpgradeBehindAProxyWatchesThePod(t *testing.T) {
	restarted := edited(follower(), `"v1"`, `"v2"`, `"old"`, `"new"`)
	behindProxy(t, follower()).on(readPod, restarted).expectParts(upgradeNow, 0, "shop/pay-a: upgraded in", "1 pod upgraded")

	broken := edited(restarted, `"running":{`, `"waiting":{"reason":"ErrImagePull",`)
	behindProxy(t, follower()).on(readPod, broken, broken, follower()).
		expectParts(upgradeNow, 1, "the sidecar fails: ErrImagePull", "Its old sidecar runs again")
}

func TestAnswerThatIsNotAboutThePodDoesNotEndIt(t *testing.T) {
	for _, answer := range []any{noRoute, noOtherPod, object{}} {
		behindProxy(t, follower()).on(readPod, answer).expectParts(upgradeNow, 1, "shop/pay-a did not recover", "set image pod/pay-a holdfast=v1")
	}
}

func TestPodHasEndedIfTheAPIServerSaysSo(t *testing.T) {
	for _, answer := range []any{noPod, noNamespace, edited(follower(), "first", "second")} {
		behindProxy(t, follower()).on(readPod, answer).expectParts(upgradeNow, 0, "shop/pay-a has ended")
		behindProxy(t, follower()).on(readPod, answer).on("patch*", noPod).expectParts(upgradeNow, 0, "shop/pay-a has ended")
		behindProxy(t, waiter()).on(readPod, answer).expectParts(upgradeNow, 0, "shop/pay-a has ended")
	}
}

func TestPatchThatMissesAPodThatExistsIsAFailure(t *testing.T) {
	behindProxy(t, follower()).on("patch*", noRoute).
		expectParts(upgradeNow, 1, "shop/pay-a cannot be patched", "but the pod exists", "No pod was changed")
	behindProxy(t, follower()).on(realPatch, noRoute).expectParts(upgradeNow, 1, "shop/pay-a keeps its sidecar", "but the pod exists")
}

func TestDeletionThatMissesAPodThatExistsIsAFailure(t *testing.T) {
	// A proxy can send the request to another cluster, whose API server names the pod.
	for _, answer := range []any{noRoute, noPod} {
		behindProxy(t, waiter()).on("delete*", answer).
			expectParts(upgradeNow, 1, "shop/pay-a cannot be deleted", "but the pod exists", "passes DELETE requests on")
	}
	behindProxy(t, waiter()).on(readPod, noRoute).expectParts(upgradeNow, 1, "shop/pay-a cannot be deleted", "whether the pod exists is unknown")
}

func TestNewPodIsNoReplacementWhileTheOldOneStays(t *testing.T) {
	old, other := waiter(), edited(waiter(), "pay-a", "pay-b", "first", "second", `"v1"`, `"v2"`)
	deleted := func(afterwards object) *mock {
		return behindProxy(t, old).on("delete*", object{}).on("list pods*", items(old), items(old), afterwards)
	}
	deleted(items(old, other)).expectParts(upgradeNow, 1, "the pod is not ending")
	ending := edited(old, `"uid"`, `"deletionTimestamp":"2027-01-01T12:00:00Z","uid"`)
	deleted(items(ending, other)).expectParts(upgradeNow, 0, "1 pod upgraded")
}

func TestImageCheckThatMayBeLeftBehindIsNamed(t *testing.T) {
	refused := func(deletion any) *mock {
		return behindProxy(t, follower()).on("create*", forbidden).on("delete pod*", deletion)
	}
	refused(noRoute).expectParts("upgrade --image v2", 1, "run kubectl -n shop delete pod holdfast-image-check-")
	refused(http.HandlerFunc(func(out http.ResponseWriter, request *http.Request) {
		respond(out, request, notFound("pods", filepath.Base(request.URL.Path)))
	})).
		expectParts("upgrade --image v2", 1, "to try the image\nerror: v2 does not start")
}

func TestHandOverSaysIfItsRequestStays(t *testing.T) {
	_, pods := example(t, healthy)
	newMock(t, healthy).on("patch*", object{}, noRoute).on(readPod, pods[0]).
		on("list pods*", items(pods...), moved(pods, "pay-b")).expectParts("hand-over pay pay-b", 0, "The request could not be removed")
}
