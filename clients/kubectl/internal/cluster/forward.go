package cluster

import (
	"context"
	"io"
	"net/http"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"
)

// PortForward calls use with a forwarded connection to a port of a pod, and returns its result. It opens no local port.
func PortForward[T any](a API, pod Pod, port string, use func(io.ReadWriter) (T, error)) (T, error) {
	return callUntilCanceled(a.ctx, func() (none T, _ error) {
		connection, err := a.dialPortForward(pod)
		if err != nil {
			return none, err
		}
		defer connection.Close()
		defer context.AfterFunc(a.ctx, func() { connection.Close() })()
		var stream httpstream.Stream
		// The kubelet starts forwarding only when both the error stream and the data stream exist.
		for _, kind := range []string{corev1.StreamTypeError, corev1.StreamTypeData} {
			headers := http.Header{}
			headers.Set(corev1.StreamType, kind)
			headers.Set(corev1.PortHeader, port)
			headers.Set(corev1.PortForwardRequestIDHeader, "0")
			if stream, err = connection.CreateStream(headers); err != nil {
				return none, err
			} else if kind == corev1.StreamTypeError {
				go io.Copy(io.Discard, stream) // An unread error message would block the data stream.
			}
		}
		return use(stream)
	})
}

// dialPortForward opens a port-forward connection. Like kubectl, it tries WebSocket and then SPDY, because some proxies
// support only one of them.
func (a API) dialPortForward(pod Pod) (httpstream.Connection, error) {
	address := a.newObjectRequest(http.MethodPost, coreAPIPath, "pods", pod.Metadata).SubResource("portforward").URL()
	transport, upgrader, err := spdy.RoundTripperFor(a.config)
	if err != nil {
		return nil, err
	}
	tunnel, err := portforward.NewSPDYOverWebsocketDialerForStreaming(address, a.config)
	if err != nil {
		return nil, err
	}
	plain := spdy.NewDialerForStreaming(upgrader, &http.Client{Transport: transport}, http.MethodPost, address)
	connection, _, err := portforward.NewFallbackDialerForStreaming(tunnel, plain, func(err error) bool { return err != nil }).
		Dial(portforward.PortForwardProtocolV1Name)
	return connection, err
}
