// Package cycle is the frame of every reconciler. A cycle is one reconcile of one object: it
// reads the object from the API server, runs named steps that change its status in memory,
// writes the status unless somebody else has written the object, and only then sends the
// events that go with it.
package cycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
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

	"github.com/quorate/quorate/internal/base/conditions"
)

// Object is a pointer to a struct whose field Status has a field Conditions.
type Object[T any] interface {
	client.Object
	DeepCopy() T
	DeepCopyInto(T)
}

// Options are what a cycle needs of its reconciler.
type Options struct {
	Client client.Client
	Events events.EventRecorder
	Clock  clock.PassiveClock
	Log    logr.Logger
	// Action is the action of the events. If it is empty, each event's reason is.
	Action string
	// Soonest is the least time between two cycles, and the wait after a conflict.
	Soonest time.Duration
}

// Frame is the part of a cycle that all reconcilers share. Each embeds it in a type of its own.
type Frame[T Object[T]] struct {
	// Stored is the object as it was last read or written.
	Stored T
	// Again is when the next cycle is due. With 0, only a change of the object starts one.
	Again time.Duration
	// Pending are the events that wait for the status to be written.
	Pending []Event
	// Parent, if it is set, gets a copy of each event.
	Parent client.Object

	object  T
	options Options
}

// New begins a cycle. The caller goes on changing the object's status, and each write updates
// the object in place.
func New[T Object[T]](object T, o Options) Frame[T] {
	return Frame[T]{Stored: object.DeepCopy(), object: object, options: o}
}

// Get reads an object, and returns nil if there is none.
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

// Result turns the error that ended the cycle into the answer for controller-runtime.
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

// AgainWithin asks for the next cycle after d at the latest.
func (f *Frame[T]) AgainWithin(d time.Duration) {
	if d = max(d, f.options.Soonest); f.Again == 0 || d < f.Again {
		f.Again = d
	}
}

// Reset continues the cycle with the object as it is stored now.
func (f *Frame[T]) Reset(stored T) {
	f.Stored = stored
	stored.DeepCopyInto(f.object)
}

// WriteStatus writes the status if it differs, and then sends the events. It fails with a
// conflict if somebody has written the object, since the cycle has decided on an older one.
func (f *Frame[T]) WriteStatus(ctx context.Context) error {
	if !equality.Semantic.DeepEqual(status(f.object).Interface(), status(f.Stored).Interface()) {
		err := PatchStatus(ctx, f.options.Client, f.Stored, func(o T) { status(o).Set(status(f.object.DeepCopy())) })
		if err != nil {
			return fmt.Errorf("write the status: %w", err)
		}
		f.Reset(f.Stored)
	}
	f.SendEvents()
	return nil
}

// PatchStatus changes the status of any object, unless somebody has written it since it was
// read. It updates the object in place, and leaves it as it was after an error.
func PatchStatus[T Object[T]](ctx context.Context, c client.Client, object T, change func(T)) error {
	changed := object.DeepCopy()
	change(changed)
	if err := c.Status().Patch(ctx, changed, Unchanged(object)); err != nil {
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

// Patch changes the object's metadata on the same condition as WriteStatus, and keeps the
// status that the cycle has not written yet.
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

// RemoveFinalizer removes a finalizer. An object that is gone already is no error.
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

// SetCondition sets a condition to True or False.
func (f *Frame[T]) SetCondition(kind string, is bool, reason, message string) {
	value := metav1.ConditionFalse
	if is {
		value = metav1.ConditionTrue
	}
	f.SetConditionStatus(kind, value, reason, message)
}

// SetConditionStatus sets a condition that may be Unknown too.
func (f *Frame[T]) SetConditionStatus(kind string, is metav1.ConditionStatus, reason, message string) {
	conditions.Set(f.conditions(), metav1.Condition{
		Type: kind, Status: is, Reason: reason, Message: conditions.WithoutRPC(message), ObservedGeneration: f.object.GetGeneration(),
		LastTransitionTime: metav1.NewTime(f.options.Clock.Now()).Rfc3339Copy(),
	})
}

// RemoveConditions removes conditions from the status.
func (f *Frame[T]) RemoveConditions(kinds ...string) {
	for _, kind := range kinds {
		meta.RemoveStatusCondition(f.conditions(), kind)
	}
}

// Event is an event that has not been sent. A cycle that cannot write its status is repeated,
// so it sends none.
type Event struct{ Type, Reason, Text string }

// Inform records a Normal event.
func (f *Frame[T]) Inform(reason, text string) { f.Record(corev1.EventTypeNormal, reason, text) }

// Warn records a Warning.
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
