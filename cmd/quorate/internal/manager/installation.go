package manager

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"

	"github.com/quorate/quorate/internal/admission/components"
	"github.com/quorate/quorate/manifests"
)

const (
	installationInterval = time.Minute
	installationTimeout  = 20 * time.Second
	fieldManager         = "quorate"
)

// installation mends what no manifest can: the protection of the CRDs after an uninstall that
// was taken back, the controller's user name where it is not the shipped one, and the rules of
// the component webhooks.
type installation struct {
	client kubernetes.Interface
	// identity is the controller's user name.
	identity string
	// namespace is that of the manager's pods.
	namespace string
	matches   components.Matches
	// configuration names the ValidatingWebhookConfiguration, and policies the
	// ValidatingAdmissionPolicies that leave out the controller.
	configuration string
	policies      []string
	log           logr.Logger
}

func newInstallation(o Options, client kubernetes.Interface) (*installation, error) {
	policies, err := exemptingPolicies(o.Identity())
	if err != nil {
		return nil, err
	}
	matches, err := components.LoadMatches(o.Identity())
	if err != nil {
		return nil, err
	}
	return &installation{
		client: client, identity: o.Identity(), namespace: o.Namespace, matches: matches,
		configuration: o.Configuration, policies: policies, log: o.Log.WithName("installation"),
	}, nil
}

// run does each task at once and then at intervals, until the context ends.
func (i *installation) run(ctx context.Context) {
	var tasks sync.WaitGroup
	repeat := func(what string, interval time.Duration, task func(context.Context) error) {
		tasks.Go(func() {
			wait.JitterUntilWithContext(ctx, func(ctx context.Context) {
				calls, cancel := context.WithTimeout(ctx, installationTimeout)
				defer cancel()
				if err := task(calls); err != nil && ctx.Err() == nil {
					i.log.Error(err, what)
				}
			}, interval, 0.1, true)
		})
	}
	repeat("protect the CRDs", installationInterval, i.protect)
	repeat("exempt the controller from admission", installationInterval, i.exempt)
	repeat("activate the component webhooks", activationInterval, i.activate)
	tasks.Wait()
}

// protect makes the policy that refuses to delete the CRDs anew, and its binding, where they
// are being deleted. Their finalizer lets them outlive `kubectl delete -k`, and until somebody
// takes it away they refuse as before; but an object cannot be brought back from there, and
// tools that wait for what they have installed would wait for good.
func (i *installation) protect(ctx context.Context) error {
	policy, binding, err := manifests.LoadProtection(i.namespace)
	if err != nil {
		return err
	}
	admission := i.client.AdmissionregistrationV1()
	return errors.Join(renew(ctx, admission.ValidatingAdmissionPolicies(), policy), renew(ctx, admission.ValidatingAdmissionPolicyBindings(), binding))
}

// api reads and writes one kind of objects.
type api[T metav1.Object] interface {
	Get(ctx context.Context, name string, options metav1.GetOptions) (T, error)
	Patch(ctx context.Context, name string, kind types.PatchType, body []byte, options metav1.PatchOptions, subresources ...string) (T, error)
}

// renew replaces an object that is being deleted, or is gone, and writes nothing otherwise.
// Labels and annotations stay: by them kubectl and Helm know what they have installed.
func renew[T metav1.Object](ctx context.Context, api api[T], shipped T) error {
	name := shipped.GetName()
	live, err := api.Get(ctx, name, metav1.GetOptions{})
	if err == nil && live.GetDeletionTimestamp() == nil {
		return nil
	}
	if err == nil {
		shipped.SetLabels(live.GetLabels())
		shipped.SetAnnotations(live.GetAnnotations())
		let := fmt.Appendf(nil, `{"metadata":{"uid":%q,"finalizers":null}}`, live.GetUID())
		_, err = api.Patch(ctx, name, types.MergePatchType, let, metav1.PatchOptions{FieldManager: fieldManager})
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("recreate %s: %w", name, err)
	}
	body, err := json.Marshal(shipped)
	if err == nil {
		_, err = api.Patch(ctx, name, types.ApplyPatchType, body, metav1.PatchOptions{FieldManager: fieldManager, Force: new(true)})
	}
	if err != nil {
		return fmt.Errorf("recreate %s: %w", name, err)
	}
	return nil
}
