// Package manifests embeds what is installed into a cluster and is also read by
// the programs themselves, so that both are of one version.
package manifests

import (
	"bytes"
	"embed"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"
)

// CRDs holds the generated CustomResourceDefinitions, rules included, as
// crd/quorate.dev_<plural>.yaml.
//
//go:embed crd/quorate.dev_*.yaml
var CRDs embed.FS

// LoadCRDs decodes the embedded CRDs, sorted by file name. Each call returns
// new objects. An unknown field in a file is an error.
func LoadCRDs() ([]*apiextensionsv1.CustomResourceDefinition, error) {
	return loadCRDs(CRDs, "crd")
}

func loadCRDs(fsys fs.FS, dir string) ([]*apiextensionsv1.CustomResourceDefinition, error) {
	files, err := fs.Glob(fsys, dir+"/*.yaml")
	if err != nil {
		return nil, fmt.Errorf("list CRD files in %s: %w", dir, err)
	}
	crds := make([]*apiextensionsv1.CustomResourceDefinition, 0, len(files))
	for _, file := range files {
		data, err := fs.ReadFile(fsys, file)
		if err != nil {
			return nil, fmt.Errorf("read CRD file %s: %w", file, err)
		}
		crd := &apiextensionsv1.CustomResourceDefinition{}
		if err := yaml.UnmarshalStrict(data, crd); err != nil {
			return nil, fmt.Errorf("decode CRD file %s: %w", file, err)
		}
		crds = append(crds, crd)
	}
	return crds, nil
}

var (
	//go:embed protection/policy.yaml
	protection []byte
	//go:embed protection/namespaces.yaml
	namespaceProtection []byte
	//go:embed webhook/external.yaml
	externalProtection []byte
	//go:embed webhook/keys.yaml
	keyProtection []byte
)

// LoadProtection decodes the policy that refuses to delete the CRDs and the manager's namespace, and its binding, as the chart
// installs them in that namespace. Each call returns new objects.
func LoadProtection(namespace string) (
	*admissionregistrationv1.ValidatingAdmissionPolicy, *admissionregistrationv1.ValidatingAdmissionPolicyBinding, error,
) {
	return loadPolicy(bytes.ReplaceAll(protection, []byte("'quorate-system'"), []byte("'"+namespace+"'")), "the CRDs")
}

// LoadNamespaceProtection decodes the policy that refuses to delete the namespace of a protected
// Etcd, and its binding. Each call returns new objects.
func LoadNamespaceProtection() (
	*admissionregistrationv1.ValidatingAdmissionPolicy, *admissionregistrationv1.ValidatingAdmissionPolicyBinding, error,
) {
	return loadPolicy(namespaceProtection, "the namespaces")
}

// LoadExternalProtection decodes the policy for the namespaces and the dependencies of the ExternalEtcds with an action, Deny or
// Warn, and its binding. Each call returns new objects.
func LoadExternalProtection(action string) (
	*admissionregistrationv1.ValidatingAdmissionPolicy, *admissionregistrationv1.ValidatingAdmissionPolicyBinding, error,
) {
	return loadPolicy(documentsNamed(externalProtection, "quorate-external-"+strings.ToLower(action)), "the objects of ExternalEtcds")
}

// LoadKeyProtection decodes the policy for the Secrets with backup keys that one kind names, and its binding. The kinds are
// EtcdBackup, ExternalEtcdBackup and TalosCluster. Each call returns new objects.
func LoadKeyProtection(kind string) (
	*admissionregistrationv1.ValidatingAdmissionPolicy, *admissionregistrationv1.ValidatingAdmissionPolicyBinding, error,
) {
	return loadPolicy(documentsNamed(keyProtection, "quorate-"+strings.ToLower(kind)+"-keys"), "the keys of backups")
}

func documentsNamed(file []byte, name string) []byte {
	separator, line := []byte("\n---\n"), []byte("name: "+name+"\n")
	return bytes.Join(slices.DeleteFunc(bytes.Split(file, separator), func(d []byte) bool { return !bytes.Contains(d, line) }), separator)
}

func loadPolicy(file []byte, protected string) (
	*admissionregistrationv1.ValidatingAdmissionPolicy, *admissionregistrationv1.ValidatingAdmissionPolicyBinding, error,
) {
	policy, binding := &admissionregistrationv1.ValidatingAdmissionPolicy{}, &admissionregistrationv1.ValidatingAdmissionPolicyBinding{}
	first, second, _ := bytes.Cut(file, []byte("\n---\n"))
	if err := yaml.UnmarshalStrict(first, policy); err != nil {
		return nil, nil, fmt.Errorf("decode the policy that protects %s: %w", protected, err)
	}
	if err := yaml.UnmarshalStrict(second, binding); err != nil {
		return nil, nil, fmt.Errorf("decode the binding of the policy that protects %s: %w", protected, err)
	}
	return policy, binding, nil
}
