package main

import (
	"net/http"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

func TestWhyDoesNotCallIdlePodsFine(t *testing.T) {
	f := newMock(t, "no pod has asked")
	f.expectContains("why", 0, "no fault, but see the lines with --", "--  locks  pay: no pod has asked for it yet")
	f.expectContains("why pay-a", 0, "-- pay: holds it for 10 min, but it is idle")
	f.expectContains("status", 0, "--  pay ")
	f.expectContains("check", 0, "No fault was found in namespace shop, but see the lines with --.")
}

func TestCheckFailsWithTheCauseThatTheOperatorNames(t *testing.T) {
	f := newMock(t, "the holder is not ready")
	f.expectContains("check", 1, "it gets no traffic", "error: 1 fault")
	f.expectContains("why pay-a", 0, "!! pay: holds it for 10 min, but it gets no traffic")
	newMock(t, "a pod lacks the gate").expectContains("check", 1, "without the lock: pay-b; restart", "error: 1 fault")
}

func TestCheckTriesThePortsThatNoProbeCovers(t *testing.T) {
	const request = "proxy pay-a:8080"
	lock, pods := loadExample(t, healthyExample)
	lock = withJSONReplacements(lock, `"spec":{`, `"spec":{"exposure":{"service":{"ports":[{"name":"http","port":80,"targetPort":"web"}]}},`)
	pods = withJSONReplacements(pods, `"conditions":[`, `"conditions":[{"type":"Ready","status":"True"},`,
		`"spec":{`, `"spec":{"containers":[{"ports":[{"name":"web","containerPort":8080}]}],`)
	f := newMock(t, healthyExample).on("list distributedlocks*", listOf(lock)).on("list pods*", listOf(pods...))
	f.expectContains("check", 0, "??  locks", "pods/proxy")
	f.on(request, http.RedirectHandler("/api/v1/redirected", http.StatusFound)).expectContains("check", 0, "Everything is in order")
	f.expectCalls("list redirected")
	f.on(request, apierrors.NewServiceUnavailable("dial tcp 10.0.0.1:8080: i/o timeout")).expectContains("check", 0, "whether pay-a listens")
	f.on(request, apierrors.NewServiceUnavailable("dial tcp 10.0.0.1:8080: connect: connection refused")).
		expectContains("check", 1, "its Service leads to port 8080 of pay-a, which refuses connections")

	slow := withJSONReplacements(lock, `"spec":{`, `"spec":{"appHealth":{"startupTimeout":"1h"},`)
	f.on("list distributedlocks*", listOf(slow)).expectContains("check", 0, "Everything is in order")
	probed := withJSONReplacements(pods, `"ports":`, `"readinessProbe":{"tcpSocket":{"port":8080}},"ports":`)
	f.on("list distributedlocks*", listOf(lock)).on("list pods*", listOf(probed...)).expectContains("check", 0, "Everything is in order")
}
