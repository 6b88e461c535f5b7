package doctor

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/guard/shell"
)

// door is where the API server finds an entry of the webhook.
type door struct {
	// url is set where the entry names an address instead of a Service.
	url                string
	namespace, service string
}

func (d door) String() string {
	if d.url != "" {
		return d.url
	}
	return "Service " + d.namespace + "/" + d.service
}

// serverName is the name that the API server expects in the certificate.
func (d door) serverName() string {
	if u, err := url.Parse(d.url); d.url != "" && err == nil {
		return u.Hostname()
	}
	return d.service + "." + d.namespace + ".svc"
}

// doors lists each once, in the order of the entries.
func doors(w *admissionregistrationv1.ValidatingWebhookConfiguration) []door {
	var all []door
	for _, e := range w.Webhooks {
		d := door{}
		switch {
		case e.ClientConfig.URL != nil:
			d.url = *e.ClientConfig.URL
		case e.ClientConfig.Service != nil:
			d.namespace, d.service = e.ClientConfig.Service.Namespace, e.ClientConfig.Service.Name
		}
		if !slices.Contains(all, d) {
			all = append(all, d)
		}
	}
	return all
}

func checkEndpoints(ctx context.Context, c Config) []Finding {
	configuration, problem := c.installed(ctx)
	if problem != nil {
		return []Finding{*problem}
	}
	var findings []Finding
	for _, d := range doors(configuration) {
		if d.url != "" {
			findings = append(findings, Finding{State: OK, Seen: fmt.Sprintf("the webhook is called at %s, not through a Service", d.url)})
			continue
		}
		addresses, problem := c.endpoints(ctx, d)
		if problem != nil {
			findings = append(findings, *problem)
			continue
		}
		findings = append(findings, judgeEndpoints(d, addresses))
	}
	return findings
}

// endpoint is a ready address behind a Service, as host:port. pod is empty unless the address is a pod's.
type endpoint struct{ address, pod, port string }

func (c Config) endpoints(ctx context.Context, d door) ([]endpoint, *Finding) {
	slices, err := read(ctx, c, func(ctx context.Context) (*discoveryv1.EndpointSliceList, error) {
		return c.Kube.DiscoveryV1().EndpointSlices(d.namespace).List(ctx,
			metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + d.service})
	})
	if err != nil {
		f := c.unread("the endpoints of "+d.String(), "list endpointslices.discovery.k8s.io in "+d.namespace, err)
		return nil, &f
	}
	return readyEndpoints(slices.Items), nil
}

func readyEndpoints(all []discoveryv1.EndpointSlice) (out []endpoint) {
	for _, slice := range all {
		// The Service also selects the manager's pods. They have no webhook port, and get a slice without ports.
		if len(slice.Ports) == 0 || slice.Ports[0].Port == nil {
			continue
		}
		port := strconv.Itoa(int(*slice.Ports[0].Port))
		for _, e := range slice.Endpoints {
			for _, host := range e.Addresses {
				if ptr.Deref(e.Conditions.Ready, true) {
					out = append(out, endpoint{net.JoinHostPort(host, port), ptr.Deref(e.TargetRef, corev1.ObjectReference{}).Name, port})
				}
			}
		}
	}
	slices.SortFunc(out, func(a, b endpoint) int { return strings.Compare(a.address, b.address) })
	return slices.Compact(out)
}

func judgeEndpoints(d door, addresses []endpoint) Finding {
	switch len(addresses) {
	case 0:
		return Finding{Failed, fmt.Sprintf("%s has no ready endpoint, so every change that needs the admission webhook is refused", d),
			fmt.Sprintf("Check the webhook's pods: %s.", shell.Command("kubectl", "-n", d.namespace, "get", "pods"))}
	case 1:
		return Finding{Warning, fmt.Sprintf("%s has only one ready endpoint, so the webhook is down if that pod stops", d),
			fmt.Sprintf("Check the webhook's other pods: %s.", shell.Command("kubectl", "-n", d.namespace, "get", "pods"))}
	}
	return Finding{State: OK, Seen: fmt.Sprintf("%s has %d ready endpoints", d, len(addresses))}
}
