package doctor

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/quorate/quorate/api/v1alpha1"
)

// unservedPolicy is the chart's policy that warns of objects that no controller serves.
const unservedPolicy = "quorate-unserved"

// confinement is what the manager's flags leave out. The zero value is a complete installation.
type confinement struct {
	externalBackupsOnly, withoutEtcd, withoutTalos bool
	namespaces                                     []string
}

// readConfinement assumes a complete installation if the Deployment cannot be read, which checkManager reports.
func (c Config) readConfinement(ctx context.Context) confinement {
	manager, err := read(ctx, c, func(ctx context.Context) (*appsv1.Deployment, error) {
		return c.Kube.AppsV1().Deployments(c.Names.Namespace).Get(ctx, c.Names.Deployment, metav1.GetOptions{})
	})
	if err != nil {
		return confinement{}
	}
	for _, container := range manager.Spec.Template.Spec.Containers {
		if container.Name == "manager" {
			return confinementOf(container)
		}
	}
	return confinement{}
}

func confinementOf(manager corev1.Container) (c confinement) {
	var role string
	for _, variable := range manager.Env {
		if variable.Name == "QUORATE_ROLE" {
			role = variable.Value
		}
	}
	flags := pflag.NewFlagSet("manager", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.StringVar(&role, "role", role, "")
	flags.BoolVar(&c.withoutEtcd, "disable-etcd", false, "")
	flags.BoolVar(&c.withoutTalos, "disable-talos", false, "")
	flags.StringSliceVar(&c.namespaces, "watch-namespaces", nil, "")
	_ = flags.Parse(manager.Args) // A manager with invalid flags is reported as not ready.
	c.externalBackupsOnly = role == "external-backups"
	return c
}

func (c confinement) serves(resource string) bool {
	switch {
	case resource == v1alpha1.ResourceExternalEtcdBackups:
		return c.externalBackupsOnly || !c.withoutEtcd || !c.withoutTalos
	case c.externalBackupsOnly:
		return false
	case strings.HasPrefix(resource, "etcd"), resource == v1alpha1.ResourceExternalEtcds:
		return !c.withoutEtcd
	case strings.HasPrefix(resource, "talos"):
		return !c.withoutTalos
	}
	return true
}

func (c confinement) watches(namespace string) bool {
	return namespace == "" || len(c.namespaces) == 0 || slices.Contains(c.namespaces, namespace)
}

// questions returns the checks that apply to the installation.
func (c confinement) questions() []question {
	served := question{"served-objects", checkServed}
	switch {
	case c.externalBackupsOnly:
		return []question{
			{"server-version", checkVersion}, {"crds", checkExternalBackupCRD}, {"key-protection", checkKeyProtection},
			{"manager", checkManager}, {"rights-of-people", checkPeople}, served,
		}
	case c.withoutEtcd || c.withoutTalos || len(c.namespaces) > 0:
		return append(slices.Clone(questions), served)
	}
	return questions
}

func checkExternalBackupCRD(ctx context.Context, c Config) []Finding {
	c.Expected.CRDs = slices.DeleteFunc(slices.Clone(c.Expected.CRDs), func(crd *apiextensionsv1.CustomResourceDefinition) bool {
		return !c.confinement.serves(crd.Spec.Names.Plural)
	})
	findings := checkCRDs(ctx, c)
	for i, f := range findings {
		if f.Remedy == installCRD || f.Remedy == updateCRDs { // Those commands install all CRDs.
			findings[i].Remedy = "Run helm upgrade with the chart of this version. If the installed chart is newer, upgrade the quorate CLI."
		}
	}
	return summed(findings, "only ExternalEtcdBackups are served, and their CRD has the rules and the schema of this version")
}

// checkServed also finds the objects that are older than the confinement, and so got no warning at admission.
func checkServed(ctx context.Context, c Config) []Finding {
	if c.Rules == nil {
		return nil
	}
	var findings []Finding
	for _, crd := range c.Expected.CRDs {
		resource := crd.Spec.Names.Plural
		isServed := c.confinement.serves(resource)
		if isServed && len(c.confinement.namespaces) == 0 {
			continue
		}
		items, err := read(ctx, c, func(ctx context.Context) ([]any, error) { return c.Rules.List(ctx, resource, metav1.NamespaceAll) })
		if err != nil && !apierrors.IsNotFound(err) {
			findings = append(findings, c.unread(resource, "list "+crd.Name+" in all namespaces", err))
		}
		var ignored []string
		for _, item := range items {
			content, _ := item.(map[string]any)
			if object := (unstructured.Unstructured{Object: content}); !isServed || !c.confinement.watches(object.GetNamespace()) {
				ignored = append(ignored, strings.TrimPrefix(object.GetNamespace()+"/"+object.GetName(), "/"))
			}
		}
		if len(ignored) > 0 {
			findings = append(findings, Finding{Warning, fmt.Sprintf("no controller serves these %s: %s", resource, list(ignored)),
				"Check the chart values watchNamespaces, controllers and externalBackupsOnly."})
		}
	}
	return summed(findings, "the manager serves all of Quorate's objects")
}
