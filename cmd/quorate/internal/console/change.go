package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/operate"
)

// changeDialog offers changes to one object, each with the result of its dry run.
type changeDialog struct {
	Title   string   `json:"title"`
	Choices []choice `json:"choices"`
	// Confirm is the name that the user must type, or empty if no confirmation is needed.
	Confirm string `json:"confirm,omitempty"`
	// Seen is a hash of the object's UID and the effects shown. The form must send it back, so that only the change
	// that the user has read is made.
	Seen string `json:"seen"`
	// Errors explain why the submitted choice failed.
	Errors []string `json:"errors,omitempty"`

	// Plan is shown instead of the effect if the change creates an EtcdOperation.
	Plan    *operate.EtcdPlan `json:"plan,omitempty"`
	Volumes []fact            `json:"-"`
	// Command shows the same plan on the command line, which has the flags that the plan mentions.
	Command string `json:"-"`
	// Token tells a form that is sent twice from two forms.
	Token string `json:"-"`

	// noun is what Confirm is the name of, such as "machine".
	noun string
	// subject replaces the effects in Seen, if it is set.
	subject   string
	Namespace string `json:"-"`
	Path      string `json:"-"`
	Back      link   `json:"-"`
	// BackText replaces "Cancel" on the button that makes no change.
	BackText string `json:"-"`
}

// HasError reports whether the top of the dialog already shows a reason for a refusal.
func (q *changeDialog) HasError(reason string) bool { return slices.Contains(q.Errors, reason) }

type choice struct {
	Value  string `json:"choice"`
	Effect string `json:"effect"`
	// Refused lists the reasons why the dry run failed. It is empty if the choice is allowed.
	Refused []string `json:"refused,omitempty"`
	// Current is set if the object already has this value.
	Current bool `json:"present,omitempty"`

	Button  string `json:"-"`
	MayFail int    `json:"-"`
	change  operate.Change
}

// change returns a view that shows a dialog for an object on GET, and submits the user's choice on POST.
func change[T any, O interface {
	*T
	client.Object
}](s *server, build func(O) (*changeDialog, error)) view {
	return func(r *http.Request) (*page, error) {
		token := r.PostFormValue("token")
		if r.Method == http.MethodPost { // A second click must find what the first one has done.
			s.submitting.Lock()
			defer s.submitting.Unlock()
			if next, ok := s.submitted[token]; ok && token != "" {
				return &page{next: next, data: struct{}{}}, nil
			}
		}
		o := O(new(T))
		if err := s.kube.Get(r.Context(), keyOf(r), o); err != nil {
			return nil, err
		}
		q, err := build(o)
		if err != nil {
			return nil, requestError{http.StatusConflict, err.Error() + "."}
		}
		shown := []byte(o.GetUID())
		for _, c := range q.Choices {
			shown = append(shown, cmp.Or(q.subject, c.change.Effect)...)
		}
		q.Namespace, q.Path, q.Back, q.Seen = o.GetNamespace(), r.URL.RequestURI(), pageOf(o), fmt.Sprintf("%.8x", sha256.Sum256(shown))
		q.Token = rand.Text()
		p := &page{Template: "change", Body: q, Title: q.Title, Breadcrumbs: []link{q.Back}, data: q}
		if r.Method == http.MethodPost {
			if p.status, err = q.submit(r, s.kube); err == nil {
				s.submitted[token] = q.Back.Path
				return &page{next: q.Back.Path, data: struct{}{}}, nil
			}
			q.Errors = operate.Reasons(err)
		}
		q.dryRun(r.Context(), s.kube)
		return p, nil
	}
}

// dryRun fills in the effect of each choice, and the reasons why the API server would refuse it.
func (q *changeDialog) dryRun(ctx context.Context, kube client.Client) {
	parallel.For(len(q.Choices), func(i int) {
		c := &q.Choices[i]
		if c.Effect = c.change.Effect; c.Current {
			return
		}
		if err := c.change.DryRun(ctx, kube); err != nil {
			c.Refused = operate.Reasons(err)
		}
	})
}

var (
	errChanged  = errors.New("the object changed after this page was loaded, so nothing was submitted; review it again")
	errNoChoice = errors.New("invalid choice")
)

// submit sends the change that the form selects. It returns an error with its HTTP status.
func (q *changeDialog) submit(r *http.Request, kube client.Client) (int, error) {
	if r.PostFormValue("seen") != q.Seen {
		return http.StatusConflict, errChanged
	}
	i := slices.IndexFunc(q.Choices, func(c choice) bool { return c.Value == r.PostFormValue("choice") })
	if i < 0 {
		return http.StatusBadRequest, errNoChoice
	}
	if err := operate.Confirm(q.noun, q.Confirm, typedName(r)); q.Confirm != "" && err != nil {
		return http.StatusUnprocessableEntity, err
	}
	err := q.Choices[i].change.Send(context.WithoutCancel(r.Context()), kube)
	return statusOf(err), err
}

func typedName(r *http.Request) string { return strings.TrimSpace(r.PostFormValue("confirm")) }

// pageOf returns a link to the page that shows an object.
func pageOf(o client.Object) link {
	switch o := o.(type) {
	case *v1alpha1.EtcdBackup:
		return link{o.Spec.EtcdRef.Name, pathTo("Etcd", o.Namespace, o.Spec.EtcdRef.Name)}
	case *v1alpha1.EtcdOperation:
		return link{o.Spec.EtcdRef.Name, pathTo("Etcd", o.Namespace, o.Spec.EtcdRef.Name)}
	case *v1alpha1.TalosMachine:
		return clusterLink(o.Namespace, o.Spec.ClusterRef.Name)
	case *v1alpha1.TalosEtcdBackup:
		return clusterLink(o.Namespace, o.Spec.ClusterRef.Name)
	}
	return link{o.GetName(), pathOf(o)}
}

func clusterLink(namespace, name string) link {
	return link{name, pathTo("TalosCluster", namespace, name)}
}

// scaleDialog offers the odd sizes and hibernation. It offers an even size only if that is the Etcd's current or
// previous size.
func scaleDialog(e *v1alpha1.Etcd) (*changeDialog, error) {
	current := ptr.Deref(e.Spec.Replicas, 0)
	sizes := []int32{0, 1, 3, 5, 7, 9, current, ptr.Deref(e.Status.HibernatedReplicas, 0)}
	if op := e.Status.ScaleOperation; op != nil {
		sizes = append(sizes, op.From)
	}
	slices.Sort(sizes)
	q := &changeDialog{Title: "Scale " + e.Name}
	for _, n := range slices.Backward(slices.Compact(sizes)) {
		q.Choices = append(q.Choices, choice{
			Value: fmt.Sprint(n), Current: n == current, Button: fmt.Sprint("Scale to ", n), MayFail: int(n) - guard.Quorum(int(n)), change: operate.Scale(e, n),
		})
	}
	return q, nil
}

func confirmDialog(action string, c operate.Change) *changeDialog {
	return &changeDialog{Title: action + "?", Choices: []choice{{Value: "yes", Button: action, change: c}}}
}

func deleteDialog(m *v1alpha1.TalosMachine) (*changeDialog, error) {
	q := confirmDialog("Delete "+m.Name, operate.DeleteMachine(m))
	q.Confirm, q.noun = m.Name, "machine"
	return q, nil
}

func cancelDialog(op *v1alpha1.EtcdOperation) (*changeDialog, error) {
	q := confirmDialog("Cancel operation "+op.Name, operate.Cancel(op))
	q.BackText = "Back"
	return q, nil
}

func releaseDialog[O client.Object](o O) (*changeDialog, error) {
	release, err := operate.Release(o)
	return confirmDialog("Release "+o.GetName(), release), err
}

func backupDialog[B v1alpha1.Backup](b B) (*changeDialog, error) {
	apply, _ := operate.TakeBackup(b, now())
	return confirmDialog("Take a snapshot of "+pageOf(b).Text, apply), nil
}
