// Package export turns what a Kubernetes API server stored in etcd into manifests that kubectl apply
// accepts. It opens no file and no connection.
package export

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/quorate/quorate/internal/snapshot/diff"
)

// DefaultPrefix is the default of the API server's --etcd-prefix.
const DefaultPrefix = "/registry"

// compactionKey is where every API server notes its compactions, whatever its prefix.
const compactionKey = "compact_rev_key"

// Snapshot calls visit for each key that begins with prefix.
type Snapshot func(prefix string, visit func(key string, value []byte)) error

// Options say what to export. The zero value selects all objects, and decrypts nothing.
type Options struct {
	// Prefix is the API server's --etcd-prefix. Empty means DefaultPrefix, or else OpenShift's prefixes.
	// One of those selects both.
	Prefix string
	Keys   Keyring
	// An object is selected if it matches the Selector, and one value of each list that is not empty.
	Namespaces, Kinds, Names []string
	Selector                 labels.Selector
	// Include has the categories that are exported although they are left out by default.
	Include map[Category]bool
}

// Result is an export. Each selected object is among the manifests, the omitted or the failed objects.
type Result struct {
	manifests []manifest
	// Omitted counts the objects that were left out, by category and resource.
	Omitted map[Category]map[string]int
	// Warnings and Failures list the objects that each message applies to.
	Warnings, Failures map[string][]string
	// Unmatched has the namespaces, kinds and names of the Options that selected nothing.
	Unmatched []string
	// Prefixes are those that were read, and Outside counts the keys under none of them.
	Prefixes []string
	Outside  int
}

type manifest struct {
	location
	yaml []byte
}

// Len returns the number of exported objects.
func (r *Result) Len() int { return len(r.manifests) }

// Print writes the objects as YAML documents, in the order in which to apply them. The text has no
// character that a terminal would obey.
func (r *Result) Print(w io.Writer) error {
	for _, m := range r.manifests {
		if _, err := fmt.Fprintf(w, "---\n%s", m.yaml); err != nil {
			return fmt.Errorf("write %s: %w", m.location, err)
		}
	}
	return nil
}

type exporter struct {
	Options
	*Result
	api       api
	selection selection
}

// Export reads the snapshot twice: first the APIs that the cluster served, then the objects. It keeps
// only the selected objects in memory.
func Export(read Snapshot, options Options) (*Result, error) {
	prefix := strings.TrimSuffix(path.Join("/", cmp.Or(options.Prefix, DefaultPrefix)), "/") + "/"
	prefixes := []string{prefix}
	if slices.Contains(diff.OpenShiftPrefixes, prefix) {
		prefixes = diff.OpenShiftPrefixes
	}
	result, err := exportFrom(read, options, prefixes)
	if wrong, is := errors.AsType[*prefixError](err); is && prefix == DefaultPrefix+"/" && wrong.better+"/" == diff.OpenShiftPrefixes[0] {
		return exportFrom(read, options, diff.OpenShiftPrefixes)
	}
	return result, err
}

// exportFrom expects Kubernetes' own objects under the first prefix.
func exportFrom(read Snapshot, options Options, prefixes []string) (*Result, error) {
	prefix := prefixes[0]
	e := &exporter{Options: options, api: newAPI(), selection: newSelection(options), Result: &Result{
		Prefixes: prefixes,
		Omitted:  map[Category]map[string]int{}, Warnings: map[string][]string{}, Failures: map[string][]string{},
	}}
	// This prefix covers apiextensions.k8s.io and apiregistration.k8s.io.
	err := read(prefix+"api", func(key string, value []byte) {
		if l, ok := locate(prefix, key); ok {
			e.learn(l, value)
		}
	})
	if err != nil {
		return nil, err
	}
	// Every cluster has namespaces, so a prefix without them is the wrong one.
	found, wrong := false, &prefixError{read: prefix}
	err = read("", func(key string, value []byte) {
		if other, ok := strings.CutSuffix(key, "/namespaces/kube-system"); ok && strings.HasPrefix(key, "/") {
			wrong.better = cmp.Or(other, "/")
		}
		i := slices.IndexFunc(prefixes, func(p string) bool { return strings.HasPrefix(key, p) })
		if i < 0 {
			if key != compactionKey {
				e.Outside++
			}
			return
		}
		l, ok := locate(prefixes[i], key)
		found = found || ok && l.qualified() == namespaces
		if ok && e.selection.matches(l, e.api.namesOf(l)) {
			if err := e.add(l, value); err != nil {
				e.Failures[err.Error()] = append(e.Failures[err.Error()], l.String())
			}
		}
	})
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, wrong
	}
	e.Unmatched = e.selection.unmatched()
	e.warnOfNewDefinitions()
	slices.SortStableFunc(e.manifests, func(a, b manifest) int { return cmp.Compare(rank(a.location), rank(b.location)) })
	return e.Result, nil
}

// prefixError means that the prefix which was read has no namespaces. better is one that has, if any.
type prefixError struct{ read, better string }

func (e *prefixError) Error() string {
	hint := "it is not the etcd of a Kubernetes cluster"
	if e.better != "" {
		hint = fmt.Sprintf("use --etcd-prefix %q", e.better)
	}
	return fmt.Sprintf("the snapshot has no Kubernetes namespaces under %s; %s", e.read, hint)
}

// add exports an object whose key is selected, or counts it as left out.
func (e *exporter) add(l location, value []byte) error {
	category := categoryOfResource(l)
	// Naming a kind asks for its objects, but is no consent to run an operation again.
	omitted := category != "" && !e.Include[category] && (len(e.Kinds) == 0 || category == Finished)
	hasSelector := e.Selector != nil && !e.Selector.Empty()
	if omitted && !hasSelector {
		e.omit(category, l)
		return nil
	}
	object, warnings, err := e.open(l, value, !e.Include[Owned])
	switch {
	case err == nil && hasSelector && !e.Selector.Matches(labels.Set(object.GetLabels())):
		return nil
	case omitted:
		// An object that cannot be read may have the labels, so it counts too.
		e.omit(category, l)
		return nil
	case err != nil:
		return err
	}
	if category := reasonToOmit(l, object, e.Include); category != "" {
		e.omit(category, l)
		return nil
	}
	warnings = append(warnings, e.api.useServedVersion(l, object)...)
	warnings = append(warnings, clean(l, object, e.api.hasPlainStatus(l, object))...)
	text, more, err := encode(object)
	if err != nil {
		return err
	}
	for _, message := range append(warnings, more...) {
		e.warn(message, l)
	}
	e.manifests = append(e.manifests, manifest{l, text})
	return nil
}

func (e *exporter) open(l location, value []byte, omitsOwned bool) (*unstructured.Unstructured, []string, error) {
	plain, err := e.Keys.decrypt(l.key, value)
	if err != nil {
		return nil, nil, err
	}
	return decode(l, plain, omitsOwned)
}

func (e *exporter) omit(c Category, l location) {
	if e.Omitted[c] == nil {
		e.Omitted[c] = map[string]int{}
	}
	e.Omitted[c][l.qualified()]++
}

func (e *exporter) warn(message string, l location) {
	e.Warnings[message] = append(e.Warnings[message], l.String())
}

// warnOfNewDefinitions covers what no order can solve: kubectl resolves all kinds before it applies anything.
func (e *exporter) warnOfNewDefinitions() {
	used := map[string]bool{}
	for _, m := range e.manifests {
		used[m.qualified()] = true
	}
	for _, m := range e.manifests {
		if m.qualified() == definitions && used[m.name] {
			e.warn("the output has both a CRD and its custom resources; if the cluster lacks the CRD, run kubectl apply twice", m.location)
		}
	}
}

// first and last give the order of resources. Custom resources and all other resources come between them.
var (
	first = []string{
		namespaces, definitions, "priorityclasses", "runtimeclasses", "storageclasses", "volumeattributesclasses", "csidrivers",
		"ingressclasses", "deviceclasses", "servicecidrs", "limitranges", "networkpolicies", "serviceaccounts",
		"clusterroles", "roles", "clusterrolebindings", "rolebindings", "secrets", "configmaps",
		"persistentvolumes", "persistentvolumeclaims", "resourceclaimtemplates", "resourceclaims", "services", "endpoints", "endpointslices",
		// A quota should limit the workloads' pods, but not refuse the data above, which may be older than it.
		"resourcequotas",
		"poddisruptionbudgets", "daemonsets", "statefulsets", "deployments", "replicasets", "replicationcontrollers", "cronjobs", "jobs", "pods",
	}
	// These could refuse other objects while their servers are not yet running.
	last = []string{
		apiServices, "mutatingadmissionpolicies", "mutatingadmissionpolicybindings", "validatingadmissionpolicies",
		"validatingadmissionpolicybindings", "mutatingwebhookconfigurations", "validatingwebhookconfigurations",
	}
)

func rank(l location) int {
	resource := l.qualified()
	if i := slices.Index(first, resource); i >= 0 {
		return i
	}
	return len(first) + 1 + slices.Index(last, resource)
}
