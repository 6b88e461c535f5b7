package integrity

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
)

// sourceRest is how many times longer than a comparison the source is left alone after it, because hashing stalls its members.
const sourceRest = 20

// sourceComparison is the result of comparing the members of a cluster that the Etcd is about to join.
type sourceComparison struct {
	differs bool
	// failure is why the comparison has proved nothing.
	failure  string
	repeatAt time.Time
}

// SourceProblem is empty if the members of a source have the same data. A new member copies the leader's data, and the
// end of the migration removes every other copy. All members must be healthy voters.
func (r *Reconciler) SourceProblem(ctx context.Context, source *etcdclient.View) string {
	s, last := r.State, &r.Memory.source
	if began := s.Clock.Now(); !began.Before(last.repeatAt) {
		*last = r.compareSource(ctx, source)
		if last.differs || last.failure != "" {
			last.repeatAt = s.Clock.Now().Add(max(confirmAfter, sourceRest*s.Clock.Since(began)))
		}
	}
	switch {
	case last.differs:
		return "Its members have different data. Find the wrong member with etcdctl endpoint hashkv --cluster, and replace it. " +
			"If the existing cluster is an Etcd, follow its status instead."
	case last.failure != "" && !guard.AreChecksWaived(s.Etcd):
		return fmt.Sprintf("Quorate cannot compare the data of its members (%s), and will retry. "+
			"To join without this check, run %q, and remove that annotation once the pods have started.",
			last.failure, guard.WaiveCommand(s.Etcd))
	}
	return ""
}

func (r *Reconciler) compareSource(ctx context.Context, source *etcdclient.View) sourceComparison {
	voters := source.Members
	if len(voters) < 2 {
		return sourceComparison{}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var samples []guard.DataSample
	err := r.Remote.Compare(ctx, source, voters, func(conns []remote.Comparer) (err error) {
		samples, err = sample(ctx, voters, conns, latest)
		return err
	})
	switch verdict := guard.CompareData(samples, len(voters)); {
	case verdict.Identical:
		return sourceComparison{}
	case err != nil:
		return sourceComparison{failure: diagnose.CallFailure(err.Error())}
	case slices.ContainsFunc(voters, func(m guard.Member) bool { return m.Version != voters[0].Version }):
		return sourceComparison{failure: "their hashes differ, but so do their versions"}
	case verdict.Disputed, len(verdict.Corrupt) > 0:
		return sourceComparison{differs: true}
	}
	return sourceComparison{failure: "they have compacted different revisions"}
}
