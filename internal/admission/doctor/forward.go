package doctor

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/go-logr/logr"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/quorate/quorate/internal/base/dial"
)

// PortForward returns a Config.Forward that works as kubectl port-forward does.
func PortForward(config *rest.Config, kube kubernetes.Interface) func(ctx context.Context, namespace, pod, port string) (string, error) {
	return func(ctx context.Context, namespace, pod, port string) (string, error) {
		url := kube.CoreV1().RESTClient().Post().Namespace(namespace).Resource("pods").Name(pod).SubResource("portforward").URL()
		transport, upgrader, err := spdy.RoundTripperFor(config)
		if err != nil {
			return "", err
		}
		websocket, err := portforward.NewSPDYOverWebsocketDialerForStreaming(url, config)
		if err != nil {
			return "", err
		}
		client := dial.NewHTTPClient(dial.HTTPOptions{})
		client.Transport = transport
		dialer := portforward.NewFallbackDialerForStreaming(websocket, spdy.NewDialerForStreaming(upgrader, client, http.MethodPost, url), func(err error) bool {
			return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
		})
		ready, ended := make(chan struct{}), make(chan error, 1)
		quiet := logr.NewContext(ctx, logr.Discard()) // The forwarder logs the end of each connection as an error.
		forwarder, err := portforward.NewOnAddressesForStreamingWithContext(quiet, dialer, []string{"127.0.0.1"}, []string{":" + port}, ready, io.Discard, io.Discard)
		if err != nil {
			return "", err
		}
		go func() { ended <- forwarder.ForwardPorts() }()
		select {
		case err := <-ended:
			return "", err
		case <-ctx.Done():
			return "", ctx.Err()
		case <-ready:
		}
		ports, err := forwarder.GetPorts()
		if err != nil {
			return "", err
		}
		return fmt.Sprintf("127.0.0.1:%d", ports[0].Local), nil
	}
}
