package etcd

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
)

func templateOf(t *testing.T, e *v1alpha1.Etcd) corev1.PodSpec {
	t.Helper()
	c := (&Reconciler{Images: Images{Agent: "quorate:latest", Etcd: "etcd:{version}"}}).newCycle(e)
	template, err := c.podTemplate()
	if err != nil {
		t.Fatal(err)
	}
	return template.Spec
}

// An image that was loaded onto the nodes is used, though its tag is latest.
func TestLoadedImagesAreUsed(t *testing.T) {
	spec := templateOf(t, &v1alpha1.Etcd{})
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		if c.ImagePullPolicy != corev1.PullIfNotPresent {
			t.Errorf("%s has the pull policy %q", c.Name, c.ImagePullPolicy)
		}
	}
}

// Of the Secrets that spec names, pods see the keys of TLS alone, and each container what it
// shows: the controller's certificate for clients is none of etcd's business, whose image
// whoever edits the Etcd chooses.
func TestSecretsInPods(t *testing.T) {
	ref := func(name string) v1alpha1.LocalRef { return v1alpha1.LocalRef{Name: name} }
	spec := templateOf(t, &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Etcd: &v1alpha1.EtcdConfig{
		ClientTLS: &v1alpha1.ClientTLS{ServerSecretRef: ref("server"), ClientSecretRef: ref("client")}, PeerTLS: &v1alpha1.PeerTLS{SecretRef: ref("peer")},
	}}})
	secrets := map[string]string{}
	for _, v := range spec.Volumes {
		if v.Secret == nil {
			continue
		}
		secrets[v.Name] = v.Secret.SecretName
		var keys []string
		for _, item := range v.Secret.Items {
			keys = append(keys, item.Key+" as "+item.Path)
		}
		if got := strings.Join(keys, ", "); got != "tls.crt as tls.crt, tls.key as tls.key, ca.crt as ca.crt" {
			t.Errorf("of Secret %s the pod sees %q", v.Secret.SecretName, got)
		}
	}
	want := map[string]string{"prepare": "server client", "guard": "server client", "etcd": "server peer"}
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		var seen []string
		for _, m := range c.VolumeMounts {
			if secret := secrets[m.Name]; secret != "" {
				seen = append(seen, secret)
			}
		}
		if got := strings.Join(seen, " "); got != want[c.Name] {
			t.Errorf("container %s sees the Secrets %q, want %q", c.Name, got, want[c.Name])
		}
	}
}

// The form of the template tells nothing of an Etcd, of the images, or of the release that a
// new one is made with: those who change it restart everybody.
func TestFormOfTheTemplate(t *testing.T) {
	content, err := sampleTemplate()
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(content), initialVersion) {
		t.Errorf("the sample has the default release: %s", string(content))
	}
}

// A quota on limits lets the agent's containers in, and etcd's once a person has decided
// on its limits; an API server takes no request above a limit.
func TestAgentResources(t *testing.T) {
	amount := func(cpu, memory string) *v1alpha1.ComputeResources {
		return &v1alpha1.ComputeResources{CPU: ptr.To(resource.MustParse(cpu)), Memory: ptr.To(resource.MustParse(memory))}
	}
	for _, c := range []struct {
		name  string
		given *v1alpha1.PodResources
		want  string
	}{
		{"left out", nil, "10m 32Mi to 500m 256Mi"},
		{"both", &v1alpha1.PodResources{Requests: amount("1", "1Gi"), Limits: amount("2", "2Gi")}, "1 1Gi to 2 2Gi"},
		{"more is requested than the usual limits", &v1alpha1.PodResources{Requests: amount("1", "1Gi")}, "1 1Gi to 1 1Gi"},
		{"less is allowed than is usually requested", &v1alpha1.PodResources{Limits: amount("5m", "16Mi")}, "5m 16Mi to 5m 16Mi"},
		{"memory alone", &v1alpha1.PodResources{Limits: &v1alpha1.ComputeResources{Memory: ptr.To(resource.MustParse("1Gi"))}}, "10m 32Mi to 500m 1Gi"},
	} {
		e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Pod: &v1alpha1.PodSettings{AgentResources: c.given}}}
		spec := templateOf(t, e)
		for _, container := range spec.InitContainers {
			r := container.Resources
			got := strings.Join([]string{r.Requests.Cpu().String(), r.Requests.Memory().String(), "to", r.Limits.Cpu().String(), r.Limits.Memory().String()}, " ")
			if got != c.want {
				t.Errorf("%s: %s has %s, want %s", c.name, container.Name, got, c.want)
			}
		}
		if etcd := spec.Containers[0].Resources; len(etcd.Limits) > 0 {
			t.Errorf("%s: etcd has the limits %v that nobody asked for", c.name, etcd.Limits)
		}
	}
}

// Zones are a wish: a node without one still takes a member.
func TestZonesKeepNobodyPending(t *testing.T) {
	e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Pod: &v1alpha1.PodSettings{Spread: v1alpha1.SpreadZone}}}
	constraints := templateOf(t, e).TopologySpreadConstraints
	if len(constraints) != 1 || constraints[0].WhenUnsatisfiable != corev1.ScheduleAnyway || ptr.Deref(constraints[0].NodeTaintsPolicy, "") != corev1.NodeInclusionPolicyHonor {
		t.Errorf("%+v", constraints)
	}
}

// Without a quorum no member is ready, and an eviction takes none that runs.
func TestBudget(t *testing.T) {
	for id, want := range map[v1alpha1.HexID]policyv1.UnhealthyPodEvictionPolicyType{"": policyv1.AlwaysAllow, "c1": policyv1.IfHealthyBudget} {
		e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Replicas: ptr.To[int32](5)}, Status: v1alpha1.EtcdStatus{ClusterID: id}}
		c := (&Reconciler{}).newCycle(e)
		if spec := c.budget().Spec; spec.MinAvailable.IntValue() != 3 || *spec.UnhealthyPodEvictionPolicy != want {
			t.Errorf("with the cluster %q: %+v, want 3 available and %s", id, spec, want)
		}
	}
}

// The sample's certificates have the names that its members call each other by, and the
// longer ones that a reverse look-up gives.
func TestSampleCertificatesNameTheMembers(t *testing.T) {
	content, err := os.ReadFile("../../manifests/samples/etcd-tls.yaml")
	if err != nil {
		t.Fatal(err)
	}
	documents := bytes.Split(content, []byte("\n---\n"))
	e := &v1alpha1.Etcd{}
	if err := yaml.UnmarshalStrict(documents[0], e); err != nil {
		t.Fatal(err)
	}
	e.Namespace = "default"
	secrets := map[string][]string{}
	for _, document := range documents[1:] {
		var certificate struct {
			Spec struct {
				SecretName string   `json:"secretName"`
				DNSNames   []string `json:"dnsNames"`
			} `json:"spec"`
		}
		if err := yaml.Unmarshal(document, &certificate); err != nil {
			t.Fatal(err)
		}
		secrets[certificate.Spec.SecretName] = certificate.Spec.DNSNames
	}
	if _, there := secrets[e.Spec.Etcd.ClientTLS.ClientSecretRef.Name]; !there {
		t.Error("nothing makes the clients' Secret")
	}
	service := "." + names{e}.peerService() + "." + e.Namespace + ".svc"
	for secret, want := range map[string][]string{
		e.Spec.Etcd.PeerTLS.SecretRef.Name:         {"*" + service, "*" + service + ".cluster.local"},
		e.Spec.Etcd.ClientTLS.ServerSecretRef.Name: {"*" + service, names{e}.clientService() + "." + e.Namespace + ".svc"},
	} {
		for _, name := range want {
			if !slices.Contains(secrets[secret], name) {
				t.Errorf("Secret %s is for %v, not for %s", secret, secrets[secret], name)
			}
		}
	}
}
