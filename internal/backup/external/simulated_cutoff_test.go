package external

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/testing/sample"
)

// A snapshot is taken while the recorder cannot connect. Another tool then restores the chain's last revision, which passes the
// recorder's check of that revision. The next changes must not be replayed on the snapshot.
func TestRestoreToTheEndOfAChainThatIsCutOff(t *testing.T) {
	key, scratch := sample.Key("simulation"), t.TempDir()
	for name, c := range map[string]struct {
		restartsWriter, takesSecondSnapshot bool
		writes                              int
	}{
		"the same revision":                   {writes: 2},
		"a lower revision":                    {},
		"the same revision after a restart":   {restartsWriter: true, writes: 2},
		"a lower revision after a restart":    {restartsWriter: true},
		"a second snapshot":                   {takesSecondSnapshot: true, writes: 4},
		"a second snapshot of the same state": {takesSecondSnapshot: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSimulation(t, uint64(talos), key, scratch)
				s.policy = backup.Policy{Schedule: "@daily", Retention: 5, Continuous: continuousEvery(5*time.Second, time.Hour)}
				w := s.newSite("original")
				s.sites = []*site{w}
				defer func() { w.engine.Close() }()
				takeSnapshot := func() {
					w.requestSnapshot()
					s.pass(30 * time.Second)
				}
				s.attach(w, &disk{head: s.truth.states[0], term: 2, index: 4}, 3)
				takeSnapshot()
				s.write(w, 2)
				s.pass(12 * time.Second)
				chainEnd := w.run.head

				s.refuseWatches(true)
				if c.restartsWriter {
					s.restartWriter(w)
				}
				s.pass(2 * time.Second)
				s.write(w, 2)
				takeSnapshot()
				s.attach(w, &disk{head: chainEnd, term: 2, index: 4}, c.writes)
				if c.takesSecondSnapshot {
					takeSnapshot()
				}
				s.refuseWatches(false)
				s.pass(20 * time.Second)

				for range 4 {
					s.write(w, 1)
					s.pass(12 * time.Second)
					if a := s.ask(); !a.has(func(got *state) bool { return got == w.run.head }) {
						t.Fatalf("the cluster has %s, but: %v", w.run.head, a)
					}
				}
				for revision := int64(2); revision <= w.run.head.revision; revision++ {
					if _, _, err := s.restore(v1alpha1.RestoreTarget{Revision: revision}); err != nil {
						t.Errorf("restore revision %d: %v", revision, err)
					}
				}
			})
		})
	}
}
