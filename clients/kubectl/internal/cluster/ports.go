package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/rest"
)

// ContainerPort is a port that a container declares.
type ContainerPort struct {
	Name          string
	ContainerPort int
}

// Probe has the port of a container's probe. All three ports are zero for an exec probe.
type Probe struct {
	HTTPGet, TCPSocket, GRPC struct{ Port intstr.IntOrString }
}

// PortNumber resolves a named or numeric port to its number. It returns 0 for a name that no container declares.
func (p Pod) PortNumber(port intstr.IntOrString) int {
	for _, container := range slices.Concat(p.Spec.Containers, p.Spec.InitContainers) {
		for _, declared := range container.Ports {
			if port.Type == intstr.String && declared.Name == port.StrVal {
				return declared.ContainerPort
			}
		}
	}
	return int(port.IntVal)
}

// HasReadinessProbeOn reports whether a readiness probe connects to this port.
func (p Pod) HasReadinessProbeOn(port int) bool {
	return slices.ContainsFunc(slices.Concat(p.Spec.Containers, p.Spec.InitContainers), func(c Container) bool {
		probe := c.ReadinessProbe
		return probe != nil && port == max(p.PortNumber(probe.HTTPGet.Port), p.PortNumber(probe.TCPSocket.Port), p.PortNumber(probe.GRPC.Port))
	})
}

// ListensOnLoopback reports whether a server listens on this port of the pod's loopback address. It connects by port
// forwarding, and sends nothing. The kubelet closes the stream if it cannot connect, so both incoming data and a stream
// that stays open indicate a server.
func (a API) ListensOnLoopback(pod Pod, port int) (bool, error) {
	return PortForward(a, pod, strconv.Itoa(port), func(connection io.ReadWriter) (bool, error) {
		const readTimeout = 2 * time.Second
		readCtx, cancel := context.WithTimeout(a.ctx, readTimeout)
		defer cancel()
		n, _ := callUntilCanceled(readCtx, func() (int, error) { return connection.Read(make([]byte, 1)) })
		return n > 0 || readCtx.Err() != nil, nil
	})
}

// RefusesConnections reports whether the pod refuses connections on this port of its IP address, to which a Service
// routes. It sends a GET request through the API server's pod proxy.
func (a API) RefusesConnections(pod Pod, port int) (bool, error) {
	target := pod.Metadata
	target.Name += ":" + strconv.Itoa(port)
	address := a.newObjectRequest(http.MethodGet, coreAPIPath, "pods", target).SubResource("proxy").Suffix("holdfast-check").URL()
	request, err := http.NewRequestWithContext(a.ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return false, err
	}
	// Use the bare transport, because an http.Client would follow the application's redirects with the user's
	// credentials.
	transport, err := rest.TransportFor(a.config)
	if err != nil {
		return false, err
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	var status struct{ Kind, Message string }
	switch err := json.NewDecoder(io.LimitReader(response.Body, 1<<16)).Decode(&status); {
	case err != nil || status.Kind != "Status":
		return false, nil // The application has responded.
	case strings.Contains(status.Message, ":"+strconv.Itoa(port)+": connect: connection refused"):
		return true, nil
	}
	return false, errors.New(status.Message)
}
