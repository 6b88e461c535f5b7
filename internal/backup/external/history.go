package external

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
)

// These are the limits of status.memberURLs.
const (
	maxMemberURLs = 20
	maxURLLength  = 300
)

var errReplaced = errors.New("it is another cluster, or was restored or emptied")

// history is a period in which an external cluster was neither restored, emptied nor replaced. Its ID takes the
// place of an Etcd's UID. etcd's cluster ID cannot do that, because it is only a hash of the initial configuration.
type history struct {
	// id is empty until a cluster has responded.
	id        string
	clusterID uint64
	// revision and the Raft position are the highest that were seen.
	revision int64
	snapshot.External
	// isContradicted is set once the recording has found other data at a revision.
	isContradicted bool
}

// historyOf returns the history that a snapshot belongs to. The store is the only record, because a restore
// of the cluster that Quorate runs in also reverts the backup's status.
func historyOf(newest *backup.Entry) history {
	if newest == nil || newest.External == nil {
		return history{}
	}
	clusterID, _ := etcd.ParseID(v1alpha1.HexID(newest.EtcdClusterID)) // No cluster continues a history without an ID.
	return history{id: newest.EtcdUID, clusterID: clusterID, revision: newest.Revision, External: *newest.External}
}

func newHistory(id string, p etcd.Progress, now time.Time) history {
	return history{id: id, clusterID: p.ClusterID, revision: p.Revision, External: snapshot.External{Since: now.UTC(), RaftTerm: p.Term, RaftOffset: math.MinInt64}}
}

// check returns errReplaced unless p continues the history. p must have been read after all that h has seen.
func (h history) check(p etcd.Progress) error {
	switch {
	case p.ClusterID != h.clusterID:
		return fmt.Errorf("%w: its cluster ID is %x instead of %x", errReplaced, p.ClusterID, h.clusterID)
	case p.Revision < h.revision, snapshot.IsRestoredSince(h.revision, p.Revision):
		return fmt.Errorf("%w: its revision went from %d to %d", errReplaced, h.revision, p.Revision)
	case p.Term < h.RaftTerm, p.MaxOffset < h.RaftOffset:
		return fmt.Errorf("%w: it has a new Raft log", errReplaced)
	case h.isContradicted:
		return fmt.Errorf("%w: its data differs from the recorded changes", errReplaced)
	}
	return nil
}

func (h *history) advance(p etcd.Progress) {
	h.revision = max(h.revision, p.Revision)
	h.RaftTerm = max(h.RaftTerm, p.Term)
}

// advanceOffset takes the lowest offset, because a member that has lost revisions has a higher one than the healthy members.
func (h *history) advanceOffset(members []response) {
	lowest := slices.MinFunc(members, func(a, b response) int { return cmp.Compare(a.MinOffset, b.MinOffset) })
	h.RaftOffset = max(h.RaftOffset, lowest.MinOffset)
}

// response is what the member at a URL has reported.
type response struct {
	url      string
	isInSpec bool
	etcd.Progress
	hasV2Keys bool
	err       error
}

// successor returns the cluster with which a new history begins, or false. That needs every responding endpoint
// of the spec, because an advertised address may have been given to an unrelated cluster.
func (h history) successor(all []response) (first etcd.Progress, found bool) {
	for _, r := range all {
		switch {
		case r.err != nil:
		case h.check(r.Progress) == nil, r.isInSpec && found && r.ClusterID != first.ClusterID:
			return etcd.Progress{}, false
		case r.isInSpec && !found:
			first, found = r.Progress, true
		}
	}
	return first, found
}

// voterURLs returns the voters' client URLs with the scheme of an endpoint, so that TLS is never dropped.
func voterURLs(members []etcd.Listed, endpoint string) (urls []string) {
	scheme, _, _ := strings.Cut(endpoint, "://")
	for _, m := range members {
		for _, url := range m.ClientURLs {
			if !m.Learner && strings.HasPrefix(url, scheme+"://") && len(url) <= maxURLLength {
				urls = append(urls, url)
			}
		}
	}
	slices.Sort(urls)
	urls = slices.Compact(urls)
	return urls[:min(len(urls), maxMemberURLs)]
}
