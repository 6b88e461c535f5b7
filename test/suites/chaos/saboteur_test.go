//go:build linux

package chaos

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

const (
	// healFor is how long one fault may last.
	healFor = 10 * time.Minute
	// clientNode is where the clients connect from, so it keeps its power and its network.
	clientNode = "n1"
)

// saboteur causes one fault at a time.
type saboteur struct {
	nodes    *realnode.Cluster
	etcd     realnode.Etcd
	operator *operator
	random   *rand.Rand
	tally    *tally
	faults   []fault
	// causesAll makes a run last until each fault has occurred once.
	causesAll bool
	// release lets the operator go on before the current fault is over.
	release func()
}

// victim is a healthy voter.
type victim struct {
	*corev1.Pod
	id uint64
}

type fault struct {
	name string
	do   func(*saboteur, context.Context, victim) error
	// hold, if it is set, keeps the operator from editing the spec during the fault.
	hold func(*operator, context.Context) (release func(), _ error)
}

var faults = []fault{
	{name: "power losses", do: (*saboteur).cutPower},
	{name: "partitions", do: (*saboteur).partition},
	{name: "lost volumes", do: (*saboteur).loseVolume},
	{name: "damaged volumes", do: (*saboteur).damageVolume},
	{name: "frozen processes", do: (*saboteur).freeze},
	{name: "frozen processes with a killed manager", do: (*saboteur).freezeAndKillManager},
	// The replacement needs a free node.
	{name: "deleted nodes with a local volume", do: (*saboteur).deleteNode, hold: (*operator).holdAtHome},
	{name: "changed values on followers", do: (*saboteur).changeValueOnFollower, hold: (*operator).hold},
	{name: "changed values on leaders", do: (*saboteur).changeValueOnLeader, hold: (*operator).hold},
	{name: "changed values on leaders with a lost volume", do: (*saboteur).changeValueAndLoseVolume, hold: (*operator).holdAtHome},
	obstacle("obstacles by a quota", realnode.Etcd.AddQuota),
	obstacle("obstacles by a policy", realnode.Etcd.AddPolicy),
	obstacle("obstacles by a missing Secret", realnode.Etcd.DeletePeerSecret),
	obstacle("obstacles by a slow webhook", realnode.Etcd.AddSlowWebhook),
	{name: "obstacles by a cordoned node", do: (*saboteur).cordon, hold: (*operator).hold},
}

// run goes through the faults in random order, again and again. A fault is not cut short.
func (s *saboteur) run(ctx context.Context) error {
	whole := context.WithoutCancel(ctx)
	for round := 0; ; round++ {
		pace := ctx
		if round == 0 && s.causesAll {
			pace = whole
		}
		for _, i := range s.random.Perm(len(s.faults)) {
			if !pause(pace, between(s.random, time.Second, 10*time.Second)) {
				return nil
			}
			if err := s.cause(whole, s.faults[i]); err != nil {
				return fmt.Errorf("%s: %w", s.faults[i].name, err)
			}
		}
	}
}

func (s *saboteur) cause(ctx context.Context, f fault) error {
	ctx, cancel := context.WithTimeout(ctx, healFor)
	defer cancel()
	if f.hold != nil {
		release, err := f.hold(s.operator, ctx)
		s.release = sync.OnceFunc(release)
		defer s.release()
		if err != nil {
			return err
		}
	}
	v, err := s.chooseAmong(ctx, func(v victim) bool { return v.Spec.NodeName != clientNode })
	if err != nil {
		return err
	}
	s.tally.add(f.name, v.Name+" on "+v.Spec.NodeName)
	if err := f.do(s, ctx, v); err != nil {
		return err
	}
	return awaitHealthy(ctx, 0)
}

// chooseAmong avoids the members that a scale-in removes, whose PVCs may be gone at any moment.
func (s *saboteur) chooseAmong(ctx context.Context, fits func(victim) bool) (v victim, _ error) {
	err := cluster.UntilStable(ctx, "a ready member", func(ctx context.Context) error {
		members, err := healthyVoters(ctx)
		if err != nil {
			return err
		}
		e, err := get(ctx)
		if err != nil {
			return err
		}
		v = victim{Pod: &corev1.Pod{}}
		member := slices.Sorted(maps.Keys(members))[s.random.IntN(min(home, len(members)))]
		v.id, err = members[member], admin.Get(ctx, client.ObjectKey{Namespace: namespace, Name: member}, v.Pod)
		if err == nil && (len(members) < home || !fits(v) || !conditions.IsPodReady(v.Pod) || v.DeletionTimestamp != nil || isAtRepairLimit(e, member)) {
			err = errNotYet
		}
		return err
	})
	return v, err
}

// isAtRepairLimit reports whether Quorate would leave another replacement of a member to a person.
func isAtRepairLimit(e *v1alpha1.Etcd, member string) bool {
	recent := 0
	for _, r := range e.Status.Repair.History {
		if r.Member == member && r.Action == v1alpha1.RepairReplace && time.Since(r.At.Time) < 24*progressDeadline {
			recent++
		}
	}
	return recent >= 3
}

// awaitHealthy waits until at least three members are healthy voters, and the member with this ID is not among them.
func awaitHealthy(ctx context.Context, gone uint64) error {
	return cluster.UntilStable(ctx, "the cluster to heal", func(ctx context.Context) error {
		members, err := healthyVoters(ctx)
		if err == nil && (len(members) < home || slices.Contains(slices.Collect(maps.Values(members)), gone)) {
			err = fmt.Errorf("%w: the members are %x", errNotYet, members)
		}
		return err
	})
}

// outage is sometimes longer than the progress deadline, and than Kubernetes waits for a node.
func (s *saboteur) outage(ctx context.Context) {
	pause(ctx, between(s.random, 10*time.Second, 70*time.Second))
}

func (s *saboteur) cutPower(ctx context.Context, v victim) error {
	if err := s.nodes.Kill(ctx, v.Spec.NodeName); err != nil {
		return err
	}
	s.outage(ctx)
	return errors.Join(s.nodes.PowerOn(v.Spec.NodeName), s.awaitSameMember(ctx, v))
}

func (s *saboteur) partition(ctx context.Context, v victim) error {
	heal, err := s.nodes.Partition(ctx, v.Spec.NodeName)
	if err != nil {
		return err
	}
	s.outage(ctx)
	return errors.Join(heal(ctx), s.awaitSameMember(ctx, v))
}

// awaitSameMember fails if a member was replaced although nothing was wrong with its volume.
func (s *saboteur) awaitSameMember(ctx context.Context, v victim) error {
	var members map[string]uint64
	err := cluster.UntilStable(ctx, "the cluster to heal", func(ctx context.Context) (err error) {
		members, err = healthyVoters(ctx)
		return err
	})
	if err == nil && members[v.Name] != v.id {
		err = fmt.Errorf("%s was replaced without need", v.Name)
	}
	return err
}

func (s *saboteur) harmVolume(ctx context.Context, v victim, harm func(dataDir string) error) error {
	if err := s.etcd.HarmVolumes(ctx, harm, v.Name); err != nil {
		return err
	}
	return awaitHealthy(ctx, v.id)
}

func (s *saboteur) loseVolume(ctx context.Context, v victim) error {
	return s.harmVolume(ctx, v, os.RemoveAll)
}

func (s *saboteur) damageVolume(ctx context.Context, v victim) error {
	return s.harmVolume(ctx, v, func(dataDir string) error {
		file, err := os.OpenFile(filepath.Join(dataDir, "member", "snap", "db"), os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = file.Write(bytes.Repeat([]byte{0xa5}, 16<<10))
		return errors.Join(err, file.Close())
	})
}

func (s *saboteur) freeze(ctx context.Context, v victim) error {
	if err := s.nodes.FreezeProcess(ctx, v.Spec.NodeName, v.Status.ContainerStatuses[0].ContainerID); err != nil {
		s.tally.add("faults that found nothing", err.Error()) // A rolling update was faster.
	}
	return s.awaitSameMember(ctx, v)
}

// freezeAndKillManager kills the manager that leads, at some point of the repair.
func (s *saboteur) freezeAndKillManager(ctx context.Context, v victim) error {
	delay, frozen := between(s.random, time.Second, 50*time.Second), make(chan error, 1)
	go func() { frozen <- s.freeze(ctx, v) }()
	pause(ctx, delay)
	lease, managers := &coordinationv1.Lease{}, &corev1.PodList{}
	killed := cluster.UntilStable(ctx, "a manager that leads", func(ctx context.Context) error {
		if err := errors.Join(admin.Get(ctx, client.ObjectKey{Namespace: "quorate-system", Name: "quorate-controllers"}, lease),
			admin.List(ctx, managers, client.InNamespace("quorate-system"))); err != nil {
			return err
		}
		for _, p := range managers.Items {
			if strings.HasPrefix(ptr.Deref(lease.Spec.HolderIdentity, ""), p.Name) && conditions.IsPodReady(&p) {
				return s.nodes.KillProcess(ctx, p.Spec.NodeName, p.Status.ContainerStatuses[0].ContainerID)
			}
		}
		return errNotYet
	})
	return errors.Join(killed, <-frozen)
}

// deleteNode ties the member's volume to its node, which then disappears until the member is replaced.
func (s *saboteur) deleteNode(ctx context.Context, v victim) error {
	pvc, node := &corev1.PersistentVolumeClaim{}, v.Spec.NodeName
	if err := admin.Get(ctx, client.ObjectKey{Namespace: namespace, Name: "data-" + v.Name}, pvc); err != nil {
		return err
	}
	if err := s.nodes.TieVolume(ctx, pvc.Spec.VolumeName, node); err != nil {
		return err
	}
	if err := errors.Join(s.nodes.Kill(ctx, node), admin.Delete(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}})); err != nil {
		return err
	}
	if err := awaitHealthy(ctx, v.id); err != nil {
		return err
	}
	return errors.Join(s.nodes.PowerOn(node), s.nodes.WaitReady(ctx, node))
}
