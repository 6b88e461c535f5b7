package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// lifeWithSettings returns an Etcd of three members that has not been reconciled yet.
func lifeWithSettings(t *testing.T, settings v1alpha1.EtcdConfig) *life {
	settings.ClientPort, settings.PeerPort = 2379, 2380
	return newLife(t, 1, v1alpha1.EtcdSpec{Replicas: new(int32(3)), Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("1Gi"))}, Etcd: &settings})
}

// The simulated members do not use the certificate, like real ones that are connected already.
func TestStagingNeedsAUsablePeerCertificate(t *testing.T) {
	for problem, notAfter := range map[string]time.Time{
		"expired at": destroyedAt.Add(time.Minute),
		"lacks the DNS names *.main-peer.plant.svc.": destroyedAt.AddDate(1, 0, 0),
	} {
		t.Run(problem, func(t *testing.T) {
			l := lifeWithSettings(t, v1alpha1.EtcdConfig{PeerTLS: &v1alpha1.PeerTLS{SecretRef: v1alpha1.LocalRef{Name: "server"}}})
			l.issueCertificates("ca", notAfter)
			l.passUntilSettled()
			l.wantReady()
			l.wantRestored(l.restore(l.withBackup().add(1, nil)), restoredCluster, "not staged, because the peer certificate in Secret server "+problem)
		})
	}
}

// authStore has the result of the check for authentication.
type authStore struct {
	enabled bool
	err     error
}

type authConn struct {
	Cluster
	*authStore
}

func (a authConn) AuthStatus(context.Context) (bool, uint64, error) { return a.enabled, 1, a.err }

func (l *life) withAuthStore(enabled bool) *authStore {
	a := &authStore{enabled: enabled}
	l.r.Dial = func(ctx context.Context, o etcdclient.Options) (Cluster, error) {
		conn, err := l.dial(ctx, o)
		return authConn{conn, a}, err
	}
	return a
}

func TestAuthenticationWithoutAuthInTheSpecIsReported(t *testing.T) {
	l := lifeWithSettings(t, v1alpha1.EtcdConfig{TLS: &v1alpha1.ManagedTLS{}})
	l.withAuthStore(true)
	l.passFor(15 * time.Minute)
	if l.wantReady(); !l.etcd().Status.AuthenticationEnabled || l.events("the certificate in Secret main-client-tls gives no access") != 1 {
		l.fatal("want status.authenticationEnabled, and one warning")
	}
	if l.events("rootPasswordSecretRef if root is to keep a password") != 1 {
		l.fatal("the warning's advice would remove the password of root")
	}
}

// The metadata does not say whether the snapshot has authentication enabled, so the job has to check. The issued
// certificate logs in as root either way, so a restore that has disabled authentication can be undone.
func TestJobChecksTheAuthenticationOfAnOldSnapshot(t *testing.T) {
	for _, enabled := range []bool{false, true} {
		l := lifeWithSettings(t, v1alpha1.EtcdConfig{TLS: &v1alpha1.ManagedTLS{}})
		auth := l.withAuthStore(false)
		l.passUntilSettled()
		auth.enabled, l.stagers.areSlow = enabled, true // By hand, just before the restore.
		op := l.restore(l.withBackup().add(1, nil))
		l.passFor(2 * time.Minute)
		l.wantPhase(op, v1alpha1.PhasePending, "0 of 3 volumes have it")
		if got := jobOf(t, l.stagingPod(0)).Access; got == nil || got.User != "root" || got.KeepAuthentication != enabled {
			l.fatal(fmt.Sprintf("the job has the access %+v, want root and KeepAuthentication %t", got, enabled))
		}
		l.wantRestored(op, stagedCluster, "")
	}
}

func TestRestoreWaitsForTheUsers(t *testing.T) {
	for name, recovers := range map[string]bool{"until they exist": true, "until the progress deadline": false} {
		t.Run(name, func(t *testing.T) {
			l := lifeWithSettings(t, v1alpha1.EtcdConfig{TLS: &v1alpha1.ManagedTLS{}, Auth: &v1alpha1.Auth{}})
			auth := l.withAuthStore(true)
			l.passUntilSettled()
			op := l.restore(l.withBackup().add(1, nil))
			l.untilStep(v1alpha1.RecoveryRejoining)
			auth.err = errors.New("etcdserver: too many requests")
			l.reconcileRestore(2 * time.Minute)
			l.wantPhase(op, v1alpha1.PhaseRunning, "Applying spec.etcd.auth")
			if !recovers {
				l.reconcileRestore(10 * time.Minute)
				l.wantPhase(op, v1alpha1.PhaseCompleted, "spec.etcd.auth is not fully applied")
				l.wantStatus("too many requests")
				return
			}
			auth.err = nil
			l.reconcileRestore(time.Minute)
			if l.wantPhase(op, v1alpha1.PhaseCompleted, ""); strings.Contains(op.Status.Message, "spec.etcd.auth") {
				l.fatal("the operation says: " + op.Status.Message)
			}
		})
	}
}

func TestCommitRecordsAuthentication(t *testing.T) {
	l := lifeWithSettings(t, v1alpha1.EtcdConfig{TLS: &v1alpha1.ManagedTLS{}, Auth: &v1alpha1.Auth{}})
	l.passUntilSettled()
	l.etcd().Status.AuthenticationEnabled = false // As for an open cluster that got spec.etcd.auth while it was down.
	l.restore(l.withBackup().add(1, nil))
	if l.untilStep(v1alpha1.RecoveryRejoining); !l.etcd().Status.AuthenticationEnabled {
		l.fatal("admission would let spec.etcd.auth be removed")
	}
}

func TestRestoreDisablesAuthenticationOnlyWithConsent(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	withTLS := v1alpha1.EtcdConfig{TLS: &v1alpha1.ManagedTLS{}}
	const refusal = "would disable authentication"
	for name, c := range map[string]struct {
		settings                 v1alpha1.EtcdConfig
		cluster                  authStore
		snapshotHasIt, isAllowed bool
		refusal                  string
		events                   int
	}{
		"without consent":          {settings: withTLS, cluster: authStore{enabled: true}, refusal: refusal},
		"the controller is denied": {cluster: authStore{err: rpctypes.ErrUserEmpty}, refusal: refusal},
		"etcd does not say":        {cluster: authStore{err: rpctypes.ErrTimeout}, refusal: "cannot tell whether etcd requires authentication"},
		"with consent":             {settings: withTLS, cluster: authStore{enabled: true}, isAllowed: true, events: 1},
		"the snapshot has it":      {settings: withTLS, cluster: authStore{enabled: true}, snapshotHasIt: true},
		"the cluster is open":      {settings: withTLS, isAllowed: true},
		"the spec enables it":      {settings: v1alpha1.EtcdConfig{TLS: withTLS.TLS, Auth: &v1alpha1.Auth{}}, cluster: authStore{enabled: true}},
	} {
		t.Run(name, func(t *testing.T) {
			l := lifeWithSettings(t, c.settings)
			auth := l.withAuthStore(c.settings.Auth != nil)
			l.passUntilSettled()
			*auth = c.cluster // The status does not show that yet.
			op := l.restore(l.withBackup().add(1, func(m *snapshot.Meta) {
				m.Digest, m.OldestRevision, m.AuthRevision, m.AuthEnabled = "digest", 1, 1, c.snapshotHasIt
			}))
			op.Spec.Restore.AllowDisablingAuthentication = c.isAllowed
			check := l.unchanged(0, 1, 2)
			l.reconcileRestore(20 * time.Minute)
			if c.refusal != "" {
				l.wantPhase(op, v1alpha1.PhasePaused, c.refusal)
				check()
				return
			}
			l.wantPhase(op, v1alpha1.PhaseCompleted, "")
			if got := l.events("restores data that has authentication disabled"); got != c.events {
				t.Errorf("got %d events, want %d", got, c.events)
			}
		})
	}
}

func TestRecordingShowsThatALostClusterRequiredAuthentication(t *testing.T) {
	l, b, base, _ := recording(t)
	archive := changes.Archive{Store: b.open(), Key: b.key, Owner: changes.OwnerOf(base)}
	noError(t, archive.NoteAccess(t.Context(), changes.Source{EtcdUID: base.EtcdUID, EtcdClusterID: base.EtcdClusterID},
		changes.AccessNote{Access: snapshot.Access{Revision: 5, Enabled: true}, After: base.Time, Revision: base.Revision}))
	l.r.Dial = func(context.Context, etcdclient.Options) (Cluster, error) { return nil, etcdclient.ErrUnreached }
	op := l.restoreTo(v1alpha1.RestoreTarget{Latest: true})
	l.passUntil("the refusal", op.Ended)
	l.wantPhase(op, v1alpha1.PhasePaused, "would disable authentication")
	if !l.etcd().Status.AuthenticationEnabled {
		l.fatal("the next plan would not ask for consent")
	}
}
