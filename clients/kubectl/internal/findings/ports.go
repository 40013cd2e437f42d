package findings

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

const portProbeTimeout = 10 * time.Second

// An endpoint is a holder's port to which the lock's Service routes traffic.
type endpoint struct {
	lock   cluster.Lock
	pod    cluster.Pod
	port   int
	isHTTP bool
}

// CheckPorts finds Ready holders that do not listen on the target port of the lock's Service. It has to connect to
// them, because no Kubernetes object shows that, and the operator never connects to an application.
func (r *Report) CheckPorts(api cluster.API, locks []cluster.Lock) {
	var endpoints []endpoint
	for _, lock := range locks {
		if lock.Spec.Exposure.Service != nil && r.Assess(lock).Group == rules.Healthy {
			endpoints = append(endpoints, r.endpointsWithoutReadinessProbe(lock)...)
		}
	}
	refused, errs := make([]bool, len(endpoints)), make([]error, len(endpoints))
	survey.ForEachConcurrently(len(endpoints), func(i int) { refused[i], errs[i] = endpoints[i].refusesConnections(api) })
	for i, e := range endpoints {
		switch {
		case refused[i]:
			// Remove the OK finding that counts the healthy locks, because its count includes this lock.
			r.RetainFindings(func(f *Finding) bool { return f.Severity != OK || f.Subject != SubjectLocks })
			r.addLockFinding(Fault, e.lock, fmt.Sprintf("its Service leads to port %d of %s, which refuses connections", e.port, e.pod.Metadata.Name),
				"Correct targetPort, or let the application listen on that port on all addresses; then give the port a readiness probe")
		case cluster.IsRBACDenied(errs[i]):
			r.addLockFinding(Unknown, e.lock, "whether the holder listens on the Service's port; trying that needs the rights to pods/portforward and pods/proxy", "")
		case errs[i] != nil:
			r.addLockFinding(Unknown, e.lock, fmt.Sprintf("whether %s listens on port %d: %v", e.pod.Metadata.Name, e.port, errs[i]), "")
		}
	}
	r.sortBySeverity()
}

func (r *Report) endpointsWithoutReadinessProbe(lock cluster.Lock) (endpoints []endpoint) {
	for _, pod := range r.LockSnapshot(lock).Pods {
		term, holds := lock.TermOf(pod.Metadata.Name)
		if !holds || !pod.IsConditionTrue("Ready") || pod.IsTerminatingOrFinished() || r.Now.Sub(term.Since) < rules.GracePeriodForHolderToOpenPorts(lock) {
			continue
		}
		for _, port := range lock.Spec.Exposure.Service.Ports {
			number := pod.PortNumber(cmp.Or(port.TargetPort, intstr.FromInt32(int32(port.Port))))
			if number != 0 && !pod.HasReadinessProbeOn(number) {
				isHTTP := slices.Contains([]string{port.Name, port.TargetPort.StrVal}, "http")
				endpoints = append(endpoints, endpoint{lock, pod, number, isHTTP})
			}
		}
	}
	return endpoints
}

// refusesConnections reports whether the endpoint refuses connections, by sending an HTTP request to the pod's IP.
//
// A server of another protocol should not receive that request. So if the port is not named http, it first connects to
// the pod's loopback address by port forwarding, and returns false if a server listens there. As a result, it does not
// detect that a non-HTTP server listens only on loopback.
func (e endpoint) refusesConnections(api cluster.API) (bool, error) {
	api, cancel := api.WithTimeout(portProbeTimeout)
	defer cancel()
	if !e.isHTTP {
		if listens, err := api.ListensOnLoopback(e.pod, e.port); listens || err != nil {
			return false, err
		}
	}
	return api.RefusesConnections(e.pod, e.port)
}
