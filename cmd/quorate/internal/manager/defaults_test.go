package manager

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"strconv"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/yaml"
)

// manifestObjects decodes the objects of a kind. Of any kind but Deployment, only the metadata is meaningful.
func manifestObjects(t *testing.T, file, kind string) (all []appsv1.Deployment) {
	t.Helper()
	data, err := os.ReadFile("../../../../manifests/" + file)
	for decoder := yaml.NewYAMLToJSONDecoder(bytes.NewReader(data)); err == nil; {
		var o appsv1.Deployment
		if err = decoder.Decode(&o); o.Kind == kind {
			all = append(all, o)
		}
	}
	if !errors.Is(err, io.EOF) || len(all) == 0 {
		t.Fatalf("read a %s from %s: %v", kind, file, err)
	}
	return all
}

func TestDefaultNamesAreThoseOfTheManifests(t *testing.T) {
	o := Defaults()
	for _, c := range []struct{ file, kind, namespace, name string }{
		{"rbac/serviceaccount.yaml", "ServiceAccount", o.Namespace, o.ServiceAccount},
		{"webhook/service.yaml", "Service", o.Namespace, o.Service},
		{"webhook/configuration.yaml", "ValidatingWebhookConfiguration", "", o.Configuration},
	} {
		if got := manifestObjects(t, c.file, c.kind)[0]; got.Namespace != c.namespace || got.Name != c.name {
			t.Errorf("%s has %s/%s, want %s/%s", c.file, got.Namespace, got.Name, c.namespace, c.name)
		}
	}
	if want := "system:serviceaccount:" + o.Namespace + ":" + o.ServiceAccount; o.Identity() != want {
		t.Errorf("the identity is %s, want %s", o.Identity(), want)
	}
}

func TestDefaultPortsAreThoseOfTheManifests(t *testing.T) {
	o, c := Defaults(), manifestObjects(t, "manager/webhook.yaml", "Deployment")[0].Spec.Template.Spec.Containers[0]
	for _, e := range c.Env {
		if e.Name == "QUORATE_WEBHOOK_ADDRESS" { // There is no flag, because overlays replace the flags as a whole.
			o.WebhookAddress = e.Value
		}
	}
	ports := map[string]string{}
	for _, p := range c.Ports {
		ports[p.Name] = strconv.Itoa(int(p.ContainerPort))
	}
	for name, address := range map[string]string{"webhook": o.WebhookAddress, "probes": o.HealthAddress, "metrics": o.MetricsAddress} {
		if _, port, err := net.SplitHostPort(address); err != nil || ports[name] != port {
			t.Errorf("port %s is %s, want that of %s (%v)", name, ports[name], address, err)
		}
	}
}
