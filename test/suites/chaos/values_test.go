//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// The canary is the value that faults change. No client reads it, so their history stays linearizable.
const (
	canary     = "/canary"
	rightValue = "the canary is alive"
	wrongValue = "the canary is wrong"
)

var errNoGoodCopy = errors.New("no member has the right value")

// These faults start while all members have the right value, and change it on one of them. They
// destroy at most one other copy, and no scale-in runs until all members have the right value again.

func (s *saboteur) changeValueOnFollower(ctx context.Context, v victim) error {
	return s.changeValue(ctx, v.Name, otherThan(v), s.provokeComparison)
}

func (s *saboteur) changeValueOnLeader(ctx context.Context, v victim) error {
	return s.changeValue(ctx, v.Name, v.Name, s.provokeComparison)
}

// changeValueAndLoseVolume leaves one good copy among three members, and a leader that would give its
// wrong one to the new member.
func (s *saboteur) changeValueAndLoseVolume(ctx context.Context, v victim) error {
	leader, err := s.chooseAmong(ctx, func(other victim) bool { return other.Name != v.Name })
	if err != nil {
		return err
	}
	return s.changeValue(ctx, leader.Name, leader.Name, func(ctx context.Context) error { return s.etcd.DestroyVolumes(ctx, v.Name) })
}

func otherThan(v victim) string {
	if v.Name == pod(0) {
		return pod(1)
	}
	return pod(0)
}

// provokeComparison edits the spec, which saves the wait for the next regular comparison. Both edits
// start members that may receive the leader's database.
func (s *saboteur) provokeComparison(ctx context.Context) error {
	e, err := get(ctx)
	if err != nil {
		return err
	}
	if *e.Spec.Replicas == home && s.random.IntN(2) == 0 {
		return patchSpecWithRetries(ctx, fmt.Sprintf(`{"replicas":%d}`, largest))
	}
	return patchSpecWithRetries(ctx, templateEdit(e))
}

// changeValue changes the canary on one member, calls then, and waits for the repair.
func (s *saboteur) changeValue(ctx context.Context, member, leader string, then func(context.Context) error) error {
	if err := errors.Join(awaitRightValues(ctx), moveLeadership(ctx, leader)); err != nil {
		return err
	}
	volume, err := s.etcd.Volume(ctx, member)
	if err != nil {
		return err
	}
	if err := s.nodes.OverwriteValue(volume, rightValue, wrongValue); err != nil {
		return err
	}
	if err := cluster.Until(ctx, member+" to return the wrong value", func(ctx context.Context) error {
		value, err := readCanary(ctx, member)
		if err == nil && value != wrongValue {
			err = fmt.Errorf("%w: %q", errNotYet, value)
		}
		return err
	}); err != nil {
		return err
	}
	s.tally.add("wrong values returned", member+", while "+leader+" leads")
	if err := then(ctx); err != nil {
		return err
	}
	return s.awaitRepair(ctx, volume)
}

// awaitRepair waits until all members have the right value, and the volume with the wrong one is kept.
func (s *saboteur) awaitRepair(ctx context.Context, volume string) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	return cluster.UntilStable(ctx, "the repair", func(ctx context.Context) error {
		e, err := get(ctx)
		if err != nil {
			return err
		}
		if err := s.chooseData(ctx, e); err != nil {
			return err
		}
		if err := settled(e, int(*e.Spec.Replicas)); err != nil {
			return err
		}
		wrong, err := wrongMembers(ctx)
		switch {
		case errors.Is(err, errNoGoodCopy):
			fail(err)
		case err != nil:
		case len(wrong) > 0:
			err = fmt.Errorf("%w: %v return the wrong value: %s", errNotYet, wrong, describe(e))
		case !slices.ContainsFunc(e.Status.Repair.KeptVolumes, func(k v1alpha1.KeptVolume) bool { return k.Volume == volume }):
			err = fmt.Errorf("%w: volume %s is not among the kept ones: %v", errNotYet, volume, e.Status.Repair.KeptVolumes)
		}
		return err
	})
}

// chooseData does what a person does if the status asks which data to keep.
func (s *saboteur) chooseData(ctx context.Context, e *v1alpha1.Etcd) error {
	for _, step := range realnode.Steps(e) {
		_, members, isChoice := strings.Cut(step.Text, " keep the data of ")
		if !isChoice {
			continue
		}
		args := strings.Fields(step.Command)[1:]
		isChosen := args[len(args)-1] == v1alpha1.AnnotationTrustMember+"="+e.Annotations[v1alpha1.AnnotationTrustMember]
		if isChosen || slices.ContainsFunc(strings.Split(members, " and "), func(member string) bool {
			value, _ := readCanary(ctx, member) // A member that does not respond is not chosen.
			return value != rightValue
		}) {
			continue
		}
		s.tally.add("choices of the data to keep", members)
		return s.nodes.Run(ctx, "", args...)
	}
	return nil
}

// withMember calls use with a client that reaches only one member, even if it has left the Service.
func withMember(ctx context.Context, member string, use func(context.Context, *clientv3.Client) error) error {
	c, err := connect(fmt.Sprintf("http://%s.%s-peer.%s.svc:2379", member, name, namespace))
	if err != nil {
		return err
	}
	return errors.Join(use(ctx, c), c.Close())
}

func readCanary(ctx context.Context, member string) (value string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := withMember(ctx, member, func(ctx context.Context, c *clientv3.Client) error {
		got, err := c.Get(ctx, canary, clientv3.WithSerializable())
		if err == nil {
			value = first(got)
		}
		return err
	})
	return value, err
}

// wrongMembers fails unless all members are healthy voters, and one has the right value.
func wrongMembers(ctx context.Context) (wrong []string, _ error) {
	members, err := healthyVoters(ctx)
	if err != nil {
		return nil, err
	}
	for _, member := range slices.Sorted(maps.Keys(members)) {
		value, err := readCanary(ctx, member)
		if err != nil {
			return nil, err
		}
		if value != rightValue {
			wrong = append(wrong, member)
		}
	}
	if len(wrong) == len(members) {
		return wrong, errNoGoodCopy
	}
	return wrong, nil
}

func awaitRightValues(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, homeFor)
	defer cancel()
	return cluster.UntilStable(ctx, "all members to return the right value", func(ctx context.Context) error {
		wrong, err := wrongMembers(ctx)
		if err == nil && len(wrong) > 0 {
			err = fmt.Errorf("%v return the wrong value", wrong)
		}
		return err
	})
}

func moveLeadership(ctx context.Context, to string) error {
	return cluster.UntilStable(ctx, to+" to lead", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		members, err := healthyVoters(ctx)
		if err != nil {
			return err
		}
		var errs []error
		for member := range members { // Only the leader accepts the request.
			err := withMember(ctx, member, func(ctx context.Context, c *clientv3.Client) error {
				_, err := c.MoveLeader(ctx, members[to])
				return err
			})
			if err == nil {
				return nil
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
}

// verifyEachMember asks each member by itself for the canary and for the acknowledged keys.
func (r *run) verifyEachMember(ctx context.Context) {
	if err := awaitRightValues(ctx); err != nil {
		r.t.Error(err)
	}
	for ordinal := range home {
		for _, l := range r.ledgers {
			direct := *l
			direct.etcd = r.client(memberURL(ordinal))
			if err := direct.check(within(ctx, r.t, homeFor)); err != nil {
				r.t.Errorf("%s: %v", pod(ordinal), err)
			}
		}
	}
}
