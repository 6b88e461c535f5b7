package external

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/etcd"
)

const (
	// TrackEvery is how often to call Tracker.Refresh. It is shorter than the replacement of three members,
	// because etcd demands five healthy seconds before each change.
	TrackEvery = 10 * time.Second
	// progressTimeout is short, because a survey waits for every member.
	progressTimeout = 5 * time.Second
)

var errTwoClusters = errors.New("the endpoints belong to different clusters")

// Tracker follows the members and the history of an external cluster. Cycles and the recording share it.
type Tracker struct {
	read  func(context.Context, etcd.Options) (etcd.Progress, error)
	clock clock.PassiveClock

	// surveying serializes the surveys and the changes of their settings.
	surveying sync.Mutex
	mu        sync.Mutex
	state     tracked
	// mayHaveV2Keys is etcd.MayHaveV2Keys, except in tests.
	mayHaveV2Keys func(context.Context, etcd.Options) bool
	// refreshes counts the calls of Refresh.
	refreshes atomic.Uint32
}

// Known is what an earlier process has left. Any field may be empty.
type Known struct {
	Catalog backup.Catalog
	// LastListed names the newest snapshot that the process knew to be of its cluster.
	LastListed string
	// MemberURLs were confirmed through Endpoints.
	Endpoints, MemberURLs []string
}

// KnownToWriter returns what a command finds of its own earlier runs. Another writer's cluster can have the same ID and a lower
// revision. Continuing its history would prune that history.
func KnownToWriter(catalog backup.Catalog, writer string) Known {
	catalog.Taken = slices.DeleteFunc(catalog.Taken, func(e backup.Entry) bool { return !e.IsWrittenBy(writer) })
	return Known{Catalog: catalog}
}

// NewTracker continues a history in the store. read is ReadProgress, except in tests.
func NewTracker(known Known, read func(context.Context, etcd.Options) (etcd.Progress, error), clock clock.PassiveClock) *Tracker {
	state := tracked{endpoints: known.Endpoints, memberURLs: slices.Clone(known.MemberURLs), confirmed: slices.Clone(known.MemberURLs)}
	state.history = historyOf(known.Catalog.Last(clock.Now()))
	taken := known.Catalog.Taken
	if i := slices.IndexFunc(taken, func(e backup.Entry) bool { return e.Name == known.LastListed }); i >= 0 {
		newest := slices.IndexFunc(taken, func(e backup.Entry) bool { return e.EtcdUID == taken[i].EtcdUID })
		state.history, state.alternative = historyOf(&taken[newest]), state.history
	}
	return &Tracker{read: read, mayHaveV2Keys: etcd.MayHaveV2Keys, clock: clock, state: state}
}

// tracked is what is known of an external cluster. Its slices are replaced and never changed.
type tracked struct {
	endpoints   []string
	credentials Credentials
	history     history
	// alternative is the history of the store's newest snapshot, until a member has responded. That snapshot may be a
	// restored copy's, or the status may be outdated.
	alternative history
	// memberURLs are the URLs that the voters advertise. confirmed are those of them that were shown to lead to this cluster.
	memberURLs, confirmed []string
	// responding are the URLs that have decided the last successful survey, with the leader's last.
	responding []string
	// usable are the URLs to read from: the responding ones, and then the other confirmed ones.
	usable       []string
	hasOneMember bool
	// corruptAt is when the CORRUPT alarm was last seen. Earlier snapshots may have wrong data.
	corruptAt time.Time

	// The fields below are from the last survey.

	// failure is set if no member of the history has responded.
	failure error
	// strangers are the endpoints at which another cluster has responded, and silent those that have failed.
	strangers, silent []string
	// hasLeftEndpoints is set if no endpoint belongs to a member any more.
	hasLeftEndpoints bool
	// isComplete is set if every member has responded at an endpoint.
	isComplete bool
	isCorrupt  bool
	hasV2Keys  bool
	quota      int64
}

// outline changes whenever a cycle has something to do.
func (s tracked) outline() string {
	return fmt.Sprint(s.history.id, s.memberURLs, s.confirmed, s.failure == nil, s.strangers, s.silent, s.hasLeftEndpoints, s.isCorrupt)
}

func (s tracked) options(url string) etcd.Options { return s.credentials.Options(url) }

// after returns the state after a survey. known is the history as it was before the first request.
func (s tracked) after(all []response, known history, newID string, now time.Time) tracked {
	if _, hasEnded := known.successor(all); hasEnded && s.alternative.id != "" {
		known, s.history = s.alternative, s.alternative
	}
	belongs := known.check
	if first, found := known.successor(all); found {
		s.history, s.confirmed = newHistory(newID, first, now), nil
		// successor has compared the endpoints' cluster IDs. Their positions cannot be compared, because the responses are concurrent.
		belongs = func(etcd.Progress) error { return nil }
	} else if known.id == "" {
		belongs = func(etcd.Progress) error { return errTwoClusters }
	}

	var members []response
	var failures []error
	s.strangers, s.silent = nil, nil
	for _, r := range all {
		if r.err != nil && r.isInSpec {
			s.silent = append(s.silent, r.url)
		}
		if r.err == nil {
			r.err = belongs(r.Progress)
			if r.err != nil && r.isInSpec {
				s.strangers = append(s.strangers, r.url)
			}
		}
		if r.err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", r.url, r.err))
			continue
		}
		members = append(members, r)
		s.history.advance(r.Progress)
	}
	if len(members) == 0 { // The recording keeps trying the previous members.
		s.failure, s.isComplete = errors.Join(failures...), false
		return s
	}
	s.alternative = history{}
	s.history.advanceOffset(members)
	if members[0].IsCorrupt {
		s.corruptAt = now
	}
	return s.withMembers(members)
}

func (s tracked) withMembers(members []response) tracked {
	s.failure, s.isCorrupt, s.quota = nil, members[0].IsCorrupt, members[0].Quota
	s.hasV2Keys = slices.ContainsFunc(members, func(m response) bool { return m.hasV2Keys })
	s.memberURLs = voterURLs(members[0].Members, s.endpoints[0])
	s.hasLeftEndpoints = !members[0].isInSpec && !slices.ContainsFunc(s.endpoints, func(url string) bool { return slices.Contains(s.memberURLs, url) })

	var followers, leader []string
	responded := map[uint64]bool{}
	for _, m := range members {
		responded[m.MemberID] = true
		if m.MemberID == m.Leader {
			leader = append(leader, m.url)
		} else {
			followers = append(followers, m.url)
		}
	}
	s.responding, s.hasOneMember = slices.Concat(followers, leader), len(members[0].Members) == 1
	s.isComplete = members[0].isInSpec && len(responded) == len(members[0].Members) && len(s.strangers)+len(s.silent) == 0
	return s.withConfirmed(s.confirmed)
}

func (t *Tracker) get() tracked {
	return t.update(func(*tracked) {})
}

// update applies a change, and returns the result.
func (t *Tracker) update(change func(*tracked)) tracked {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&t.state)
	return t.state
}

// needsOtherMembers reports whether the endpoints' responses leave open which cluster is backed up. A member that has lost
// data must not take the place of healthy ones, as it would if the other endpoints missed one survey.
func (s tracked) needsOtherMembers(all []response) bool {
	failures := 0
	for _, r := range all {
		if r.err != nil {
			failures++
		}
	}
	successor, isFound := s.history.successor(all)
	return failures == len(all) || isFound && (failures > 0 || successor.ClusterID == s.history.clusterID)
}

// survey applies new settings, and then asks the endpoints, and the other confirmed members if it has to.
func (t *Tracker) survey(ctx context.Context, configure func(*tracked)) tracked {
	t.surveying.Lock()
	defer t.surveying.Unlock()
	before := t.update(configure)
	all := t.askAll(ctx, before, before.endpoints)
	if before.needsOtherMembers(all) {
		all = append(all, t.askAll(ctx, before, without(before.confirmed, before.endpoints))...)
	}
	surveyed := t.update(func(s *tracked) { *s = s.after(all, before.history, string(uuid.NewUUID()), t.clock.Now()) })
	if surveyed.failure != nil {
		return surveyed
	}
	confirmed := t.confirm(ctx, surveyed, all)
	return t.update(func(s *tracked) { *s = s.withConfirmed(confirmed) })
}

func (t *Tracker) askAll(ctx context.Context, s tracked, urls []string) []response {
	all := make([]response, len(urls))
	parallel.For(len(urls), func(i int) {
		all[i] = response{url: urls[i], isInSpec: slices.Contains(s.endpoints, urls[i])}
		all[i].Progress, all[i].err = t.ask(ctx, s, urls[i])
		all[i].hasV2Keys = all[i].err == nil && strings.HasPrefix(all[i].Version, "3.5.") && t.mayHaveV2Keys(ctx, s.options(urls[i]))
	})
	return all
}

// Refresh asks only one member, in turn, if all are at the endpoints, and nothing has changed. It reports whether a cycle is needed.
func (t *Tracker) Refresh(ctx context.Context) bool {
	before := t.get()
	if before.isComplete {
		turn := (t.refreshes.Add(1) - 1) % uint32(len(before.responding))
		p, err := t.verify(ctx, before.history.id, before.responding[turn])
		if err == nil && p.IsCorrupt == before.isCorrupt && slices.Equal(voterURLs(p.Members, before.endpoints[0]), before.memberURLs) {
			return false
		}
	}
	return t.survey(ctx, func(*tracked) {}).outline() != before.outline()
}

// verify fails unless the member at a URL continues a history. It precedes every snapshot and every watch.
func (t *Tracker) verify(ctx context.Context, historyID, url string) (etcd.Progress, error) {
	before := t.get()
	p, err := t.ask(ctx, before, url)
	if err != nil {
		return p, err
	}
	t.update(func(s *tracked) {
		if s.history.id != historyID {
			err = errReplaced
		} else if err = before.history.check(p); err == nil {
			s.history.advance(p)
		}
	})
	return p, err
}

func (t *Tracker) ask(ctx context.Context, s tracked, url string) (etcd.Progress, error) {
	o := s.options(url)
	o.CallTimeout = progressTimeout
	p, err := t.read(ctx, o)
	// An older etcd ignores the request for a linearizable member list.
	if minor, _, _ := strings.Cut(strings.TrimPrefix(p.Version, "3."), "."); err == nil && len(minor) == 1 && minor < "5" {
		return p, fmt.Errorf("etcd 3.%s is not supported; upgrade it to 3.5 or later", minor)
	}
	return p, err
}
