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
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/conditions"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

const (
	// healFor is how long one fault may last.
	healFor = 10 * time.Minute
	// clientNode is where the clients connect from, so it keeps its power and its network.
	clientNode = "n1"
)

// saboteur causes one fault at a time, so never more than a minority is affected.
type saboteur struct {
	nodes    *realnode.Cluster
	operator *operator
	random   *rand.Rand
	tally    *tally
}

// victim is a healthy voter.
type victim struct {
	*corev1.Pod
	id uint64
}

type fault struct {
	name string
	do   func(*saboteur, context.Context, victim) error
}

var faults = []fault{
	{"power losses", (*saboteur).cutPower}, {"partitions", (*saboteur).partition}, {"lost volumes", (*saboteur).loseVolume},
	{"damaged volumes", (*saboteur).damageVolume}, {"frozen processes", (*saboteur).freeze}, {deletedNodes, (*saboteur).deleteNode},
	{"frozen processes with a killed manager", (*saboteur).freezeAndKillManager},
}

const deletedNodes = "deleted nodes with a local volume"

// run goes through the faults in random order, again and again. A fault is not cut short.
func (s *saboteur) run(ctx context.Context) error {
	for {
		for _, i := range s.random.Perm(len(faults)) {
			if !pause(ctx, between(s.random, time.Second, 10*time.Second)) {
				return nil
			}
			if err := s.cause(context.WithoutCancel(ctx), faults[i]); err != nil {
				return fmt.Errorf("%s: %w", faults[i].name, err)
			}
		}
	}
}

func (s *saboteur) cause(ctx context.Context, f fault) error {
	ctx, cancel := context.WithTimeout(ctx, healFor)
	defer cancel()
	if f.name == deletedNodes { // The replacement needs a free node.
		release, err := s.operator.holdAtHome(ctx)
		defer release()
		if err != nil {
			return err
		}
	}
	v, err := s.choose(ctx)
	if err != nil {
		return err
	}
	s.tally.add(f.name, v.Name+" on "+v.Spec.NodeName)
	if err := f.do(s, ctx, v); err != nil {
		return err
	}
	return awaitHealthy(ctx, 0)
}

// choose avoids the members that a scale-in removes, whose PVCs may be gone at any moment.
func (s *saboteur) choose(ctx context.Context) (v victim, _ error) {
	err := cluster.UntilStable(ctx, "a ready member", func(ctx context.Context) error {
		members, err := healthyVoters(ctx)
		if err != nil {
			return err
		}
		v = victim{Pod: &corev1.Pod{}}
		member := slices.Sorted(maps.Keys(members))[s.random.IntN(min(home, len(members)))]
		v.id, err = members[member], admin.Get(ctx, client.ObjectKey{Namespace: namespace, Name: member}, v.Pod)
		if err == nil && (len(members) < home || v.Spec.NodeName == clientNode || !conditions.IsPodReady(v.Pod) || v.DeletionTimestamp != nil) {
			err = errNotYet
		}
		return err
	})
	return v, err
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
	if err := s.nodes.Kill(v.Spec.NodeName); err != nil {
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
	if err := (realnode.Etcd{Cluster: s.nodes, Namespace: namespace, Name: name}).HarmVolumes(ctx, harm, v.Name); err != nil {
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
	if err := errors.Join(s.nodes.Kill(node), admin.Delete(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}})); err != nil {
		return err
	}
	if err := awaitHealthy(ctx, v.id); err != nil {
		return err
	}
	return errors.Join(s.nodes.PowerOn(node), s.nodes.WaitReady(ctx, node))
}
