package restoring

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
)

// Reason names what stands in the way of a restore, for programs.
type Reason string

// The reasons, in the order in which they are told.
const (
	BlockedConfirm          Reason = "ConfirmDiffers"
	BlockedOtherCluster     Reason = "BackupOfAnotherCluster"
	BlockedNotListed        Reason = "SnapshotNotListed"
	BlockedUnnamed          Reason = "StateNotNamed"
	BlockedTarget           Reason = "TargetNotRestorable"
	BlockedDamaged          Reason = "SnapshotDamaged"
	BlockedUnproved         Reason = "SnapshotNotProved"
	BlockedAuthority        Reason = "AuthorityChanged"
	BlockedKey              Reason = "KeyChanged"
	BlockedEtcdVersion      Reason = "SnapshotOfANewerEtcd"
	BlockedNewer            Reason = "SnapshotOfANewerQuorate"
	BlockedCRDs             Reason = "SnapshotWithoutCRDs"
	BlockedBackupAbsent     Reason = "SnapshotWithoutBackup"
	BlockedOtherStore       Reason = "BackupInAnotherStore"
	BlockedNoCredentials    Reason = "SnapshotWithoutCredentials"
	BlockedNoControlPlane   Reason = "NoControlPlane"
	BlockedTwins            Reason = "TwoControlPlanesOfOneMachine"
	BlockedOnlyControlPlane Reason = "ControllerOnTheOnlyControlPlane"
	BlockedUnfound          Reason = "ClusterEndpointAtTheController"
	BlockedDeadEndpoint     Reason = "ClusterEndpointUnreachable"
	BlockedSilent           Reason = "ControlPlaneSilent"
	BlockedApplicationData  Reason = "ApplicationDataWouldBeErased"
	BlockedOperation        Reason = "OperationUnfinished"
	BlockedMarker           Reason = "MarkerOfAnotherRestore"
	BlockedUnconditional    Reason = "StoreIgnoresConditions"
	BlockedImmutable        Reason = "StoreImmutable"
	BlockedStoreInCluster   Reason = "StoreInThisCluster"
)

// Block is one thing that stands in the way of a restore.
type Block struct {
	Reason Reason `json:"reason"`
	// Message says what was seen and the remedy.
	Message string `json:"message"`
}

// Authorities are the SHA-256 fingerprints of a cluster's certificate authorities,
// "sha256:" and hexadecimal; one that is not known is empty.
type Authorities struct{ Etcd, Kubernetes, OS string }

// Unfinished is an operation of the cluster that has not completed.
type Unfinished struct {
	Name  string
	Phase v1alpha1.OperationPhase
}

// OtherMarker is the marker of a restore that another operation has begun.
type OtherMarker struct {
	Operation, Snapshot string
	Step                v1alpha1.RestoreStep
	// Unproved says why the marker is not obeyed, and the remedy. Nothing else is known then.
	Unproved string
}

// Silent is a control plane that could not be asked, or whose data could not be read.
type Silent struct{ Machine, Why string }

// Prospect is a restore before anything is done. What is not known is left empty and
// stands in nobody's way.
type Prospect struct {
	Cluster, Backup, Snapshot string
	// Confirm is what the requester typed; nil before they did.
	Confirm *string
	// Namespace is the backup's, BackupOf the cluster that it names, Store where it points to.
	Namespace, BackupOf string
	Store               StoreSettings
	// Listed tells whether the snapshot is among the whole ones of the backup.
	Listed bool
	// Unrestorable says why the store cannot give the requested time or revision, and what it can give.
	Unrestorable string
	// Damaged says what is wrong with the snapshot itself, where somebody has read it.
	Damaged string
	// Unproved is why what is recorded beside the snapshot may be anybody's word; empty if it
	// is the word of the cluster's own controller. AllowUnproved: a person lets that pass.
	Unproved      string
	AllowUnproved bool
	// Now are the authorities and the key of the cluster as it is, Then those that are
	// recorded beside the snapshot.
	Now, Then       Authorities
	KeyNow, KeyThen string
	// Quorate is the version of this program, TakenBy of the one that took the snapshot.
	Quorate, TakenBy string
	// SnapshotEtcd is the etcd cluster version in the snapshot, and EtcdImages are what the nodes would read it with.
	SnapshotEtcd string
	EtcdImages   []EtcdImage
	// ApplicationData is what the wipe erases besides etcd, and AllowApplicationDataLoss is set if the user accepts that.
	ApplicationData          []ApplicationData
	AllowApplicationDataLoss bool
	// MissingCRDs are those that this version needs and the snapshot lacks.
	MissingCRDs []string
	// Returned is the backup in the snapshot; nil while nobody has looked.
	Returned *Returned
	// ControlPlanes are the approved ones' TalosMachines; Own is the one that the
	// controller runs on, empty if it runs on none of them.
	ControlPlanes []string
	Own           string
	// Twins are those of them that are one machine.
	Twins []Twin
	// Unfound: after their wipe the other control planes would look for etcd at the own one alone.
	Unfound bool
	// DeadEndpoint is the cluster endpoint, as host:port, if wiped nodes need it and it leads nowhere.
	DeadEndpoint string
	Silent       []Silent
	// Unfinished are other operations of the cluster, Marker is another one's.
	Unfinished []Unfinished
	Marker     *OtherMarker
	// Unconditional: the store ignores conditional writes; AllowUnconditional: a person
	// lets that pass.
	Unconditional, AllowUnconditional bool
	// Immutable is set if the store refuses to overwrite or delete objects.
	Immutable bool
	// StoreAt is where in this very cluster the store seems to run.
	StoreAt string
	// Recovery finishes a restore without Kubernetes.
	Recovery Recovery
	// WithoutKubernetes: this is that way. What only the controllers lack afterwards, and
	// what only a second restore would harm, stands in nobody's way then.
	WithoutKubernetes bool
}

// Blocked says what stands in the way, all of it, in a fixed order; nothing if the
// restore can begin.
func Blocked(p Prospect) []Block {
	var out []Block
	for _, check := range []func() []Block{
		p.confirm, p.source, p.damaged, p.unproved, p.authorities, p.etcdVersion, p.program, p.returned,
		p.planes, p.unfound, p.deadEndpoint, p.silent, p.applicationData, p.others, p.objectStore,
	} {
		out = append(out, check()...)
	}
	return out
}

func blockIf(wrong bool, r Reason, format string, args ...any) []Block {
	if !wrong {
		return nil
	}
	return []Block{{r, fmt.Sprintf(format, args...)}}
}

func (p Prospect) confirm() []Block {
	if p.Confirm == nil {
		return nil
	}
	return blockIf(*p.Confirm != p.Cluster, BlockedConfirm,
		"The confirmation %q does not match the name of the cluster to restore, %s. To restore this cluster, confirm with %s.", *p.Confirm, p.Cluster, p.Cluster)
}

func (p Prospect) source() []Block {
	out := blockIf(p.BackupOf != p.Cluster, BlockedOtherCluster,
		"Backup %s belongs to cluster %s, not to cluster %s. Choose a backup whose spec.clusterRef is %s.", p.Backup, p.BackupOf, p.Cluster, p.Cluster)
	out = append(out, blockIf(p.Unrestorable != "", BlockedTarget, "The target cannot be restored: %s.", p.Unrestorable)...)
	return append(out, blockIf(!p.Listed, BlockedNotListed,
		"Backup %s has no complete snapshot named %s. Choose a snapshot from the output of quorate backup list.", p.Backup, p.Snapshot)...)
}

func (p Prospect) damaged() []Block {
	return blockIf(p.Damaged != "", BlockedDamaged, "The snapshot cannot be restored: %s. Choose another snapshot.", p.Damaged)
}

func (p Prospect) unproved() []Block {
	return blockIf(p.Unproved != "" && !p.AllowUnproved, BlockedUnproved,
		"The metadata of snapshot %s cannot be trusted: %s. Choose a snapshot from the output of quorate backup list. "+
			"If you know where this snapshot came from, you can select it with --snapshot and --allow-unsigned.", p.Snapshot, p.Unproved)
}

func (p Prospect) authorities() (out []Block) {
	for _, a := range []struct{ name, now, then string }{
		{"etcd", p.Now.Etcd, p.Then.Etcd}, {"Kubernetes", p.Now.Kubernetes, p.Then.Kubernetes},
	} {
		out = append(out, blockIf(a.now != "" && a.then != "" && a.now != a.then, BlockedAuthority,
			"The %s CA has changed since the snapshot (now %s, previously %s), so the restored data would not match the nodes' certificates. "+
				"Choose a snapshot taken after the CA changed.", a.name, a.now, a.then)...)
	}
	out = append(out, blockIf(p.hasNewTalosCA() && !p.WithoutKubernetes, BlockedAuthority,
		"The Talos CA has changed since the snapshot (now %s, previously %s), so the controller would lose its access to the nodes "+
			"when the earlier secrets bundle is restored. Choose a snapshot taken after the CA changed, or restore offline with the "+
			"current bundle: %s",
		p.Now.OS, p.Then.OS, p.Recovery.Command())...)
	return append(out, blockIf(p.KeyNow != "" && p.KeyThen != "" && p.KeyNow != p.KeyThen, BlockedKey,
		"The snapshot cannot be decrypted: it is encrypted with key %s, but the key of the cluster's secrets bundle is %s. "+
			"Use the secrets bundle from the time of the snapshot, or choose a snapshot taken after the bundle changed.", p.KeyThen, p.KeyNow)...)
}

func (p Prospect) hasNewTalosCA() bool {
	return p.Now.OS != "" && p.Then.OS != "" && p.Now.OS != p.Then.OS
}

// BundleText says what to do after an offline restore across a rotation of the Talos CA, and is empty otherwise. Nothing in
// etcd but the secrets bundle and clients' certificates depends on that CA.
func (p Prospect) BundleText() string {
	if !p.hasNewTalosCA() || !p.WithoutKubernetes {
		return ""
	}
	return "The Talos CA has changed since the snapshot, which has the earlier secrets bundle. As soon as the Kubernetes API is available, " +
		"put the current bundle into the Secret that the TalosCluster's spec.secretsBundleRef names. " +
		"If the restored manager is of release 0.6 or earlier, then delete its pods. " +
		"Until then, the controller cannot reach the nodes, finish the restore or take snapshots."
}

// program refuses what this version could not go on with after the rewind.
func (p Prospect) program() []Block {
	out := blockIf(newerRelease(p.TakenBy, p.Quorate), BlockedNewer,
		"The snapshot was taken by Quorate %s and may contain objects that this version (%s) does not understand. Upgrade Quorate first.", p.TakenBy, p.Quorate)
	return append(out, blockIf(len(p.MissingCRDs) > 0 && !p.WithoutKubernetes, BlockedCRDs,
		"The snapshot lacks CRDs that this version of Quorate requires: %s. The controller would not start after the restore. "+
			"Choose a later snapshot, or first install the Quorate version that took this snapshot.", strings.Join(p.MissingCRDs, ", "))...)
}

// newerRelease compares releases; what is none, such as a build of a working tree, is not newer.
func newerRelease(then, now string) bool {
	a, err := version.ParseSemantic(then)
	if err != nil {
		return false
	}
	b, err := version.ParseSemantic(now)
	return err == nil && b.LessThan(a)
}

func (p Prospect) planes() []Block {
	out := blockIf(len(p.ControlPlanes) == 0, BlockedNoControlPlane,
		"Cluster %s has no approved control plane node to restore on. Set spec.approved on its control plane TalosMachines first.", p.Cluster)
	for _, t := range p.Twins {
		out = append(out, blockIf(true, BlockedTwins,
			"Control plane nodes %s and %s are the same machine (%s), which would be wiped twice. %s", t.Machine, t.Other, t.Proof, p.leaveOneOut())...)
	}
	only := len(p.ControlPlanes) == 1 && p.Own != "" && slices.Contains(p.ControlPlanes, p.Own)
	return append(out, blockIf(only, BlockedOnlyControlPlane,
		"The controller runs on %s, the only control plane node. Wiping that node would stop the controller before etcd is recovered. Restore from another machine: %s", p.Own, p.Recovery.Command())...)
}

func (p Prospect) leaveOneOut() string {
	if p.WithoutKubernetes {
		return "Specify the machine only once."
	}
	return "Delete one of the two TalosMachines; this does not affect the machine."
}

func (p Prospect) unfound() []Block {
	return blockIf(p.Unfound && len(p.ControlPlanes) > 1, BlockedUnfound,
		"The cluster endpoint points only to %s, where the controller runs, and cluster discovery is not available. "+
			"After being wiped, the other control plane nodes would contact only that node and could not join etcd. "+
			"Move the controller to another machine, or restore from another machine: %s", p.Own, p.Recovery.Command())
}

func (p Prospect) silent() (out []Block) {
	otherwise := "remove it from the cluster first"
	if p.WithoutKubernetes {
		otherwise = "power it off and exclude it with --without"
	}
	for _, s := range p.Silent {
		out = append(out, blockIf(true, BlockedSilent,
			"Control plane node %s is not ready for a restore: %s. Fix the node, or %s.", s.Machine, s.Why, otherwise)...)
	}
	return out
}

func (p Prospect) others() (out []Block) {
	for _, o := range p.Unfinished {
		out = append(out, blockIf(true, BlockedOperation,
			"Operation %s of cluster %s has not finished (%s). Wait until its phase is Completed, or delete it if it should not run.", o.Name, p.Cluster, cmp.Or(o.Phase, v1alpha1.PhasePending))...)
	}
	if m := p.Marker; m != nil && m.Unproved != "" {
		out = append(out, blockIf(true, BlockedMarker, "Cannot start a restore with the object store of backup %s: %s.", p.Backup, m.Unproved)...)
	} else if m != nil {
		finish := p.Recovery
		finish.Snapshot, finish.Target = m.Snapshot, nil // beside its marker, no other one is taken
		out = append(out, blockIf(true, BlockedMarker,
			"The object store of backup %s contains the marker of another restore (operation %s, step %s). Wait for that restore to complete, or finish it with: %s", p.Backup, m.Operation, m.Step, finish.Command())...)
	}
	return out
}

func (p Prospect) objectStore() []Block {
	out := blockIf(p.Unconditional && !p.AllowUnconditional && !p.WithoutKubernetes, BlockedUnconditional,
		"The object store of backup %s ignores conditional writes (as Google Cloud Storage does), so it cannot prevent concurrent restores. "+
			"Use a store that supports conditional writes, or set allowUnconditionalStore (--allow-unconditional-store) and make sure that no other restore is running.", p.Backup)
	fromCopy := Recovery{Snapshot: p.Recovery.Snapshot, Target: p.Recovery.Target, Nodes: p.Recovery.Nodes}
	remedy := "restore from the copy: " + fromCopy.Command()
	if p.WithoutKubernetes {
		remedy = "pass the copy as --store."
	}
	out = append(out, blockIf(p.Immutable, BlockedImmutable,
		"The object store refuses to overwrite or delete objects, and a restore must do both with its marker. "+
			"Use credentials that allow both, or copy all objects under the prefix to another bucket that is not immutable, and %s", remedy)...)
	return append(out, blockIf(p.StoreAt != "", BlockedStoreInCluster,
		"The object store of backup %s appears to run in this cluster (%s) and would be unavailable during the restore. "+
			"Copy the snapshots to a store outside the cluster and restore from there: %s", p.Backup, p.StoreAt, p.Recovery.Command())...)
}

// Twins are pairs of control planes that are one machine, with the proof: they have one
// address, one running kernel or one etcd member. A restore would wipe that machine for each
// of them, the last time when etcd is recovered on it.
func Twins(nodes []Node) (out []Twin) {
	for i, n := range nodes {
		for _, o := range nodes[:i] {
			if proof := n.twinOf(o); proof != "" && n.ControlPlane() && o.ControlPlane() {
				out = append(out, Twin{o.Machine, n.Machine, proof})
				break // of three, each pair is one machine less
			}
		}
	}
	return out
}

// Twin is a pair of control planes that are one machine.
type Twin struct{ Machine, Other, Proof string }

func (n Node) twinOf(o Node) string {
	switch {
	case n.Host() != "" && n.Host() == o.Host():
		return "both have the address " + n.Host()
	case n.BootID != "" && n.BootID == o.BootID:
		return "both have the boot ID " + n.BootID
	case n.MemberID != 0 && n.MemberID == o.MemberID:
		return fmt.Sprintf("both have etcd member %016x", n.MemberID)
	}
	return ""
}

// spared tells whether a node runs the recovered etcd, by its own answer or as another node
// of the restore at the same address. What proves the recovery is never wiped, whatever else
// speaks for that.
func (t *turn) spared(n Node) bool {
	etcd, _ := t.recovered(t.seen)
	if etcd == nil {
		return false
	}
	return t.proves(t.seen.Nodes[n.Machine].Etcd) || slices.ContainsFunc(t.Nodes, func(o Node) bool {
		return o.ControlPlane() && o.Machine != n.Machine && o.Host() == n.Host() &&
			(t.proves(t.seen.Nodes[o.Machine].Etcd) || voter(t.membersOf(etcd.Members, o)))
	})
}

// Recovery is what finishes a restore from any machine that reaches the nodes and the
// store, without Kubernetes. What is not known is shown in capitals.
type Recovery struct {
	// Store is s3://bucket/prefix, azure://container/prefix or a folder; Endpoint and Region
	// are the store's, where they are not AWS's own.
	Store, Endpoint, Region string
	Snapshot                string
	// Nodes are addresses of the machine API of the control planes.
	Nodes []string
	// HostStyle has the bucket named in the host.
	HostStyle bool
	// Target is the time or revision to restore, if any. Snapshot is then its base, and may be empty.
	Target *v1alpha1.RestoreTarget
	// ServerSideEncryption and KMSKeyID are those of an S3 store, if any.
	ServerSideEncryption v1alpha1.ServerSideEncryption
	KMSKeyID             string
}

// Command is the command line. Programs read it from a plan's JSON, so the target's flags keep their earlier spelling.
func (r Recovery) Command() string {
	args := []string{"quorate", "restore", "talos-offline", "--bundle", "BUNDLE.yaml", "--store", cmp.Or(r.Store, "s3://BUCKET/PREFIX")}
	if strings.HasPrefix(r.Store, "azure://") {
		args = append(args, "--azure-endpoint", cmp.Or(r.Endpoint, "URL"))
		r.Endpoint, r.HostStyle, r.Region = "", false, ""
	}
	if r.Endpoint != "" {
		args = append(args, "--s3-endpoint", r.Endpoint)
	}
	if r.HostStyle {
		args = append(args, "--s3-host-style")
	}
	if r.Region != "" {
		args = append(args, "--s3-region", r.Region)
	}
	if r.ServerSideEncryption != "" {
		args = append(args, "--s3-server-side-encryption", string(r.ServerSideEncryption))
	}
	if r.KMSKeyID != "" {
		args = append(args, "--s3-kms-key-id", r.KMSKeyID)
	}
	if r.Snapshot != "" || r.Target == nil {
		args = append(args, "--snapshot", cmp.Or(r.Snapshot, "SNAPSHOT"))
	}
	switch t := r.Target; {
	case t == nil:
	case t.Time != nil:
		args = append(args, "--time", t.Time.UTC().Format(time.RFC3339))
	case t.Revision > 0:
		args = append(args, "--revision", strconv.FormatInt(t.Revision, 10))
	default:
		args = append(args, "--latest")
	}
	if len(r.Nodes) == 0 {
		args = append(args, "--node-endpoint", "ADDRESS")
	}
	for _, n := range r.Nodes {
		args = append(args, "--node-endpoint", n)
	}
	return shell.Command(args...)
}
