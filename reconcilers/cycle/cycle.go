// Package cycle has what all reconcilers share. A reconcile reads one object from the API server, runs named
// steps that change its status in memory, writes the status unless the object was modified meanwhile, and only
// then sends the events that the steps recorded.
package cycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
)

// Object is a pointer to a struct whose field Status has a field Conditions.
type Object[T any] interface {
	client.Object
	DeepCopy() T
	DeepCopyInto(T)
}

// Options are what a Frame needs from its reconciler.
type Options struct {
	Client client.Client
	Events events.EventRecorder
	Clock  clock.PassiveClock
	Log    logr.Logger
	// Action is the action of all events. If it is empty, each event uses its reason.
	Action string
	// Soonest is the shortest requeue delay, and the delay after a conflict.
	Soonest time.Duration
}

// Frame is the state of one reconcile that all reconcilers share. Each reconciler embeds it in its own type.
type Frame[T Object[T]] struct {
	// Stored is the object as it was last read or written.
	Stored T
	// Again is the delay until the next reconcile. If it is 0, the object is not requeued.
	Again time.Duration
	// Pending are the events to send once the status is written.
	Pending []Event
	// Problems are those that this reconcile has reported, the newest first.
	Problems []v1alpha1.Problem
	// Parent, if it is set, gets a copy of each event.
	Parent client.Object

	object  T
	options Options
}

// New returns the Frame for one reconcile. The caller changes the status of object directly, and each write
// updates object in place.
func New[T Object[T]](object T, o Options) Frame[T] {
	return Frame[T]{Stored: object.DeepCopy(), object: object, options: o}
}

// Get reads an object, and returns nil if it does not exist.
func Get[S any, T interface {
	*S
	client.Object
}](ctx context.Context, from client.Reader, key client.ObjectKey) (T, error) {
	object := T(new(S))
	switch err := from.Get(ctx, key, object); {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("get %s %s: %w", reflect.TypeFor[S]().Name(), key, err)
	}
	return object, nil
}

// Result converts the error that ended the reconcile to the result for controller-runtime.
func (f *Frame[T]) Result(err error) (reconcile.Result, error) {
	switch {
	case err == nil, errors.Is(err, ErrOver):
		return reconcile.Result{RequeueAfter: f.Again}, nil
	case apierrors.IsConflict(err):
		f.options.Log.V(1).Info("the object was modified, requeuing", "why", err.Error())
		return reconcile.Result{RequeueAfter: f.options.Soonest}, nil
	}
	return reconcile.Result{}, err
}

// AgainWithin requests the next reconcile after d at the latest.
func (f *Frame[T]) AgainWithin(d time.Duration) {
	if d = max(d, f.options.Soonest); f.Again == 0 || d < f.Again {
		f.Again = d
	}
}

// Reset discards unwritten changes, and continues the reconcile with the given stored object.
func (f *Frame[T]) Reset(stored T) {
	f.Stored = stored
	stored.DeepCopyInto(f.object)
}

// WriteStatus writes the status if it has changed, and then sends the events. It fails with a conflict if the
// object was modified, because the reconcile's decisions are then out of date.
func (f *Frame[T]) WriteStatus(ctx context.Context) error { return f.writeStatus(ctx) }

// WriteReport is WriteStatus for a status that records no intent. An outdated CRD may drop its newer fields, even with a strict client.
func (f *Frame[T]) WriteReport(ctx context.Context) error {
	return f.writeStatus(ctx, client.FieldValidation(metav1.FieldValidationIgnore))
}

func (f *Frame[T]) writeStatus(ctx context.Context, options ...client.SubResourcePatchOption) error {
	f.ListProblems()
	if !equality.Semantic.DeepEqual(status(f.object).Interface(), status(f.Stored).Interface()) {
		err := PatchStatus(ctx, f.options.Client, f.Stored, func(o T) { status(o).Set(status(f.object.DeepCopy())) }, options...)
		if err != nil {
			return fmt.Errorf("write the status: %w", err)
		}
		f.Reset(f.Stored)
	}
	f.SendEvents()
	return nil
}

// PatchStatus changes the status of any object, unless the object was modified after it was read. It updates the
// object in place, and leaves it unchanged after an error.
func PatchStatus[T Object[T]](ctx context.Context, c client.Client, object T, change func(T), options ...client.SubResourcePatchOption) error {
	changed := object.DeepCopy()
	change(changed)
	if err := c.Status().Patch(ctx, changed, Unchanged(object), options...); err != nil {
		return err
	}
	changed.DeepCopyInto(object)
	return nil
}

// Unchanged returns a merge patch that fails with a conflict unless the stored object is still
// the given one.
func Unchanged(object client.Object) client.Patch {
	return client.MergeFromWithOptions(object, client.MergeFromWithOptimisticLock{})
}

// Patch changes the object's metadata, and fails with a conflict if the object was modified. It keeps the status
// changes that have not been written yet.
func (f *Frame[T]) Patch(ctx context.Context, change func(T)) error {
	changed, unwritten := f.Stored.DeepCopy(), status(f.object).Interface()
	change(changed)
	if err := f.options.Client.Patch(ctx, changed, Unchanged(f.Stored)); err != nil {
		return err
	}
	f.Reset(changed)
	status(f.object).Set(reflect.ValueOf(unwritten))
	return nil
}

// AddFinalizer adds a finalizer unless the object has it.
func (f *Frame[T]) AddFinalizer(ctx context.Context, name string) error {
	if controllerutil.ContainsFinalizer(f.Stored, name) {
		return nil
	}
	if err := f.Patch(ctx, func(o T) { controllerutil.AddFinalizer(o, name) }); err != nil {
		return fmt.Errorf("add the finalizer: %w", err)
	}
	return nil
}

// RemoveFinalizer removes a finalizer. It succeeds if the object is already deleted.
func (f *Frame[T]) RemoveFinalizer(ctx context.Context, name string) error {
	if !controllerutil.ContainsFinalizer(f.Stored, name) {
		return nil
	}
	if err := f.Patch(ctx, func(o T) { controllerutil.RemoveFinalizer(o, name) }); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("remove the finalizer: %w", err)
	}
	return nil
}

// status uses reflection because a type parameter cannot name a field.
func status(o client.Object) reflect.Value { return reflect.ValueOf(o).Elem().FieldByName("Status") }

func (f *Frame[T]) conditions() *[]metav1.Condition {
	return status(f.object).FieldByName("Conditions").Addr().Interface().(*[]metav1.Condition)
}

// Condition returns a condition of the status, or nil.
func (f *Frame[T]) Condition(kind string) *metav1.Condition {
	return meta.FindStatusCondition(*f.conditions(), kind)
}

// SetCondition sets a condition to True or False, with a message that has no parts.
func (f *Frame[T]) SetCondition(kind string, is bool, reason, message string) {
	f.Report(kind, conditions.StatusOf(is), reason, conditions.Plain(message))
}

// Report sets a condition to any status, and returns its message. It joins the problem's parts unless the problem has a message.
// status.problems gets the problem, whose ID and severity default to those of the condition.
func (f *Frame[T]) Report(kind string, is metav1.ConditionStatus, reason string, p v1alpha1.Problem) string {
	if p.Message == "" {
		p = conditions.WithMessage(p)
	}
	c := metav1.Condition{
		Type: kind, Status: is, Reason: reason, Message: p.Message, ObservedGeneration: f.object.GetGeneration(),
		LastTransitionTime: metav1.NewTime(f.options.Clock.Now()).Rfc3339Copy(),
	}
	conditions.Set(f.conditions(), c)
	p.Conditions = []string{kind}
	f.Problems = slices.Insert(f.Problems, 0, conditions.ProblemOf([]v1alpha1.Problem{p}, c))
	return p.Message
}

// maxProblems and maxSteps are the most that status.problems, and one of its entries, can hold.
const maxProblems, maxSteps = 16, 32

// ListProblems sets status.problems, if the kind has that field. WriteStatus calls it. A condition may be that of an earlier reconcile.
func (f *Frame[T]) ListProblems() {
	field := status(f.object).FieldByName("Problems")
	if !field.IsValid() || field.Type() != reflect.TypeOf(f.Problems) {
		return
	}
	listed := field.Addr().Interface().(*[]v1alpha1.Problem)
	etcd, _ := status(f.object).Addr().Interface().(*v1alpha1.EtcdStatus)
	all := conditions.Problems(slices.Concat(f.Problems, *listed), *f.conditions(), etcd)
	all = slices.DeleteFunc(all, func(p v1alpha1.Problem) bool { return len(p.Steps) > maxSteps })
	*listed = all[:min(len(all), maxProblems)]
}

// RemoveConditions removes conditions from the status.
func (f *Frame[T]) RemoveConditions(kinds ...string) {
	for _, kind := range kinds {
		meta.RemoveStatusCondition(f.conditions(), kind)
	}
}

// Event is an event that has not been sent yet. A reconcile that cannot write its status sends no events,
// because it will be repeated.
type Event struct{ Type, Reason, Text string }

// Inform records a Normal event.
func (f *Frame[T]) Inform(reason, text string) { f.Record(corev1.EventTypeNormal, reason, text) }

// Warn records a Warning event.
func (f *Frame[T]) Warn(reason, text string) { f.Record(corev1.EventTypeWarning, reason, text) }

// Record logs an event and keeps it for SendEvents. It joins the texts of one reason, because
// the recorder counts a second event as a repetition of the first, and drops its text.
func (f *Frame[T]) Record(eventType, reason, text string) {
	f.options.Log.Info(text, "reason", reason)
	text = conditions.WithoutRPC(text)
	for i := range f.Pending {
		if e := &f.Pending[i]; e.Type == eventType && e.Reason == reason {
			e.Text += " " + text
			return
		}
	}
	f.Pending = append(f.Pending, Event{eventType, reason, text})
}

// SendEvents sends the pending events.
func (f *Frame[T]) SendEvents() {
	for _, e := range f.Pending {
		action, text := cmp.Or(f.options.Action, e.Reason), conditions.Cut(e.Text, conditions.MaxNote)
		f.options.Events.Eventf(f.object, nil, e.Type, e.Reason, action, "%s", text)
		if f.Parent != nil {
			f.options.Events.Eventf(f.Parent, f.object, e.Type, e.Reason, action, "%s", text)
		}
	}
	f.Pending = nil
}
