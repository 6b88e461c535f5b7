package etcd

import (
	"encoding/json"
	"maps"
	"regexp"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

func (l *life) set() *appsv1.StatefulSet { return one[*appsv1.StatefulSet](l.apiStore, "main") }

func (l *life) growVolumes() {
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Storage.Size = new(resource.MustParse("1100Mi")) })
}

// The canary's claim would hold back every other Etcd.
func TestCanaryFinishesBehindAMirror(t *testing.T) {
	for name, isOfEarlierRelease := range map[string]bool{"a new Etcd": false, "an Etcd of release 0.6": true} {
		t.Run(name, func(t *testing.T) {
			l := lifeWithSettings(t, v1alpha1.EtcdConfig{})
			l.apiStore.policy = policy{images: true, templates: true}
			if isOfEarlierRelease {
				l.wantAsAsked()
				delete(l.set().Spec.Template.Annotations, render.AgentImageAnnotation)
				delete(l.set().Spec.Template.Annotations, render.EtcdImageAnnotation)
				l.set().Annotations = map[string]string{render.CanaryAnnotation: "/agent:1"}
				put(l.apiStore, l.set())
				l.restartManager()
			}
			l.wantAsAsked()
			l.r.Images.Agent = "agent:2"
			l.wantAsAsked()
			if claims := l.set().Annotations[render.CanaryAnnotation]; claims != "" {
				l.fatal("the Etcd is still the canary for " + claims)
			}
		})
	}
}

func TestRestoreRefusesABrokenImageBehindAMirror(t *testing.T) {
	l := settledLife(t, 3)
	l.apiStore.policy = policy{images: true, templates: true}
	name := l.withBackup().add(1, nil)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Image = edits.MissingImage })
	l.passFor(5 * time.Minute)
	op := l.restore(name)
	l.reconcileRestore(2 * time.Minute)
	l.wantPhase(op, v1alpha1.PhasePaused, "does not start with the current spec")
}

func TestLargerVolumesWaitForAPolicy(t *testing.T) {
	restart := regexp.MustCompile(`kubectl patch -n plant etcd/main --type=merge -p '(.*?)'`)
	for cause, p := range map[string]policy{
		"would restart pod main-0 by changing the image agent:1 to " + mirror + "agent:1": {images: true, updates: true},
		"refuses to update pod main-0, because an admission policy changes":               {variables: true, updates: true},
	} {
		t.Run(cause, func(t *testing.T) {
			l := settledLife(t, 3)
			l.declareOpen()
			uid := l.set().UID
			l.apiStore.policy = p
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Quota = l.etcd().Status.Space.Quota }) // The pods have no other reason to restart.
			l.growVolumes()
			check := l.unchanged(0, 1, 2)
			l.passFor(3 * time.Minute)
			check()
			if l.set().UID != uid || l.set().DeletionTimestamp != nil || l.claim(0).Status.Capacity.Storage().String() != "1100Mi" {
				l.fatal("the StatefulSet must stay, and the volumes must grow")
			}
			l.wantError(v1alpha1.ErrSyncResource, cause)

			patch := restart.FindStringSubmatch(edits.Says(l.etcd().Status))
			if patch == nil {
				l.fatal("the status has no command")
			}
			l.edit(func(s *v1alpha1.EtcdSpec) {
				noError(t, json.Unmarshal([]byte(patch[1]), &struct {
					Spec *v1alpha1.EtcdSpec `json:"spec"`
				}{s}))
			})
			if l.passFor(30 * time.Second); restart.MatchString(edits.Says(l.etcd().Status)) {
				l.fatal("the status advises another restart during the first one")
			}
			l.wantAsAsked()
		})
	}
}

func TestNotReadyWhileTheStatefulSetIsRecreated(t *testing.T) {
	l := settledLife(t, 3)
	l.growVolumes()
	for range 2 {
		if l.reconcileOnly(1); l.set().DeletionTimestamp == nil || l.isReady() {
			l.fatal("the StatefulSet must be terminating, and the Etcd not Ready")
		}
	}
}

func TestStatefulSetThatCannotReleaseItsPods(t *testing.T) {
	l := settledLife(t, 3)
	l.apiStore.policy = policy{variables: true, updates: true}
	l.mustDelete(l.set())
	l.mustDelete(l.pod(2))
	l.passFor(2 * time.Minute)
	l.wantError(v1alpha1.ErrSyncResource, "The StatefulSet cannot release its pods, so deleted pods do not return")
	if !l.heedPolicy(l.etcd().Status.LastErrors[0].Description) {
		l.fatal("the first error has no advice")
	}
	l.wantAsAsked()
}

// The policy starts after the old StatefulSet has released its pods.
func TestAdoptionBesideAPolicy(t *testing.T) {
	for cause, p := range map[string]policy{
		"Waiting to create the StatefulSet":     {images: true, updates: true},
		"The StatefulSet cannot adopt its pods": {variables: true, updates: true},
	} {
		t.Run(cause, func(t *testing.T) {
			l := settledLife(t, 3)
			l.mustDelete(l.set())
			l.kubernetes()
			l.apiStore.policy = p
			l.passFor(2 * time.Minute)
			l.wantError(v1alpha1.ErrSyncResource, cause)
			l.heedPolicy(edits.Says(l.etcd().Status))
			l.wantAsAsked()
		})
	}
}

// The garbage collector also releases a pod that is terminating.
func TestTerminatingPodKeepsTheStatefulSet(t *testing.T) {
	l := settledLife(t, 3)
	l.apiStore.policy = policy{variables: true, updates: true}
	for i := range 2 {
		l.apiStore.policy.mutate(&l.pod(i).ObjectMeta, &l.pod(i).Spec)
	}
	l.mustDelete(l.pod(2))
	l.growVolumes()
	if l.reconcileOnly(2); l.set().DeletionTimestamp != nil {
		l.fatal("the StatefulSet was deleted")
	}
}

func TestStatefulSetIsCreatedWithoutAQuorum(t *testing.T) {
	l := settledLife(t, 3)
	for _, o := range []client.Object{l.set(), l.pod(1), l.pod(2)} {
		l.mustDelete(o)
	}
	l.kubernetes()
	l.apiStore.policy = policy{images: true, updates: true}
	l.wantAsAsked()
}

func TestChangedPVCTemplateIsNotRecreatedAgain(t *testing.T) {
	l := settledLife(t, 3)
	l.apiStore.policy = policy{pvcTemplates: true}
	l.growVolumes()
	l.wantAsAsked()
	uid := l.set().UID
	if l.passFor(2 * time.Minute); l.set() == nil || l.set().UID != uid {
		l.fatal("the StatefulSet was recreated again")
	}
}

func sealedBy(name string) []metav1.OwnerReference {
	return []metav1.OwnerReference{{APIVersion: "secrets.example.com/v1", Kind: "SealedSecret", Name: name, UID: "sealed",
		Controller: new(true)}}
}

func TestCAOfAnotherControllerIsUsedButNotWritten(t *testing.T) {
	settings := v1alpha1.EtcdConfig{TLS: &v1alpha1.ManagedTLS{}}
	source := lifeWithSettings(t, settings)
	source.pass()
	for _, owner := range []string{"sealed-ca", "main"} { // The second one has the Etcd's name.
		t.Run(owner, func(t *testing.T) {
			l := lifeWithSettings(t, settings)
			name := l.names.ClientCASecret()
			ca := &corev1.Secret{
				ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: name, OwnerReferences: sealedBy(owner)},
				Type:       v1alpha1.SecretType, Data: maps.Clone(one[*corev1.Secret](source.apiStore, name).Data),
			}
			put(l.apiStore, ca)
			l.passFor(time.Minute)
			l.wantError(v1alpha1.ErrWriteSecret, "have SealedSecret "+owner+" annotate the Secret with")
			if errs := l.etcd().Status.LastErrors; len(errs) != 1 {
				l.fatal("one cause has several errors")
			}

			ca.Annotations = map[string]string{v1alpha1.AnnotationAdoptSecret: "plant"}
			delivered := ca.DeepCopy()
			l.passUntilSettled()
			l.wantReady()

			delivered.Annotations["quorate.dev/rotate"] = "now"
			ca.Annotations = maps.Clone(delivered.Annotations)
			l.passFor(time.Minute)
			l.wantError(v1alpha1.ErrWriteSecret, "kubectl delete -n plant sealedsecret/"+owner+" --cascade=orphan")
			server := render.ServerSecret(l.now()).Name
			l.drop(one[*corev1.Secret](l.apiStore, server))
			if l.pass(); one[*corev1.Secret](l.apiStore, server) == nil {
				l.fatal("no certificate is issued while the rotation waits")
			}
			if !equality.Semantic.DeepEqual(one[*corev1.Secret](l.apiStore, name), delivered) {
				l.fatal("the Secret was written")
			}

			old := l.seat(1).ID
			*l.diskOf(1) = played{}
			if l.passFor(10 * time.Minute); l.seat(1) == nil || l.seat(1).ID == old {
				l.fatal("the member with an empty disk was not replaced")
			}
		})
	}
}

func TestEvictedSeedPodIsCreatedAgain(t *testing.T) {
	l, op := whileSeeding(t, nil)
	l.pass()
	evicted := l.seedPod()
	if evicted.Annotations["karpenter.sh/do-not-disrupt"] != "true" {
		l.fatal("an autoscaler may evict the seed pod")
	}
	evicted.DeletionTimestamp, evicted.Status.Phase = new(metav1.NewTime(l.clock.Now())), corev1.PodFailed
	l.isSeedSlow = false
	l.reconcileRestore(4 * time.Minute)
	if op.Status.Phase == v1alpha1.PhasePaused || l.cluster != restoredCluster {
		l.fatal("the restore did not continue: " + op.Status.Message)
	}
}
