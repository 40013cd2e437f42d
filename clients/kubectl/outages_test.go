package main

import (
	"net/http"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

func TestWhyDoesNotCallIdlePodsFine(t *testing.T) {
	f := newMock(t, "no pod has asked")
	f.expectParts("why", 0, "no fault, but see the lines with --", "--  locks  pay: no pod has asked for it yet")
	f.expectParts("why pay-a", 0, "-- pay: holds it for 10 min, but it is idle")
	f.expectParts("status", 0, "--  pay ")
	f.expectParts("check", 0, "No fault was found in namespace shop, but see the lines with --.")
}

func TestCheckFailsWithTheCauseThatTheOperatorNames(t *testing.T) {
	f := newMock(t, "the holder is not ready")
	f.expectParts("check", 1, "it gets no traffic", "error: 1 fault")
	f.expectParts("why pay-a", 0, "!! pay: holds it for 10 min, but it gets no traffic")
	newMock(t, "a pod lacks the gate").expectParts("check", 1, "without the lock: pay-b; restart", "error: 1 fault")
}

func TestCheckTriesThePortsThatNoProbeCovers(t *testing.T) {
	const request = "proxy pay-a:8080"
	lock, pods := example(t, healthy)
	lock = edited(lock, `"spec":{`, `"spec":{"exposure":{"service":{"ports":[{"name":"http","port":80,"targetPort":"web"}]}},`)
	pods = edited(pods, `"conditions":[`, `"conditions":[{"type":"Ready","status":"True"},`,
		`"spec":{`, `"spec":{"containers":[{"ports":[{"name":"web","containerPort":8080}]}],`)
	f := newMock(t, healthy).on("list distributedlocks*", items(lock)).on("list pods*", items(pods...))
	f.expectParts("check", 0, "??  locks", "pods/proxy")
	f.on(request, http.RedirectHandler("/api/v1/redirected", http.StatusFound)).expectParts("check", 0, "Everything is in order")
	f.expectCalls("list redirected")
	f.on(request, apierrors.NewServiceUnavailable("dial tcp 10.0.0.1:8080: i/o timeout")).expectParts("check", 0, "whether pay-a listens")
	f.on(request, apierrors.NewServiceUnavailable("dial tcp 10.0.0.1:8080: connect: connection refused")).
		expectParts("check", 1, "its Service leads to port 8080 of pay-a, which refuses connections")

	slow := edited(lock, `"spec":{`, `"spec":{"appHealth":{"startupTimeout":"1h"},`)
	f.on("list distributedlocks*", items(slow)).expectParts("check", 0, "Everything is in order")
	probed := edited(pods, `"ports":`, `"readinessProbe":{"tcpSocket":{"port":8080}},"ports":`)
	f.on("list distributedlocks*", items(lock)).on("list pods*", items(probed...)).expectParts("check", 0, "Everything is in order")
}
