package agent

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/etcd/raftsnap"
)

// This file reports on the other side of a shared cluster while etcd gives no member list.

const removedPath = "/removed"

// ForeignMember is a member in the log whose peer URLs are not those of this Etcd's pods.
type ForeignMember struct {
	ID uint64 `json:"id"`
	// Answers is set if a member of this cluster answers at one of the peer URLs, and Silent if nothing
	// answers at any of them. Neither is set if the check proved nothing.
	Answers bool `json:"answers,omitempty"`
	Silent  bool `json:"silent,omitempty"`
}

type peerURLsByID = map[uint64][]string

// loggedPeerURLs applies the later changes to the peer URLs of the last snapshot. Removed members stay, because a removal
// may not be committed. etcd may have rejected an update, so the earlier URLs stay too.
func loggedPeerURLs(last *raftpb.Snapshot, history rejoin.History) peerURLsByID {
	urls := peerURLsByID{}
	listed, _ := raftsnap.MembersIn(last.GetData()) // A young log has no snapshot. A member without URLs counts as unchecked.
	for id, member := range listed {
		urls[id] = member.PeerURLs
	}
	for _, change := range history.Changes {
		var member struct{ PeerURLs []string }
		if change.Index <= history.Snapshot || json.Unmarshal([]byte(change.Context), &member) != nil {
			continue
		}
		id := uint64(change.Member)
		urls[id] = slices.Compact(slices.Sorted(slices.Values(append(urls[id], member.PeerURLs...))))
	}
	return urls
}

// checkForeign tries the peer URLs of the members that do not belong to the Etcd of the named member.
func (c *Config) checkForeign(ctx context.Context, resolver *net.Resolver, name string, self rejoin.ID, urls peerURLsByID) []ForeignMember {
	var own []string
	for ordinal := range 10 { // An ordinal has one digit.
		for _, u := range named(c.PeerURLs, name[:strings.LastIndex(name, "-")+1]+strconv.Itoa(ordinal)) {
			_, address, _ := strings.Cut(u, "://") // The log may be from before TLS was added.
			own = append(own, "http://"+address, "https://"+address)
		}
	}
	var ids []uint64
	for id, peerURLs := range urls {
		if len(peerURLs) > 0 && !slices.ContainsFunc(peerURLs, func(u string) bool { return slices.Contains(own, u) }) {
			ids = append(ids, id)
		}
	}
	if slices.Contains(ids, uint64(self)) { // The volume was copied from another namespace, so its log is not about this Etcd.
		return nil
	}
	slices.Sort(ids)
	return parallel.Map(ids, func(id uint64) ForeignMember {
		errs := parallel.Map(urls[id], func(peerURL string) error {
			if err := checkDNS(ctx, resolver, peerURL); err != nil {
				return err
			}
			return c.identify(ctx, peerURL, c.Cluster.ID.String(), rejoin.ID(id))
		})
		answers := slices.ContainsFunc(errs, c.isAnswer)
		return ForeignMember{ID: id, Answers: answers, Silent: !answers && ctx.Err() == nil && !slices.ContainsFunc(errs, isInconclusive)}
	})
}

// checkDNS fails unless DNS gives an answer for a URL's host. The error of a request does not tell a silent DNS from a silent host.
func checkDNS(ctx context.Context, resolver *net.Resolver, peerURL string) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	parsed, err := url.Parse(peerURL)
	if err != nil {
		return err
	}
	_, err = resolver.LookupHost(ctx, parsed.Hostname())
	if failure, ok := errors.AsType[*net.DNSError](err); ok && failure.IsNotFound {
		return nil
	}
	return err
}

// isAnswer judges a result of identify. An agent without the peer certificate gets no further than the handshake.
func (c *Config) isAnswer(err error) bool {
	failure, _ := errors.AsType[peerError](err)
	return err == nil || errors.Is(err, errOtherMember) || errors.Is(err, errPeerRemoved) || c.outside.TLS == nil && failure.cause.IsTLS()
}

// isInconclusive is false for a connection that is closed at once, because a load balancer without a pod does that.
func isInconclusive(err error) bool {
	failure, isUnanswered := errors.AsType[peerError](err)
	return !isUnanswered || failure.cause.IsTLS()
}

// removed answers Yes if a new pod would refuse to start the member because it was removed.
func (a *Agent) removed(ctx context.Context) rejoin.Witness {
	switch judgement, err := a.Check(ctx); {
	case err != nil:
		return rejoin.Witness{Answer: rejoin.Unreadable, Why: err.Error()}
	case errors.Is(judgement.Err, rejoin.ErrMemberPermanentlyRemoved):
		return rejoin.Witness{Answer: rejoin.Yes, Why: judgement.Reason}
	}
	return rejoin.Witness{Answer: rejoin.No}
}

// AskRemoved asks the agent at host:port whether its member, whose etcd has exited, was removed from the cluster.
func AskRemoved(ctx context.Context, client *dial.HTTPClient, address string) (rejoin.Witness, error) {
	return askWitness(ctx, client, address, removedPath)
}
