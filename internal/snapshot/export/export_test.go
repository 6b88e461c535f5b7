package export

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protowire"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	cbor "k8s.io/apimachinery/pkg/runtime/serializer/cbor/direct"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/internal/base/screen"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal(t *testing.T, what string, want, got any) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// etcd is a snapshot's keys and values.
type etcd map[string][]byte

func (e etcd) read(prefix string, visit func(string, []byte)) error {
	for _, key := range slices.Sorted(maps.Keys(e)) {
		if strings.HasPrefix(key, prefix) {
			visit(key, e[key])
		}
	}
	return nil
}

// stored encodes a manifest as the API server does: a built-in kind in protobuf, and any other in JSON.
func stored(t *testing.T, manifest string, extra ...byte) []byte {
	t.Helper()
	data, err := yaml.YAMLToJSON([]byte(manifest))
	check(t, err)
	typed, kind, err := scheme.Codecs.UniversalDeserializer().Decode(data, nil, nil)
	if runtime.IsNotRegisteredError(err) {
		return data
	}
	check(t, err)
	raw, err := typed.(interface{ Marshal() ([]byte, error) }).Marshal()
	check(t, err)
	envelope := runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: kind.GroupVersion().String(), Kind: kind.Kind}, Raw: append(raw, extra...)}
	data, err = envelope.Marshal()
	check(t, err)
	return append([]byte("k8s\x00"), data...)
}

// cluster has the namespace shop, and manifests by their keys below /registry.
func cluster(t *testing.T, manifests map[string]string) etcd {
	t.Helper()
	e := etcd{"/registry/namespaces/shop": stored(t, "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}"), "compact_rev_key": []byte("7")}
	for key, manifest := range manifests {
		e["/registry/"+key] = stored(t, manifest)
	}
	return e
}

// run exports, and reads the output as kubectl does.
func run(t *testing.T, e etcd, options Options) (result *Result, objects []*unstructured.Unstructured) {
	t.Helper()
	result, err := Export(e.read, options)
	check(t, err)
	var out bytes.Buffer
	check(t, result.Print(&out))
	if !bytes.Equal(screen.JSON(out.Bytes()), out.Bytes()) {
		t.Errorf("the output has characters that a terminal obeys: %q", &out)
	}
	for decoder := utilyaml.NewYAMLOrJSONDecoder(&out, 4096); ; {
		var raw json.RawMessage
		err := decoder.Decode(&raw)
		if errors.Is(err, io.EOF) {
			return result, objects
		}
		check(t, err)
		o := &unstructured.Unstructured{}
		check(t, utiljson.Unmarshal(raw, &o.Object))
		objects = append(objects, o)
	}
}

func namesOf(objects []*unstructured.Unstructured) string {
	var names []string
	for _, o := range objects {
		names = append(names, o.GetKind()+"/"+o.GetName())
	}
	return strings.Join(names, " ")
}

const (
	crdKey = "apiextensions.k8s.io/customresourcedefinitions/mice.example.com"
	// crd is in the form in which Kubernetes stores it.
	crd = `{apiVersion: apiextensions.k8s.io/v1beta1, kind: CustomResourceDefinition, metadata: {name: mice.example.com}, status: {storedVersions: [v1]},
  spec: {group: example.com, version: v1, names: {kind: Mouse, plural: mice, shortNames: [mo]}, scope: Namespaced, preserveUnknownFields: false,
  validation: {openAPIV3Schema: {type: object}}, subresources: {status: {}}, versions: [{name: v1, served: true, storage: true}, {name: v1alpha1, served: false}]}}`
	mouse = "{apiVersion: example.com/v1, kind: Mouse, metadata: {name: web, labels: {app: web}}, status: {fed: true}}"
)

func shop(t *testing.T) etcd {
	e := cluster(t, map[string]string{
		crdKey:                      crd,
		"example.com/mice/shop/web": mouse,
		"clusterroles/admin":        "{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: admin, labels: {kubernetes.io/bootstrapping: rbac-defaults}, annotations: {rbac.authorization.kubernetes.io/autoupdate: 'true'}}}",

		"configmaps/other/web":                "{apiVersion: v1, kind: ConfigMap, metadata: {name: web}}",
		"configmaps/shop/kube-root-ca.crt":    "{apiVersion: v1, kind: ConfigMap, metadata: {name: kube-root-ca.crt}}",
		"controllers/shop/old":                "{apiVersion: v1, kind: ReplicationController, metadata: {name: old}}",
		"deployments/shop/web":                "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, labels: {app: web}}}",
		"ingress/shop/web":                    "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}}",
		"jobs/shop/migrate":                   "{apiVersion: batch/v1, kind: Job, metadata: {name: migrate}, status: {conditions: [{type: Complete, status: 'True'}]}}",
		"masterleases/192.0.2.1":              "{apiVersion: v1, kind: Endpoints}",
		"minions/n1":                          "{apiVersion: v1, kind: Node, metadata: {name: n1}}",
		"quorate.dev/etcdoperations/shop/r":   "{apiVersion: quorate.dev/v1alpha1, kind: EtcdOperation, metadata: {name: r}}",
		"replicasets/shop/web-1":              "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web-1, ownerReferences: [{name: web, controller: true}]}}",
		"resourcequotas/shop/all":             "{apiVersion: v1, kind: ResourceQuota, metadata: {name: all}}",
		"secrets/shop/password":               "{apiVersion: v1, kind: Secret, metadata: {name: password, labels: {app: web}}}",
		"secrets/shop/token":                  "{apiVersion: v1, kind: Secret, metadata: {name: token}, type: kubernetes.io/service-account-token}",
		"serviceaccounts/shop/default":        "{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}}",
		"serviceaccounts/other/default":       "{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}, imagePullSecrets: [{name: pull}]}",
		"services/endpoints/shop/external":    "{apiVersion: v1, kind: Endpoints, metadata: {name: external}}",
		"services/endpoints/shop/web":         "{apiVersion: v1, kind: Endpoints, metadata: {name: web, labels: {endpoints.kubernetes.io/managed-by: endpoint-controller}}}",
		"services/specs/shop/web":             "{apiVersion: v1, kind: Service, metadata: {name: web}}",
		"validatingwebhookconfigurations/web": "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: web}}",
	})
	e["/registry/health"] = nil
	return e
}

func TestSelectionAndOrder(t *testing.T) {
	type omitted = map[Category]map[string]int
	for _, tc := range []struct {
		name      string
		options   Options
		want      string
		omitted   omitted
		unmatched []string
	}{
		{"everything", Options{},
			"Namespace/shop CustomResourceDefinition/mice.example.com ServiceAccount/default ConfigMap/web Service/web Endpoints/external " +
				"ResourceQuota/all Deployment/web ReplicationController/old Mouse/web Ingress/web ValidatingWebhookConfiguration/web",
			omitted{
				Secrets: {"secrets": 2}, Owned: {"replicasets": 1}, Finished: {"jobs": 1, "etcdoperations.quorate.dev": 1},
				Generated: {"clusterroles": 1, "configmaps": 1, "endpoints": 1, "nodes": 1, "serviceaccounts": 1},
			}, nil},
		{"a namespace", Options{Namespaces: []string{"shop", "shpo"}, Include: map[Category]bool{Secrets: true, Owned: true}},
			"Namespace/shop Secret/password Service/web Endpoints/external ResourceQuota/all Deployment/web ReplicaSet/web-1 ReplicationController/old Mouse/web Ingress/web",
			omitted{Finished: {"jobs": 1, "etcdoperations.quorate.dev": 1}, Generated: {"configmaps": 1, "endpoints": 1, "secrets": 1, "serviceaccounts": 1}},
			[]string{`namespace "shpo"`}},
		{"kinds", Options{Kinds: []string{"Deployment.apps", "svc", "ing", "Mouse", "crd", "node", "secrets", "etcdoperations", "mouse.example.org"}},
			"CustomResourceDefinition/mice.example.com Secret/password Service/web Deployment/web Mouse/web Ingress/web Node/n1",
			omitted{Generated: {"secrets": 1}, Finished: {"etcdoperations.quorate.dev": 1}}, []string{`kind "mouse.example.org"`}},
		{"a name and a kind", Options{Names: []string{"web"}, Kinds: []string{"mo", "rc"}}, "Mouse/web", omitted{}, []string{`kind "rc"`}},
		{"a label", Options{Selector: labels.SelectorFromSet(labels.Set{"app": "web"})}, "Deployment/web Mouse/web", omitted{Secrets: {"secrets": 1}}, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			result, objects := run(t, shop(t), tc.options)
			equal(t, "objects", tc.want, namesOf(objects))
			equal(t, "omitted", tc.omitted, result.Omitted)
			equal(t, "unmatched", tc.unmatched, result.Unmatched)
			equal(t, "failures", map[string][]string{}, result.Failures)
		})
	}
}

// The Jobs of a CronJob are both owned and finished.
func TestEachCategoryNeedsItsFlag(t *testing.T) {
	const owned = "metadata: {name: x, ownerReferences: [{name: o, controller: true}]}"
	e := cluster(t, map[string]string{
		"jobs/shop/x":    "{apiVersion: batch/v1, kind: Job, " + owned + ", status: {conditions: [{type: Complete, status: 'True'}]}}",
		"pods/shop/x":    "{apiVersion: v1, kind: Pod, " + owned + ", status: {phase: Failed}}",
		"secrets/shop/x": "{apiVersion: v1, kind: Secret, " + owned + ", type: kubernetes.io/service-account-token}",
	})
	options := Options{Names: []string{"x"}, Include: map[Category]bool{Secrets: true, Owned: true}}
	result, _ := run(t, e, options)
	equal(t, "omitted", map[Category]map[string]int{Finished: {"jobs": 1, "pods": 1}, Generated: {"secrets": 1}}, result.Omitted)
	options.Include[Finished] = true
	_, objects := run(t, e, options)
	equal(t, "objects", "Job/x Pod/x", namesOf(objects))
}

func TestOwnedSecretsAndClaimsAreExported(t *testing.T) {
	const ofDatabase = "ownerReferences: [{apiVersion: example.com/v1, kind: Database, name: db, controller: true}]"
	const ofPod = "ownerReferences: [{apiVersion: v1, kind: Pod, name: db-0, controller: true}]"
	e := cluster(t, map[string]string{
		"secrets/shop/db":                     "{apiVersion: v1, kind: Secret, metadata: {name: db, " + ofDatabase + "}, data: {password: c2VjcmV0}}",
		"persistentvolumeclaims/shop/db":      "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: db, " + ofDatabase + "}}",
		"persistentvolumeclaims/shop/scratch": "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: scratch, " + ofPod + "}}",
		"configmaps/shop/db":                  "{apiVersion: v1, kind: ConfigMap, metadata: {name: db, " + ofDatabase + "}}",
	})
	_, objects := run(t, e, Options{})
	equal(t, "objects without Secrets", "Namespace/shop PersistentVolumeClaim/db", namesOf(objects))

	result, objects := run(t, e, Options{Include: map[Category]bool{Secrets: true}})
	if got := namesOf(objects); got != "Namespace/shop Secret/db PersistentVolumeClaim/db" {
		t.Fatalf("got %s, want the database's Secret and PVC", got)
	}
	equal(t, "password", "c2VjcmV0", text(objects[1], "data", "password"))
	equal(t, "omitted", map[Category]map[string]int{Owned: {"configmaps": 1, "persistentvolumeclaims": 1}}, result.Omitted)
}

// A Service's address must be in a ServiceCIDR that exists.
func TestAddressRangesPrecedeServices(t *testing.T) {
	_, objects := run(t, cluster(t, map[string]string{
		"servicecidrs/x":        "{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: x}}",
		"services/specs/shop/x": "{apiVersion: v1, kind: Service, metadata: {name: x}}",
	}), Options{Names: []string{"x"}})
	equal(t, "objects", "ServiceCIDR/x Service/x", namesOf(objects))
}

func TestManifests(t *testing.T) {
	const pod = "{spec: {containers: [{name: c, resources: {}}]}, metadata: {labels: {job-name: x"
	const managed = "managedFields: [{manager: kubectl, operation: Update, fieldsType: FieldsV1, fieldsV1: {'f:spec': {'f:clusterIP': {}, 'f:nodeName': {}}}}]"
	for _, tc := range []struct{ name, key, stored, want, warning string }{
		{"metadata", "configmaps/shop/x",
			`{apiVersion: v1, kind: ConfigMap, metadata: {name: x, namespace: shop, uid: u, generation: 2, creationTimestamp: "2030-01-02T15:04:05Z", finalizers: [example.com/f],
  annotations: {kubectl.kubernetes.io/last-applied-configuration: old}, ownerReferences: [{name: o}], ` + managed + `}}`,
			"{apiVersion: v1, kind: ConfigMap, metadata: {name: x, namespace: shop, finalizers: [example.com/f]}}", "owner references were removed"},
		{"a terminating namespace", "namespaces/x",
			`{apiVersion: v1, kind: Namespace, metadata: {name: x, deletionTimestamp: "2030-01-02T15:04:05Z", deletionGracePeriodSeconds: 0, finalizers: [foregroundDeletion]}, status: {phase: Terminating}}`,
			"{apiVersion: v1, kind: Namespace, metadata: {name: x}, spec: {}}", "deletion had begun"},
		{"an assigned address", "services/specs/shop/x",
			"{apiVersion: v1, kind: Service, metadata: {name: x}, spec: {type: ClusterIP, clusterIP: 192.0.2.1, clusterIPs: [192.0.2.1]}}",
			"{apiVersion: v1, kind: Service, metadata: {name: x}, spec: {type: ClusterIP}}", "gets a new cluster IP"},
		{"a chosen address", "services/specs/shop/x",
			"{apiVersion: v1, kind: Service, metadata: {name: x, " + managed + "}, spec: {clusterIP: 192.0.2.1}}",
			"{apiVersion: v1, kind: Service, metadata: {name: x}, spec: {clusterIP: 192.0.2.1}}", "keeps the cluster IP"},
		{"a headless Service", "services/specs/shop/x", "{apiVersion: v1, kind: Service, metadata: {name: x}, spec: {clusterIP: None, clusterIPs: [None]}}", "", ""},
		{"node ports", "services/specs/shop/x", "{apiVersion: v1, kind: Service, metadata: {name: x}, spec: {ports: [{port: 80, targetPort: web, nodePort: 30080}]}}", "", "keeps its node ports"},
		{"a bound claim", "persistentvolumeclaims/shop/x",
			"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: x, annotations: {pv.kubernetes.io/bind-completed: 'yes'}}, spec: {volumeName: v}}",
			"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: x}, spec: {volumeName: v, resources: {}}}", "stays Pending"},
		{"a bound volume", "persistentvolumes/x",
			"{apiVersion: v1, kind: PersistentVolume, metadata: {name: x}, spec: {claimRef: {namespace: shop, name: c, uid: u, resourceVersion: '5'}}}",
			"{apiVersion: v1, kind: PersistentVolume, metadata: {name: x}, spec: {claimRef: {namespace: shop, name: c}}}", "check that its storage still exists"},
		{"a Job", "jobs/shop/x",
			"{apiVersion: batch/v1, kind: Job, metadata: {name: x, labels: {controller-uid: u}}, spec: {selector: {matchLabels: {controller-uid: u}}, template: " + pod + ", controller-uid: u, batch.kubernetes.io/controller-uid: u}}}}}",
			"{apiVersion: batch/v1, kind: Job, metadata: {name: x}, spec: {template: " + pod + "}}}}}", "runs from the start"},
		{"a manual selector", "jobs/shop/x",
			"{apiVersion: batch/v1, kind: Job, metadata: {name: x}, spec: {manualSelector: true, selector: {matchLabels: {job-name: x}}, template: " + pod + "}}}}}", "", "runs from the start"},
		{"a scheduled pod", "pods/shop/x",
			"{apiVersion: v1, kind: Pod, metadata: {name: x}, spec: {nodeName: n1, priority: 0, ephemeralContainers: [{name: debug}], containers: [{name: c}]}}",
			"{apiVersion: v1, kind: Pod, metadata: {name: x}, spec: {containers: [{name: c, resources: {}}]}}", ""},
		{"a pinned pod", "pods/shop/x",
			"{apiVersion: v1, kind: Pod, metadata: {name: x, " + managed + "}, spec: {nodeName: n1, containers: [{name: c}]}}",
			"{apiVersion: v1, kind: Pod, metadata: {name: x}, spec: {nodeName: n1, containers: [{name: c, resources: {}}]}}", ""},
		{"a CRD", "apiextensions.k8s.io/customresourcedefinitions/x",
			`{apiVersion: apiextensions.k8s.io/v1beta1, kind: CustomResourceDefinition, metadata: {name: x}, spec: {group: example.com, version: v1, future: 1,
  names: {kind: Cat, plural: cats}, preserveUnknownFields: false, validation: {openAPIV3Schema: {type: object, default: {a: 1}}}, additionalPrinterColumns: [{name: A, type: string, JSONPath: .a}]}}`,
			`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: x}, spec: {group: example.com, scope: Namespaced, conversion: {strategy: None},
  names: {kind: Cat, listKind: CatList, plural: cats, singular: cat}, versions: [{name: v1, served: true, storage: true,
  schema: {openAPIV3Schema: {type: object, default: {a: 1}}}, additionalPrinterColumns: [{name: A, type: string, jsonPath: .a}]}]}}`, `"spec.future"`},
		{"an APIService", "apiregistration.k8s.io/apiservices/x",
			"{apiVersion: apiregistration.k8s.io/v1beta1, kind: APIService, metadata: {name: x}}", "{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: x}}", ""},
		{"a status subresource", "example.com/mice/shop/x",
			"{apiVersion: example.com/v1, kind: Mouse, metadata: {name: x}, status: {a: 1}}", "{apiVersion: example.com/v1, kind: Mouse, metadata: {name: x}}", ""},
		{"a plain status", "example.com/rats/shop/x", "{apiVersion: example.com/v1, kind: Rat, metadata: {name: x}, status: {a: 9007199254740993}}", "", ""},
		{"an unserved version", "example.com/mice/shop/x",
			"{apiVersion: example.com/v1alpha1, kind: Mouse, metadata: {name: x}}", "{apiVersion: example.com/v1, kind: Mouse, metadata: {name: x}}", ""},
		{"an unserved version with a webhook", "example.com/rats/shop/x", "{apiVersion: example.com/v1alpha1, kind: Rat, metadata: {name: x}}", "", "convert the object"},
		{"no CRD", "example.com/dogs/shop/x", "{apiVersion: example.com/v1, kind: Dog, metadata: {name: x}}", "", "no readable CRD"},
		{"a removed version", "poddisruptionbudgets/shop/x",
			"{apiVersion: policy/v1beta1, kind: PodDisruptionBudget, metadata: {name: x}, spec: {minAvailable: 1}}",
			"{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: x}, spec: {minAvailable: 1}}", "exported as policy/v1"},
		{"a removed version with other fields", "ingress/shop/x",
			"{apiVersion: networking.k8s.io/v1beta1, kind: Ingress, metadata: {name: x}, spec: {backend: {serviceName: web, servicePort: 80}}}", "", "convert the object"},
		{"a served beta version", "volumeattributesclasses/x", "{apiVersion: storage.k8s.io/v1beta1, kind: VolumeAttributesClass, metadata: {name: x}, driverName: d}", "", ""},
		{"a large object", "configmaps/shop/x", "{apiVersion: v1, kind: ConfigMap, metadata: {name: x}, data: {a: " + strings.Repeat("a", 256<<10) + "}}", "", "--server-side"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			result, objects := run(t, cluster(t, map[string]string{
				tc.key: tc.stored, crdKey: crd,
				"apiregistration.k8s.io/apiservices/v1beta1.storage.k8s.io":       "{apiVersion: apiregistration.k8s.io/v1, kind: APIService}",
				"apiextensions.k8s.io/customresourcedefinitions/rats.example.com": strings.NewReplacer("mice", "rats", "subresources: {status: {}}", "conversion: {strategy: Webhook}").Replace(crd),
			}), Options{Names: []string{"x"}})
			if len(objects) != 1 {
				t.Fatalf("got %+v", result)
			}
			if tc.want == "" {
				tc.want = tc.stored
			}
			var want map[string]any
			check(t, utilyaml.Unmarshal([]byte(tc.want), &want))
			equal(t, "manifest", want, objects[0].Object)
			if got := strings.Join(slices.Collect(maps.Keys(result.Warnings)), "\n"); len(result.Warnings) > 1 || (got == "") != (tc.warning == "") || !strings.Contains(got, tc.warning) {
				t.Errorf("got the warnings %q, want %q", got, tc.warning)
			}
		})
	}
}

func TestTextStaysText(t *testing.T) {
	for _, text := range []string{
		"yes", "n", "On", "0123", "0o17", "1_000", "1e3", "0x1F", "12:30", "2030-01-02", "null", "~", "", " ", "<<", "=", "- a", "a: b", "#", "*a", "!!str", ".inf",
		"a\n---\nb\n", " a\nb", "\ta\nb", "\n\n", "a\r\nb\r\n", "a \n", "\x00\x1b[2J\x7f", "\u0085\u009b", "a\u202eb", "a\u2028b\nc", "\ufeff\ufffe\uffff", "\ufffd", `\ufffd`, "😀",
		strings.Repeat("two  spaces ", 20),
	} {
		e := cluster(t, map[string]string{crdKey: crd})
		want := map[string]any{"apiVersion": "example.com/v1", "kind": "Mouse", "metadata": map[string]any{"name": "x"}, "spec": map[string]any{text: []any{text, 1.5, int64(1) << 62, nil}}}
		data, err := json.Marshal(want)
		check(t, err)
		e["/registry/example.com/mice/shop/x"] = data
		e["/registry/example.com/mice/shop/y"], err = cbor.Marshal(want)
		check(t, err)
		e["/registry/example.com/mice/shop/y"] = append([]byte("\xd9\xd9\xf7"), e["/registry/example.com/mice/shop/y"]...)
		result, objects := run(t, e, Options{Kinds: []string{"mice"}})
		if len(objects) != 2 || len(result.Warnings) > 0 {
			t.Errorf("%q: got %v, %v", text, result.Failures, result.Warnings)
		}
		for _, o := range objects {
			equal(t, "object", want, o.Object)
		}
	}
}

func TestNothingIsDroppedSilently(t *testing.T) {
	e := cluster(t, map[string]string{crdKey: crd, "example.com/mice/shop/web": mouse})
	configMap := "{apiVersion: v1, kind: ConfigMap, metadata: {name: x}, data: {a: bbbb}}"
	field := func(number protowire.Number, content []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
	}
	e["/registry/configmaps/shop/old"] = stored(t, configMap, field(1, field(15, nil))...)
	e["/registry/configmaps/shop/latin1"] = bytes.Replace(stored(t, configMap), []byte("bbbb"), []byte("caf\xe9"), 1)
	e["/registry/pods/shop/newer"] = stored(t, "{apiVersion: v1, kind: Pod, metadata: {name: x}}", slices.Concat(field(2, field(2, field(99, nil))), field(3, field(99, nil)))...)
	e["/registry/configmaps/shop/cut"] = stored(t, configMap)[:30]
	e["/registry/configmaps/shop/text"] = []byte("password")
	e["/registry/configmaps/shop/unknown"] = bytes.Replace(stored(t, configMap), []byte("ConfigMap"), []byte("ConfigMop"), 1)
	e["/registry/secrets/shop/locked"] = []byte("k8s:enc:kms:v2:vault:data")
	result, _ := run(t, e, Options{})
	equal(t, "warnings", map[string][]string{
		"bytes that are not UTF-8 were replaced with U+FFFD":                                                                              {"configmaps shop/latin1"},
		"fields that this version of Quorate does not know were dropped; use a version for the cluster's Kubernetes: spec.containers.#99": {"pods shop/newer"},
		"the output has both a CRD and its custom resources; if the cluster lacks the CRD, run kubectl apply twice":                       {definitions + " mice.example.com"},
	}, result.Warnings)
	equal(t, "failures", map[string][]string{
		errNoObject.Error(): {"configmaps shop/cut", "configmaps shop/text"},
		"this version of Quorate does not know the kind ConfigMop of v1": {"configmaps shop/unknown"},
	}, result.Failures)

	// Objects outside the selection need not be readable, and a Secret with unknown labels counts.
	result, _ = run(t, e, Options{Names: []string{"web", "locked"}, Selector: labels.SelectorFromSet(labels.Set{"app": "web"})})
	equal(t, "failures", map[string][]string{}, result.Failures)
	equal(t, "omitted", map[Category]map[string]int{Secrets: {"secrets": 1}}, result.Omitted)
}

// fill gives every pointer, list and map an element, so that each field is encoded. Some types are recursive.
func fill(v reflect.Value, outer ...reflect.Type) {
	if slices.Contains(outer, v.Type()) {
		return
	}
	outer = append(outer, v.Type())
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), outer...)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), outer...)
	case reflect.Map:
		element := reflect.New(v.Type().Elem()).Elem()
		fill(element, outer...)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), element)
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				fill(value, outer...)
			}
		}
	default:
	}
}

// The search for unknown fields trusts the struct tags, which the generated encoders do not read.
func TestKnownFieldsGetNoWarning(t *testing.T) {
	checked := 0
	for kind, goType := range scheme.Scheme.AllKnownTypes() {
		v := reflect.New(goType)
		message, ok := v.Interface().(interface{ Marshal() ([]byte, error) })
		if _, isObject := goType.FieldByName("ObjectMeta"); !ok || !isObject {
			continue
		}
		fill(v.Elem())
		data, err := message.Marshal()
		check(t, err)
		if unknown := unknownFields(data, v.Type(), ""); len(unknown) > 0 {
			t.Errorf("%s: %q", kind, unknown)
		}
		checked++
	}
	if checked < 100 {
		t.Errorf("checked only %d kinds", checked)
	}
}

func TestAnotherPrefix(t *testing.T) {
	e := etcd{"/tenants/a/namespaces/kube-system": stored(t, "{apiVersion: v1, kind: Namespace, metadata: {name: kube-system}}")}
	_, err := Export(e.read, Options{})
	equal(t, "error", `the snapshot has no Kubernetes namespaces under /registry/; use --etcd-prefix "/tenants/a"`, err.Error())
	_, objects := run(t, e, Options{Prefix: "tenants/a/"})
	equal(t, "objects", "Namespace/kube-system", namesOf(objects))
	_, err = Export(etcd{"/orders/1": nil}.read, Options{})
	equal(t, "error", "the snapshot has no Kubernetes namespaces under /registry/; it is not the etcd of a Kubernetes cluster", err.Error())
}
