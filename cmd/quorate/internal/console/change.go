package console

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/operate"
)

// question is a dialog that offers changes of one object, each with the API server's verdict.
type question struct {
	Title   string   `json:"title"`
	Choices []choice `json:"choices"`
	// Confirm is a name that has to be typed; empty if there is none.
	Confirm string `json:"confirm,omitempty"`
	// Seen stands for the object and the effects as they are shown. It has to be sent back, so that
	// nothing else is done than what was read.
	Seen string `json:"seen"`
	// Errors say why a choice was not carried out.
	Errors []string `json:"errors,omitempty"`

	// Plan is shown in place of the effect, if the change is an EtcdOperation.
	Plan    *operate.EtcdPlan `json:"plan,omitempty"`
	Volumes []fact            `json:"-"`

	// what is the kind of thing that Confirm names.
	what      string
	Namespace string `json:"-"`
	Path      string `json:"-"`
	Back      link   `json:"-"`
}

// HasError reports whether the top of the dialog already shows a reason for a refusal.
func (q *question) HasError(reason string) bool { return slices.Contains(q.Errors, reason) }

type choice struct {
	Value  string `json:"choice"`
	Effect string `json:"effect"`
	// Refused has the reasons against it; it is allowed if there are none.
	Refused []string `json:"refused,omitempty"`
	// Present says that it is so already.
	Present bool `json:"present,omitempty"`

	Button  string `json:"-"`
	MayFail int    `json:"-"`
	change  operate.Change
}

// change is the view that shows a question about an object, and takes its answer.
func change[T any, O interface {
	*T
	client.Object
}](s *server, ask func(O) (*question, error)) view {
	return func(r *http.Request) (*page, error) {
		o := O(new(T))
		if err := s.kube.Get(r.Context(), keyOf(r), o); err != nil {
			return nil, err
		}
		q, err := ask(o)
		if err != nil {
			return nil, requestError{http.StatusConflict, err.Error() + "."}
		}
		shown := []byte(o.GetUID())
		for _, c := range q.Choices {
			shown = append(shown, c.change.Effect...)
		}
		q.Namespace, q.Path, q.Back, q.Seen = o.GetNamespace(), r.URL.Path, pageOf(o), fmt.Sprintf("%.8x", sha256.Sum256(shown))
		p := &page{Template: "change", Body: q, Title: q.Title, Trail: []link{q.Back}, data: q}
		if r.Method == http.MethodPost {
			if p.status, err = q.answer(r, s.kube); err == nil {
				return &page{next: q.Back.Path, data: struct{}{}}, nil
			}
			q.Errors = operate.Reasons(err)
		}
		q.try(r.Context(), s.kube)
		return p, nil
	}
}

// try gives each choice its effect and its verdict.
func (q *question) try(ctx context.Context, kube client.Client) {
	var tried sync.WaitGroup
	for i := range q.Choices {
		c := &q.Choices[i]
		if c.Effect = c.change.Effect; c.Present {
			continue
		}
		tried.Go(func() {
			if err := c.change.Try(ctx, kube); err != nil {
				c.Refused = operate.Reasons(err)
			}
		})
	}
	tried.Wait()
}

var (
	errChanged  = errors.New("the object changed after this page was loaded, so nothing was submitted; review it again")
	errNoChoice = errors.New("invalid choice")
)

// answer sends the change that a form chooses. A failure comes with its HTTP status.
func (q *question) answer(r *http.Request, kube client.Client) (int, error) {
	if r.PostFormValue("seen") != q.Seen {
		return http.StatusConflict, errChanged
	}
	i := slices.IndexFunc(q.Choices, func(c choice) bool { return c.Value == r.PostFormValue("choice") })
	if i < 0 {
		return http.StatusBadRequest, errNoChoice
	}
	if err := operate.Confirm(q.what, q.Confirm, typed(r)); q.Confirm != "" && err != nil {
		return http.StatusUnprocessableEntity, err
	}
	err := q.Choices[i].change.Send(context.WithoutCancel(r.Context()), kube)
	return statusOf(err), err
}

func typed(r *http.Request) string { return strings.TrimSpace(r.PostFormValue("confirm")) }

// pageOf leads to the page that shows an object.
func pageOf(o client.Object) link {
	switch o := o.(type) {
	case *v1alpha1.EtcdBackup:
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

// scaling offers the odd sizes and sleep, and an even size where the Etcd has it or comes from it.
func scaling(e *v1alpha1.Etcd) (*question, error) {
	present := ptr.Deref(e.Spec.Replicas, 0)
	sizes := []int32{0, 1, 3, 5, 7, 9, present, ptr.Deref(e.Status.HibernatedReplicas, 0)}
	if op := e.Status.ScaleOperation; op != nil {
		sizes = append(sizes, op.From)
	}
	slices.Sort(sizes)
	q := &question{Title: "Scale " + e.Name}
	for _, n := range slices.Backward(slices.Compact(sizes)) {
		q.Choices = append(q.Choices, choice{
			Value: fmt.Sprint(n), Present: n == present, Button: fmt.Sprint("Scale to ", n), MayFail: int(n) - guard.Quorum(int(n)), change: operate.Scale(e, n),
		})
	}
	return q, nil
}

func yesOrNo(act string, c operate.Change) *question {
	return &question{Title: act + "?", Choices: []choice{{Value: "yes", Button: act, change: c}}}
}

func deleting(m *v1alpha1.TalosMachine) (*question, error) {
	q := yesOrNo("Delete "+m.Name, operate.DeleteMachine(m))
	q.Confirm, q.what = m.Name, "machine"
	return q, nil
}

func releasing[O client.Object](o O) (*question, error) {
	release, err := operate.Release(o)
	return yesOrNo("Release "+o.GetName(), release), err
}

func backingUp[B v1alpha1.Backup](b B) (*question, error) {
	take, _ := operate.TakeBackup(b, now())
	return yesOrNo("Take a snapshot of "+b.BackupSpec().ClusterRef.Name, take), nil
}
