package talosrecovery

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/test/harness/restoreworld"
)

// managementNetwork has the Talos API at other addresses than etcd.
var managementNetwork = &shape{"a management network", restoreworld.Options{ManagementNetwork: true}}

func TestEtcdAtOtherAddressesThanTheTalosAPI(t *testing.T) {
	s := on(t, managementNetwork)
	snapshot := s.before(t)
	backup := &v1alpha1.TalosEtcdBackup{ObjectMeta: restoreworld.Named(restoreworld.Backup)}
	must(t, s.Client.Patch(within(t), backup, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"continuous":{"interval":"5s"}}}`))))
	s.awaitRecording(t)
	must(t, s.Write(within(t), "kept", "only recorded"))
	moment := s.awaitRecording(t)
	s.after(t)
	s.awaitRecording(t)

	plan := []string{"restore", "talos", "--plan", "--snapshot", snapshot, "-n", restoreworld.Namespace}
	lacks(t, s.types(t, "", plan...).ends(0), "unreachable", "cannot be reached", "encryption key")
	offline := s.offlinePlan(snapshot)
	lacks(t, s.types(t, "", offline...).ends(0, "at revision"), "unreachable", "encryption key")

	order := restoreworld.Order("to-a-time", restoreworld.Backup, "")
	order.Spec.EtcdRestore.Target = &v1alpha1.RestoreTarget{Time: &metav1.Time{Time: moment}}
	must(t, s.Client.Create(within(t), order))
	done, err := s.Completed(within(t), order.Name)
	must(t, err)
	result := done.Status.EtcdRestore.Message
	t.Log(result)
	if !strings.Contains(result, "The state before the restore is saved") || strings.Contains(result, "may lack") {
		t.Errorf("the writes were not stopped for a complete safety snapshot: %s", result)
	}
	must(t, s.Ready(within(t)))
	s.has(t, "only recorded", "before", "")

	// A restored cluster is young, and replays all of its membership changes at each start.
	t.Run("two restarts keep the voters", func(t *testing.T) {
		for _, n := range s.Talos.ControlPlanes() {
			for range 2 {
				must(t, n.Reboot(within(t)))
				must(t, n.Voting(within(t)))
			}
			log := n.EtcdLog()
			if voters, _, _ := strings.Cut(log[strings.LastIndex(log, "voters=("):], ")"); len(strings.Fields(voters)) != 3 {
				t.Errorf("Raft on %s has %s), want three", n.Name, voters)
			}
			must(t, n.Serving(within(t)))
			must(t, s.Reconciles(within(t), n.Name))
			m := &v1alpha1.TalosMachine{ObjectMeta: restoreworld.Named(n.Name)}
			until(t, "the TalosMachine", func(ctx context.Context) error { return s.Client.Get(ctx, client.ObjectKeyFromObject(m), m) })
			if c := meta.FindStatusCondition(m.Status.Conditions, v1alpha1.ConditionWrongVoters); c != nil {
				t.Errorf("%s has the condition %+v", n.Name, c)
			}
		}
		must(t, s.Ready(within(t)))
	})
	t.Run("the plans warn of a rotated key", func(t *testing.T) {
		must(t, s.Talos.Node("cp-2").DropEncryptionKeys(within(t)))
		const warning = "The machine configuration of cp-2 does not contain the secrets bundle's encryption key"
		s.types(t, "", plan...).ends(0, warning)
		s.types(t, "", offline...).ends(0, warning)
	})
}

// awaitRecording returns a time after all writes so far, once that time can be restored.
func (s *stage) awaitRecording(t *testing.T) time.Time {
	t.Helper()
	at := time.Now().UTC().Truncate(time.Second).Add(2 * time.Second)
	backup := &v1alpha1.TalosEtcdBackup{ObjectMeta: restoreworld.Named(restoreworld.Backup)}
	until(t, "the recording", func(ctx context.Context) error {
		err := s.Client.Get(ctx, client.ObjectKeyFromObject(backup), backup)
		if c := backup.Status.Continuous; err == nil && (c == nil || len(c.Ranges) == 0 || c.Ranges[0].To.Time.Before(at)) {
			err = fmt.Errorf("%w: %+v, %+v", errNotYet, c, backup.Status.Conditions)
		}
		return err
	})
	return at
}

// offlinePlan returns the arguments that print the plan of an offline restore.
func (s *stage) offlinePlan(snapshot string) []string {
	at := s.objects.Options(restoreworld.Cluster)
	recovery := restoring.Recovery{Store: "s3://" + at.Bucket + "/" + at.Prefix, Endpoint: s.objects.Endpoint, Region: at.Region, Snapshot: snapshot}
	for _, n := range s.Talos.ControlPlanes() {
		recovery.Nodes = append(recovery.Nodes, n.Endpoint())
	}
	return append(strings.Fields(recovery.Command())[1:], "--plan")
}

func lacks(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Errorf("the output says %q:\n%s", part, text)
		}
	}
}
