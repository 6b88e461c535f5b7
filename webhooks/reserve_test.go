package webhooks

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	clienttesting "k8s.io/client-go/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/reservation"
)

// orders is a healthy Etcd at an API server without controllers. No deletion happens unless a test makes it happen.
type orders struct {
	client.Client
	t       *testing.T
	options Options
	now     time.Time
	// beforeLease runs before each write of the Lease, and can refuse it.
	beforeLease func(verb string) error
}

func newOrders(t *testing.T, size int, hasPDB bool) *orders {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	etcd := ordersEtcd(size)
	objects := []client.Object{etcd}
	for i := range size {
		etcd.Status.Members = append(etcd.Status.Members, healthyVoter(i))
		objects = append(objects, memberPod(i, true, false), memberPVC(i, false), memberNode(i), memberVolume(i))
	}
	if hasPDB {
		objects = append(objects, ordersPDB(size/2))
	}
	tracker := clienttesting.NewObjectTracker(scheme, clientgoscheme.Codecs.UniversalDecoder())
	api := fake.NewClientBuilder().WithScheme(scheme).WithObjectTracker(tracker).WithObjects(objects...).Build()
	return &orders{Client: api, t: t, options: componentOptions(t), now: noon, beforeLease: func(string) error { return nil }}
}

func (o *orders) Create(ctx context.Context, object client.Object, options ...client.CreateOption) error {
	if err := o.beforeLease("create"); err != nil {
		return err
	}
	return o.Client.Create(ctx, object, options...)
}

func (o *orders) Update(ctx context.Context, object client.Object, options ...client.UpdateOption) error {
	if err := errors.Join(o.beforeLease("update"), ctx.Err()); err != nil {
		return err
	}
	return o.Client.Update(ctx, object, options...)
}

// refusal returns the message with which a new replica of the webhook refuses a deletion, or nothing.
func (o *orders) refusal(path string, object client.Object, isDryRun bool) string {
	if response := askToDelete(o.t.Context(), o.t, gateOver(o.t, o.options, o, o.now), path, object, isDryRun); !response.Allowed {
		return response.Result.Message
	}
	return ""
}

func (o *orders) admits(object client.Object) {
	o.t.Helper()
	if got := o.refusal(Path, object, false); got != "" {
		o.t.Fatalf("the deletion of %s is refused: %s", object.GetName(), got)
	}
}

func (o *orders) refuses(object client.Object, want string) {
	o.t.Helper()
	for _, isDryRun := range []bool{true, false} {
		if got := o.refusal(Path, object, isDryRun); !strings.Contains(got, want) {
			o.t.Fatalf("the deletion of %s (dry run: %t) gets the refusal %q, want one with %q", object.GetName(), isDryRun, got, want)
		}
	}
}

func (o *orders) pdb() *policyv1.PodDisruptionBudget {
	pdb := ordersPDB(0)
	if err := o.Get(o.t.Context(), client.ObjectKeyFromObject(pdb), pdb); err != nil {
		o.t.Fatal(err)
	}
	return pdb
}

func (o *orders) replace(object client.Object) {
	o.t.Helper()
	if err := errors.Join(o.Delete(o.t.Context(), object), o.Client.Create(o.t.Context(), object)); err != nil {
		o.t.Fatal(err)
	}
}

func (o *orders) mustDelete(object client.Object) {
	o.t.Helper()
	if err := o.Delete(o.t.Context(), object); err != nil {
		o.t.Fatal(err)
	}
}

func (o *orders) wantNothingReserved() {
	o.t.Helper()
	var leases coordinationv1.LeaseList
	if err := o.List(o.t.Context(), &leases); err != nil || len(leases.Items) > 0 || len(o.pdb().Status.DisruptedPods) > 0 {
		o.t.Errorf("got the Leases %v, the disrupted pods %v and the error %v, want none", leases.Items, o.pdb().Status.DisruptedPods, err)
	}
}

func readyPod(ordinal int) client.Object { return memberPod(ordinal, true, false) }

func TestReservationHoldsOthersUntilItExpires(t *testing.T) {
	for _, hasPDB := range []bool{true, false} {
		o := newOrders(t, 3, hasPDB)
		o.admits(memberPVC(0, false))
		o.now = noon.Add(reservation.Lifetime - time.Second)
		const named = "The deletion of the PVC of orders-0 was admitted, " +
			"and is reserved until it is done or until 2030-01-02T12:02:00Z. (member-needed)"
		o.refuses(readyPod(1), named)
		o.refuses(memberPVC(2, false), named)
		o.now = noon.Add(reservation.Lifetime)
		o.admits(readyPod(1))
	}
}

func TestRepeatedRequestIsJudgedAfresh(t *testing.T) {
	o := newOrders(t, 5, true)
	o.admits(readyPod(0))
	first := o.pdb()
	o.admits(readyPod(0))
	if got := o.pdb(); got.ResourceVersion != first.ResourceVersion || got.Status.DisruptionsAllowed != 1 {
		t.Errorf("after a repeated request the PDB has the status %+v, want an unchanged one that allows 1 disruption", got.Status)
	}
	o.now = noon.Add(time.Minute)
	o.admits(readyPod(0))
	if got := o.pdb().Status; !got.DisruptedPods["orders-0"].Time.Equal(o.now) || got.DisruptionsAllowed != 1 {
		t.Errorf("after a later request the PDB has the status %+v, want a renewed entry and 1 disruption", got)
	}
	o.admits(readyPod(1))
	o.replace(memberPod(2, false, false))
	o.refuses(readyPod(0), "The deletion of pod orders-1 was admitted")
}

// Kubernetes keeps the entry in the PDB if a new pod takes the name before the disruption controller sees the old one go.
func TestReservationEndsWithItsPod(t *testing.T) {
	o := newOrders(t, 3, true)
	o.admits(readyPod(0))
	successor := readyPod(0)
	successor.SetUID("successor")
	o.replace(successor)
	o.admits(readyPod(1))
}

func TestReservationFromAWrongClockHoldsNothing(t *testing.T) {
	o := newOrders(t, 3, true)
	o.now = noon.AddDate(1, 0, 0)
	o.admits(readyPod(0))
	o.now = noon
	o.admits(readyPod(1))
	o.now = noon.Add(-20 * time.Second)
	o.refuses(readyPod(0), "The deletion of pod orders-1 was admitted")
}

func TestRequestsThatReserveNothing(t *testing.T) {
	unknown := readyPod(0)
	unknown.SetUID("guessed")
	misnamed := readyPod(0)
	misnamed.SetUID(readyPod(1).GetUID())
	bound := memberPod(0, false, false)
	bound.Status.Phase = "Bound"
	terminating := readyPod(0)
	terminating.SetFinalizers([]string{"example.com/stopping"})
	withUID := func(object client.Object, uid types.UID) client.Object {
		object.SetUID(uid)
		return object
	}
	for name, c := range map[string]struct {
		size     int
		path     string
		object   client.Object
		isDryRun bool
		live     client.Object
	}{
		"a dry run":                         {size: 3, path: Path, object: readyPod(0), isDryRun: true},
		"componentProtection is Warn":       {size: 3, path: WarnPath, object: readyPod(0)},
		"a pod of two":                      {size: 2, path: Path, object: readyPod(0)},
		"an unready pod":                    {size: 3, path: Path, object: memberPod(0, false, false), live: memberPod(0, false, false)},
		"a forged UID":                      {size: 3, path: Path, object: unknown},
		"the UID of another pod":            {size: 3, path: Path, object: misnamed},
		"a forged state to avoid the rule":  {size: 3, path: Path, object: memberPod(0, true, true)},
		"a pod with the phase of a PVC":     {size: 3, path: Path, object: bound},
		"a Node with a forged UID":          {size: 3, path: Path, object: withUID(memberNode(0), "guessed")},
		"a volume with a forged UID":        {size: 3, path: Path, object: withUID(memberVolume(0), "guessed")},
		"a Node of two":                     {size: 2, path: Path, object: memberNode(0)},
		"a dry run for a Node":              {size: 3, path: Path, object: memberNode(0), isDryRun: true},
		"a pod that is already Terminating": {size: 3, path: Path, object: readyPod(0), live: terminating},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOrders(t, c.size, true)
			if c.live != nil {
				o.replace(c.live)
			}
			if c.live == terminating {
				o.mustDelete(terminating)
			}
			if got := o.refusal(c.path, c.object, c.isDryRun); got != "" {
				t.Errorf("the deletion is refused: %s", got)
			}
			o.wantNothingReserved()
		})
	}
}

func TestPDBOfSomebodyElseIsLeftAlone(t *testing.T) {
	o := newOrders(t, 3, true)
	foreign := ordersPDB(1)
	foreign.Labels = nil
	o.replace(foreign)
	o.admits(readyPod(0))
	o.refuses(readyPod(1), "The deletion of pod orders-0 was admitted")
	if got := o.pdb().Status; len(got.DisruptedPods) > 0 || got.DisruptionsAllowed != 1 {
		t.Errorf("the PDB has the status %+v, want an unchanged one", got)
	}
}

func TestConflictIsJudgedAgain(t *testing.T) {
	for size, want := range map[int]string{3: "The deletion of pod orders-1 was admitted", 5: ""} {
		o := newOrders(t, size, false)
		o.beforeLease = func(string) error {
			o.beforeLease = func(string) error { return nil }
			o.admits(readyPod(1))
			return nil
		}
		if got := o.refusal(Path, readyPod(0), false); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("with %d members the refusal is %q, want one with %q", size, got, want)
		}
	}
}

func TestDeletionThatCannotBeReservedIsRefused(t *testing.T) {
	for want, failure := range map[string]error{
		"create Lease orders-quorate-disruptions: exceeded quota": errors.New("exceeded quota"),
		"another disruption was reserved at the same time":        apierrors.NewConflict(coordinationv1.Resource("leases"), "", nil),
	} {
		o := newOrders(t, 3, true)
		o.beforeLease = func(string) error { return failure }
		want = "the request is refused because it could not be reserved: " + want + "; nothing was changed, try again later, " +
			"or skip all checks of this object with: " +
			"kubectl annotate -n ns persistentvolumeclaim/data-orders-0 quorate.dev/skip-protection=true (not-reserved)"
		if got := o.refusal(Path, memberPVC(0, false), false); got != want {
			t.Errorf("got the refusal %q, want %q", got, want)
		}
		o.wantNothingReserved()
	}
}

// silentReservations never answers a read in time.
type silentReservations struct{ client.Client }

func (silentReservations) Get(context.Context, client.ObjectKey, client.Object, ...client.GetOption) error {
	return context.DeadlineExceeded
}

func TestDeletionIsRefusedIfTheReservationsCannotBeRead(t *testing.T) {
	o := newOrders(t, 3, true)
	o.options.Budget = DefaultBudget
	g := gateOver(t, o.options, o, o.now)
	g.reservations.Live = silentReservations{o}
	const want = "could not check for other disruptions: no response from the API server within 3s; " +
		"nothing was changed, try again later, or skip all checks of this object with: " +
		"kubectl annotate -n ns pod/orders-0 quorate.dev/skip-protection=true (live-read)"
	if response := askToDelete(t.Context(), t, g, Path, readyPod(0), false); response.Allowed || response.Result.Message != want {
		t.Errorf("got %+v, want the refusal %q", response, want)
	}
}

func TestFailingLeaseHoldsDrainsOnlyOnce(t *testing.T) {
	o := newOrders(t, 3, true)
	o.beforeLease = func(verb string) error { return map[string]error{"update": errors.New("refused by a policy")}[verb] }
	g := gateOver(t, o.options, o, noon)
	g.now = func() time.Time { return o.now }
	for ; o.now.Before(noon.Add(time.Hour)); o.now = o.now.Add(time.Minute) {
		if askToDelete(t.Context(), t, g, Path, readyPod(0), false).Allowed {
			t.Fatal("a deletion was admitted without a reservation")
		}
	}
	if got := o.pdb().Status.DisruptedPods["orders-0"]; !got.Time.Equal(noon) {
		t.Errorf("the entry in the PDB was renewed at %s", got)
	}
}

func TestSenderThatHangsUpIsStillCounted(t *testing.T) {
	o := newOrders(t, 3, true)
	ctx, hangUp := context.WithCancel(t.Context())
	defer hangUp()
	o.beforeLease = func(string) error { hangUp(); return nil }
	askToDelete(ctx, t, gateOver(t, o.options, o, o.now), Path, readyPod(0), false)
	o.refuses(readyPod(1), "The deletion of pod orders-0 was admitted")
}

func TestUnusedReservationsAreBounded(t *testing.T) {
	o := newOrders(t, 3, true)
	for i := range 3 {
		o.now = noon.Add(time.Duration(i) * reservation.Lifetime)
		o.admits(readyPod(i))
	}
	o.now = noon.Add(3 * reservation.Lifetime)
	o.refuses(memberPVC(0, false), "several recent deletions were admitted but did not happen, "+
		"so none is reserved before 2030-01-02T12:12:00Z")
	o.admits(memberPod(0, false, false))
	o.now = noon.Add(12 * time.Minute)
	o.admits(memberPVC(0, false))
}

func TestUsedReservationsAreNotBounded(t *testing.T) {
	o := newOrders(t, 3, true)
	for i := range 10 {
		o.now = noon.Add(time.Duration(i) * 40 * time.Second)
		pod := readyPod(i % 3)
		pod.SetUID(ordersMeta(fmt.Sprint(i), false).UID)
		o.replace(pod.DeepCopyObject().(client.Object))
		o.admits(pod)
		o.replace(readyPod(i % 3))
	}
}

// However a forger chooses objects and times, evictions are free for at least six of any twelve minutes.
func TestForgedReviewsLeaveDrainsTheirTurn(t *testing.T) {
	const step, window = 10 * time.Second, 72
	for seed := range uint64(6) {
		o, random := newOrders(t, 5, true), rand.New(rand.NewPCG(seed, 0))
		// A patient forger renews just before the hold would end.
		patience, held := time.Duration(seed)*22*time.Second, []bool{}
		for last := (time.Time{}); len(held) < 3*window; o.now = o.now.Add(step) {
			object := []client.Object{readyPod(random.IntN(5)), memberPVC(random.IntN(5), false)}[random.IntN(2)]
			if o.now.Sub(last) >= patience && o.refusal(Path, object, false) == "" {
				last = o.now
			}
			isHeld := false
			for _, at := range o.pdb().Status.DisruptedPods {
				isHeld = isHeld || o.now.Sub(at.Time) < reservation.Lifetime
			}
			held = append(held, isHeld)
		}
		for start := range len(held) - window {
			if free := strings.Count(fmt.Sprint(held[start:start+window]), "false"); time.Duration(free)*step < 6*time.Minute {
				t.Fatalf("with seed %d, evictions are free for only %s of the twelve minutes from step %d",
					seed, time.Duration(free)*step, start)
			}
		}
	}
}
