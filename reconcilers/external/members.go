package external

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/admission/external"
	backup "github.com/quorate/quorate/internal/backup/external"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/cycle"
)

const (
	// probeTimeout outlasts an election. A member that takes longer is not counted on.
	probeTimeout = 3 * time.Second
	viewTimeout  = 8 * time.Second
	// renewEvery is half of the time for which admission believes a status.
	renewEvery = 30 * time.Second
	// unknownAfter keeps an election or a slow moment from lifting the protection of the pods.
	unknownAfter = 10 * time.Second
)

var (
	errNoAddress      = errors.New("it is not running")
	errMembersChanged = errors.New("the member list has changed during the check")
)

// access is how the manager logs in to a cluster.
type access struct {
	// source identifies the Secret's version and the scheme.
	source      string
	credentials backup.Credentials
}

// readMembers asks every pod by itself, because one that is cut off, or that has lost its disk, gives another answer than the rest.
func (c *check) readMembers(ctx context.Context) error {
	secret, err := c.readSecret(ctx)
	if err != nil {
		return err
	}
	answers, hosts := make([]answer, len(c.pods)), map[string][]netip.Addr{}
	for i := range c.pods {
		url, host := clientURL(&c.pods[i], len(secret.Data[corev1.ServiceAccountRootCAKey])+len(secret.Data[corev1.TLSCertKey]) > 0)
		answers[i] = answer{pod: &c.pods[i], url: url, err: errNoAddress}
		if address, err := netip.ParseAddr(c.pods[i].Status.PodIP); err == nil && c.pods[i].Status.Phase == corev1.PodRunning {
			answers[i].err, hosts[host] = nil, []netip.Addr{address}
		}
	}
	if len(answers) > 0 && c.failure.credentials == nil {
		c.ask(ctx, answers, hosts, secret)
	}
	if c.failure.answers = answers; errors.Is(c.failure.view, errMembersChanged) {
		c.AgainWithin(soonest)
		return cycle.ErrOver
	}
	if c.view == nil {
		c.recordSilence()
		return nil
	}
	return c.recordMembers(ctx, answers)
}

// readSecret returns an empty Secret if there is none.
func (c *check) readSecret(ctx context.Context) (*corev1.Secret, error) {
	name := c.object.Spec.CredentialsRef.Name
	if name == "" {
		return &corev1.Secret{}, nil
	}
	secret, err := cycle.Get[corev1.Secret](ctx, c.reconciler.Live, client.ObjectKey{Namespace: c.object.Namespace, Name: name})
	if secret == nil {
		c.failure.credentials = errors.New("there is no Secret " + name)
		return &corev1.Secret{}, err
	}
	if secret.Data == nil { // A nil map stands for no Secret.
		secret.Data = map[string][]byte{}
	}
	return secret, nil
}

func (c *check) credentials(secret *corev1.Secret, url string) (backup.Credentials, error) {
	scheme, _, _ := strings.Cut(url, ":")
	key, a := client.ObjectKeyFromObject(c.object), access{source: scheme + " " + string(secret.UID) + " " + secret.ResourceVersion}
	if known, ok := c.reconciler.logins.Load(key); ok && known.(access).source == a.source {
		return known.(access).credentials, nil
	}
	var err error
	if a.credentials, err = backup.ParseCredentials(secret.Data, []string{url}); err == nil {
		c.reconciler.logins.Store(key, a)
	}
	return a.credentials, err
}

// ask fills in the answers, and sets the view or the failure.
func (c *check) ask(ctx context.Context, answers []answer, hosts map[string][]netip.Addr, secret *corev1.Secret) {
	credentials, err := c.credentials(secret, answers[0].url)
	if c.failure.credentials = err; err != nil {
		return
	}
	c.expiry = credentials.ExpiryProblem(secret.Name, c.reconciler.Clock.Now())
	options := func(url string, timeout time.Duration) etcd.Options {
		o := credentials.Options(url)
		o.Hosts, o.CallTimeout = hosts, timeout
		return o
	}
	parallel.For(len(answers), func(i int) {
		if a := &answers[i]; a.err == nil {
			a.ProbeResult, a.err = c.reconciler.probe(ctx, options(a.url, probeTimeout))
		}
	})
	chosen := choose(answers, c.object.Status.ClusterID)
	if chosen == nil {
		if i := slices.IndexFunc(answers, func(a answer) bool { return a.err == nil }); i >= 0 {
			c.failure.view = errors.New("pod " + answers[i].pod.Name + " belongs to another cluster than before")
		}
		return
	}
	pods := matchPods(c.object, chosen, answers)
	o := options(chosen.url, viewTimeout)
	o.ClusterID, o.SharedURLs = chosen.ClusterID, true
	o.Locate = func(m guard.Member, published []string) []string {
		if i := slices.IndexFunc(answers, func(a answer) bool { return a.isFrom(chosen.ClusterID, m.ID) }); i >= 0 {
			return []string{answers[i].url}
		}
		scheme, _, _ := strings.Cut(chosen.url, ":")
		// A URL with another scheme could get the password without TLS.
		isUsable := func(url string) bool { return pods[m.ID] == "" && strings.HasPrefix(url, scheme+":") }
		return slices.DeleteFunc(slices.Clone(published[:min(len(published), 3)]), func(url string) bool { return !isUsable(url) })
	}
	view, err := c.reconciler.view(ctx, o)
	switch {
	case err != nil:
		c.failure.view = err
	case len(view.Members) > v1alpha1.MaxExternalMembers:
		c.failure.view = errors.New("it lists more than 20 members")
	case !slices.EqualFunc(view.Members, chosen.Members, func(a guard.Member, b etcd.Listed) bool { return a.ID == b.ID }):
		c.failure.view = errMembersChanged
	default:
		c.view, c.podsOfMembers = view, pods
	}
}

func (c *check) recordMembers(ctx context.Context, answers []answer) error {
	status, now := &c.object.Status, metav1.NewTime(c.reconciler.Clock.Now()).Rfc3339Copy()
	before := status.Members
	status.ClusterID, status.Members, status.Endpoints = etcd.FormatID(c.view.ClusterID), nil, nil
	pods := map[v1alpha1.HexID]string{}
	for id, pod := range c.podsOfMembers {
		pods[etcd.FormatID(id)] = pod
	}
	// Admission counts on an unready pod only if its member was checked after the pod had become unready.
	isDue := now.Sub(status.MembersCheckedAt.Time).Abs() >= renewEvery-usual || slices.ContainsFunc(answers, func(a answer) bool {
		return a.err == nil && slices.ContainsFunc(a.pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status != corev1.ConditionTrue && !c.LastTransitionTime.Before(&status.MembersCheckedAt)
		})
	})
	for _, listed := range etcd.Continued(etcd.StatusOf(c.view.Members, v1alpha1.MaxExternalMembers), plain(before), now) {
		m := v1alpha1.ExternalEtcdMember{EtcdMember: listed, Pod: pods[listed.ID]}
		m.Name = conditions.Cut(m.Name, 253)
		if m.Pod != "" {
			m.PVCs = external.PVCsOf(c.object, m.Pod)
		}
		if i := slices.IndexFunc(answers, func(a answer) bool { return a.pod.Name == m.Pod }); i >= 0 {
			if status.Endpoints = append(status.Endpoints, v1alpha1.URL(answers[i].url)); m.Healthy {
				m.PodUID = answers[i].pod.UID
			}
		}
		was := slices.IndexFunc(before, func(b v1alpha1.ExternalEtcdMember) bool { return b.ID == m.ID && b.PodUID == m.PodUID })
		var err error
		if !isDue && was >= 0 {
			m.VolumeDeleted = before[was].VolumeDeleted
		} else if m.VolumeDeleted, err = c.isVolumeDeleted(ctx, m.PVCs); err != nil {
			return err
		}
		status.Members = append(status.Members, m)
	}
	if isDue {
		status.MembersCheckedAt = now
	}
	return nil
}

// isVolumeDeleted is read at least at each renewal, which is sooner than the reservation of a volume's deletion ends.
func (c *check) isVolumeDeleted(ctx context.Context, pvcs []string) (bool, error) {
	for _, name := range pvcs {
		pvc, err := cycle.Get[corev1.PersistentVolumeClaim](ctx, c.reconciler.Live, client.ObjectKey{Namespace: c.object.Namespace, Name: name})
		if err != nil {
			return false, err
		}
		if pvc == nil || pvc.Spec.VolumeName == "" {
			continue
		}
		if !pvc.DeletionTimestamp.IsZero() {
			return true, nil
		}
		volume, err := cycle.Get[corev1.PersistentVolume](ctx, c.reconciler.Live, client.ObjectKey{Name: pvc.Spec.VolumeName})
		if volume == nil || !volume.DeletionTimestamp.IsZero() {
			return true, err
		}
	}
	return false, nil
}

// recordSilence keeps the last member list, without a healthy member.
func (c *check) recordSilence() {
	status, now := &c.object.Status, metav1.NewTime(c.reconciler.Clock.Now())
	isRecent := false
	for i, m := range etcd.Unheard(plain(status.Members), now) {
		status.Members[i].EtcdMember, status.Members[i].PodUID = m, ""
		isRecent = isRecent || now.Sub(m.UnhealthySince.Time).Abs() < unknownAfter
	}
	if !isRecent {
		status.MembersCheckedAt = metav1.Time{}
	}
}

func plain(members []v1alpha1.ExternalEtcdMember) (out []v1alpha1.EtcdMember) {
	for _, m := range members {
		out = append(out, m.EtcdMember)
	}
	return out
}
