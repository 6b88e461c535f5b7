package render

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/member/seed"
)

func templateOf(e *v1alpha1.Etcd) corev1.PodSpec {
	return podTemplate(Params{Names: Names{e}, AgentImage: "quorate:latest", EtcdImage: "etcd:3.6.16"}).Spec
}

// An image that was loaded onto the nodes is used, though its tag is latest.
func TestLoadedImagesAreUsed(t *testing.T) {
	spec := templateOf(&v1alpha1.Etcd{})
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
	spec := templateOf(&v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Etcd: &v1alpha1.EtcdConfig{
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
	want := map[string]string{"prepare": "server client peer", "guard": "server client peer", "etcd": "server peer"}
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

// A quota on limits lets the agent's containers in, and etcd's once a person has decided
// on its limits; an API server takes no request above a limit.
func TestAgentResources(t *testing.T) {
	amount := func(cpu, memory string) *v1alpha1.ComputeResources {
		return &v1alpha1.ComputeResources{CPU: new(resource.MustParse(cpu)), Memory: new(resource.MustParse(memory))}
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
		{"memory alone", &v1alpha1.PodResources{Limits: &v1alpha1.ComputeResources{Memory: new(resource.MustParse("1Gi"))}}, "10m 32Mi to 500m 1Gi"},
	} {
		e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Pod: &v1alpha1.PodSettings{AgentResources: c.given}}}
		spec := templateOf(e)
		for _, container := range slices.Concat(spec.InitContainers, spec.Containers[1:]) {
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
	constraints := templateOf(e).TopologySpreadConstraints
	if len(constraints) != 1 || constraints[0].WhenUnsatisfiable != corev1.ScheduleAnyway || ptr.Deref(constraints[0].NodeTaintsPolicy, "") != corev1.NodeInclusionPolicyHonor {
		t.Errorf("%+v", constraints)
	}
}

// The sample's certificates have the names that its members call each other by, and the
// longer ones that a reverse look-up gives.
func TestSampleCertificatesNameTheMembers(t *testing.T) {
	content, err := os.ReadFile("../../../../manifests/samples/etcd-tls.yaml")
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
				SecretName string         `json:"secretName"`
				DNSNames   []string       `json:"dnsNames"`
				IsCA       bool           `json:"isCA"`
				PrivateKey map[string]any `json:"privateKey"`
			} `json:"spec"`
		}
		if err := yaml.Unmarshal(document, &certificate); err != nil {
			t.Fatal(err)
		}
		if certificate.Spec.IsCA && certificate.Spec.PrivateKey["rotationPolicy"] != "Never" {
			t.Error("cert-manager would renew the CA with a new key, which the earlier certificates do not trust")
		}
		secrets[certificate.Spec.SecretName] = certificate.Spec.DNSNames
	}
	if _, there := secrets[e.Spec.Etcd.ClientTLS.ClientSecretRef.Name]; !there {
		t.Error("nothing makes the clients' Secret")
	}
	service := "." + Names{e}.PeerService() + "." + e.Namespace + ".svc"
	for secret, want := range map[string][]string{
		e.Spec.Etcd.PeerTLS.SecretRef.Name:         {"*" + service, "*" + service + ".cluster.local"},
		e.Spec.Etcd.ClientTLS.ServerSecretRef.Name: {"*" + service, Names{e}.ClientService() + "." + e.Namespace + ".svc"},
	} {
		for _, name := range want {
			if !slices.Contains(secrets[secret], name) {
				t.Errorf("Secret %s is for %v, not for %s", secret, secrets[secret], name)
			}
		}
	}
}

// 52 characters are the most that an Etcd's name can have, and it begins with a letter: its
// Services and the labels of its pods are made from it. The rule etcd-name says so.
func TestTheLongestName(t *testing.T) {
	// What the StatefulSet's controller puts behind the name in controller-revision-hash.
	const hash = "-6b8f5c9d7f"
	valid := func(name string) bool {
		n := Names{&v1alpha1.Etcd{}}
		n.Etcd.Name = name
		problems := validation.IsValidLabelValue(n.StatefulSet() + hash)
		for _, service := range []string{n.PeerService(), n.ClientService()} {
			problems = append(problems, validation.IsDNS1035Label(service)...)
		}
		return len(append(problems, validation.IsDNS1123Label(n.Pod(MaxOrdinals-1))...)) == 0
	}
	for name, want := range map[string]bool{strings.Repeat("a", 52): true, strings.Repeat("a", 53): false, "2a": false, "a.b": false, "a2": true} {
		if valid(name) != want {
			t.Errorf("%s makes valid objects: %t, want %t", name, !want, want)
		}
	}
}

func TestPodAnnotations(t *testing.T) {
	e := &v1alpha1.Etcd{}
	e.Spec.Pod = &v1alpha1.PodSettings{Annotations: map[string]v1alpha1.AnnotationValue{
		v1alpha1.AnnotationSkipProtection: "true", evictableVolumesAnnotation: "mesh", "example.com/team": "shop",
	}}
	template := StatefulSet(Params{Names: Names{Etcd: e}}, 1).Spec.Template
	if got := template.Annotations; got[v1alpha1.AnnotationSkipProtection] != "" || got["example.com/team"] != "shop" {
		t.Errorf("got %v, want the user's own annotation and none that turns off the protection", got)
	}
	// The cluster autoscaler keeps a node if one of its pods has an emptyDir that is not listed.
	var want []string
	for _, v := range template.Spec.Volumes {
		if v.EmptyDir != nil {
			want = append(want, v.Name)
		}
	}
	if got := strings.Split(template.Annotations[evictableVolumesAnnotation], ","); !slices.Equal(got, append(want, "mesh")) {
		t.Errorf("the evictable volumes are %q, want %q and the user's", got, want)
	}
}

func TestSeedPodKeepsNoMemberOffItsNode(t *testing.T) {
	pod := SeedPod(Params{Names: Names{&v1alpha1.Etcd{}}}, seed.Job{}, "data-orders-0", "")
	if got := pod.Spec.Affinity.PodAntiAffinity; got != nil {
		t.Errorf("got the anti-affinity %v, want none", got)
	}
}

func TestStagingPodIsNeverCritical(t *testing.T) {
	for class, want := range map[string]string{"system-cluster-critical": "", "system-node-critical": "", "databases": "databases"} {
		e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Pod: &v1alpha1.PodSettings{PriorityClassName: class}}}
		if got := StagingPod(Params{Names: Names{e}}, seed.Job{}, 0, "node", "", "").Spec.PriorityClassName; got != want {
			t.Errorf("beside members of class %s, the pod has class %q, want %q", class, got, want)
		}
	}
}
