package manager

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/admission/doctor"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/manifests"
	"github.com/quorate/quorate/webhooks"
)

const (
	driftInterval = 10 * time.Minute
	driftTimeout  = 10 * time.Second
)

// strictStatus fails a write of a status with a field that the installed CRD lacks. The API server would otherwise drop the field,
// and the Etcd controller would act on an intent that is not recorded. The Talos and backup controllers do not use it, because
// they must work with the CRDs that a restore brings back.
type strictStatus struct{ client.Client }

func (c strictStatus) Status() client.SubResourceWriter {
	return client.WithFieldValidation(c.Client, metav1.FieldValidationStrict).Status()
}

// driftWatch is the one place that reports outdated CRDs. It compares the live CRDs with those that this binary carries, and
// reports a difference in a metric, in the log, and once in an Event on the CRD.
type driftWatch struct {
	namespace  string
	want       []*apiextensionsv1.CustomResourceDefinition
	client     kubernetes.Interface
	extensions apiextensionsclient.Interface
	metrics    *webhooks.Metrics
	log        logr.Logger
	// told holds the drift that an Event has told of, by CRD.
	told map[string]bool
	// withoutEvents is for a manager that may not write to the namespace default.
	withoutEvents bool
}

func newDriftWatch(o Options, client kubernetes.Interface, extensions apiextensionsclient.Interface, metrics *webhooks.Metrics) (*driftWatch, error) {
	want, err := manifests.LoadCRDs()
	if err != nil {
		return nil, fmt.Errorf("load the CRDs: %w", err)
	}
	if o.Role == RoleExternalBackups {
		want = slices.DeleteFunc(want, func(crd *apiextensionsv1.CustomResourceDefinition) bool {
			return crd.Spec.Names.Plural != v1alpha1.ResourceExternalEtcdBackups
		})
	}
	return &driftWatch{
		namespace: o.Namespace, want: want, client: client, extensions: extensions,
		metrics: metrics, log: o.Log.WithName("drift"), told: map[string]bool{}, withoutEvents: o.Role == RoleExternalBackups,
	}, nil
}

// run looks at once and then at intervals, until the context ends.
func (d *driftWatch) run(ctx context.Context) error {
	wait.JitterUntilWithContext(ctx, d.look, driftInterval, 0.1, true)
	return nil
}

func (d *driftWatch) look(ctx context.Context) {
	for _, want := range d.want {
		if err := d.compare(ctx, want); err != nil && ctx.Err() == nil {
			d.log.Error(err, "check the CRD for drift", "crd", want.Name)
		}
	}
}

func (d *driftWatch) compare(ctx context.Context, want *apiextensionsv1.CustomResourceDefinition) error {
	ctx, cancel := context.WithTimeout(ctx, driftTimeout)
	defer cancel()
	live, err := d.extensions.ApiextensionsV1().CustomResourceDefinitions().Get(ctx, want.Name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read CRD %s: %w", want.Name, err)
	}
	seen := driftOf(want, live)
	d.metrics.SetRuleDrift(want.Name, seen != "")
	if seen == "" || d.told[want.Name] {
		d.told[want.Name] = seen != ""
		return nil
	}
	d.log.Info(seen, "crd", want.Name)
	if err := d.tell(ctx, live, seen); err != nil {
		return err // told at the next look
	}
	d.told[want.Name] = true
	return nil
}

const applyCRDs = "The CRDs are outdated or were changed. Apply those of the manager's release, with helm upgrade or with " +
	"kubectl apply -k manifests/crd. Until then, an Etcd whose status needs a missing field is not reconciled. "

// driftOf says what to do and what differs, or is empty. The advice comes first, because an Event's note is cut.
func driftOf(want, live *apiextensionsv1.CustomResourceDefinition) string {
	for _, f := range doctor.JudgeCRD(want, live) {
		if f.State != doctor.OK {
			return applyCRDs + f.Seen + "."
		}
	}
	return ""
}

func (d *driftWatch) tell(ctx context.Context, live *apiextensionsv1.CustomResourceDefinition, seen string) error {
	if d.withoutEvents {
		return nil
	}
	host, err := os.Hostname()
	if err != nil {
		host = "manager"
	}
	event := &eventsv1.Event{
		ObjectMeta: metav1.ObjectMeta{GenerateName: "quorate-drift-", Namespace: metav1.NamespaceDefault},
		EventTime:  metav1.NowMicro(),
		Regarding: corev1.ObjectReference{
			APIVersion: apiextensionsv1.SchemeGroupVersion.String(), Kind: "CustomResourceDefinition", Name: live.Name, UID: live.UID,
		},
		Reason: "RuleDrift", Action: "CompareRules", Type: corev1.EventTypeWarning,
		Note:                conditions.Cut(seen, conditions.MaxNote),
		ReportingController: "quorate.dev/manager", ReportingInstance: host,
	}
	if _, err := d.client.EventsV1().Events(event.Namespace).Create(ctx, event, metav1.CreateOptions{}); err != nil {
		return fmt.Errorf("create the RuleDrift event: %w", err)
	}
	return nil
}
