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
	"github.com/quorate/quorate/guard/startup"
	"github.com/quorate/quorate/internal/admission/external"
	backup "github.com/quorate/quorate/internal/backup/external"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/reconcilers/cycle"
)

const (
	// probeTimeout outlasts an election. A member that takes longer is not counted on.
	probeTimeout = 3 * time.Second
	// hurriedTimeout replaces it while the webhook holds a request for the check.
	hurriedTimeout = time.Second
	viewTimeout    = 8 * time.Second
	// renewEvery is half of the time for which admission believes a status.
	renewEvery = 30 * time.Second
	// unknownAfter keeps an election or a slow moment from making the gate count pods instead of members.
	unknownAfter = 10 * time.Second
)

var (
	errNoAddress      = errors.New("it is not running")
	errMembersChanged = errors.New("the member list has changed during the check")
)

// readMembers asks every pod by itself, because one that is cut off, or that has lost its disk, gives another answer than the rest.
func (c *check) readMembers(ctx context.Context) error {
	if c.object.Status.StatefulSet == nil {
		return nil
	}
	if err := c.readCredentials(ctx); err != nil {
		return err
	}
	answers := c.askPods(ctx)
	status := &c.object.Status
	before := identity{status.ClusterID, status.Revision}
	known, isReplaced := sortOut(before, answers, c.wantedPods())
	if chosen := choose(answers); chosen != nil {
		c.readView(ctx, chosen, answers)
	}
	if c.failure.answers = answers; errors.Is(c.failure.view, errMembersChanged) {
		c.AgainWithin(soonest)
		return cycle.ErrOver
	}
	status.ClusterID, status.Revision = known.id, known.revision
	if c.recordPods(answers, isReplaced); isReplaced {
		c.replaced = &before
	}
	if c.view == nil {
		c.recordSilence()
		return nil
	}
	return c.recordMembers(ctx, answers)
}

func (c *check) options(url string, timeout time.Duration) etcd.Options {
	o := c.credentials.Options(url)
	o.Hosts, o.CallTimeout = c.hosts, timeout
	return o
}

func (c *check) askPods(ctx context.Context) []answer {
	answers := make([]answer, len(c.pods))
	c.hosts = map[string][]netip.Addr{}
	for i := range c.pods {
		pod := &c.pods[i]
		url, host := startup.ClientURL(pod, backup.HasCertificates(c.secret))
		answers[i] = answer{pod: pod, url: url, err: errNoAddress, kind: v1alpha1.AnswerNone, last: c.lastOf(pod.Name)}
		if address, err := netip.ParseAddr(pod.Status.PodIP); err == nil && pod.Status.Phase == corev1.PodRunning {
			answers[i].err, c.hosts[host] = nil, []netip.Addr{address}
		}
	}
	timeout := probeTimeout
	if awaitsCheck(c.object) {
		timeout = hurriedTimeout
	}
	parallel.For(len(answers), func(i int) {
		if answers[i].err == nil {
			c.askPod(ctx, &answers[i], timeout)
		}
	})
	return answers
}

// askPod falls back on the question whether the member has a leader, which needs neither credentials nor a quorum.
func (c *check) askPod(ctx context.Context, a *answer, timeout time.Duration) {
	if a.err = c.failure.credentials; a.err == nil {
		a.ProbeResult, a.err = c.reconciler.probe(ctx, c.options(a.url, timeout))
	}
	if a.err == nil || errors.Is(a.err, etcd.ErrLearner) {
		a.kind = v1alpha1.AnswerMember
		return
	}
	if errors.Is(a.err, etcd.ErrUnreached) {
		return
	}
	switch hasLeader, own, err := c.reconciler.hasLeader(ctx, c.options(a.url, timeout)); {
	case err != nil:
	case !hasLeader:
		a.kind, a.ProbeResult = v1alpha1.AnswerNoLeader, own
	case c.failure.credentials != nil || login.IsDenied(a.err):
		a.kind, a.ProbeResult = v1alpha1.AnswerDenied, own
	}
}

// readView sets the view or the failure.
func (c *check) readView(ctx context.Context, chosen *answer, answers []answer) {
	pods := matchPods(c.object, chosen, answers)
	o := c.options(chosen.url, viewTimeout)
	// Each pod has its own scheme, and the client uses TLS only for an https URL.
	o.ClusterID, o.SharedURLs, o.TLS = chosen.ClusterID, true, c.credentials.Options("https://").TLS
	o.Locate = func(m guard.Member, published []string) []string {
		isOwn := func(a answer) bool { return a.kind == v1alpha1.AnswerMember && a.isFrom(chosen.ClusterID, m.ID) }
		if i := slices.IndexFunc(answers, isOwn); i >= 0 {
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
	status.Members, status.Endpoints = nil, nil
	pods := map[v1alpha1.HexID]string{}
	for id, pod := range c.podsOfMembers {
		pods[etcd.FormatID(id)] = pod
	}
	// Admission counts on an unready pod only if its member was checked after the pod had become unready.
	isDue := isRenewalDue(status.MembersCheckedAt, now) || slices.ContainsFunc(answers, func(a answer) bool {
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
		if i := slices.IndexFunc(answers, func(a answer) bool { return a.pod.Name == m.Pod && !a.isDiverged }); i >= 0 {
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
	for _, pvc := range c.pvcs {
		if !slices.Contains(pvcs, pvc.Name) || pvc.Spec.VolumeName == "" {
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
