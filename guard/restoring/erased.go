package restoring

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// ErasedText says what the wipe erases besides etcd's data.
const ErasedText = "Every control plane node reboots and its EPHEMERAL partition (/var and /opt) is erased, including images, logs, pod " +
	"volumes, and any local volumes, Longhorn replicas and Rook monitors there. No snapshot contains them. Volumes on " +
	"their own partitions are kept."

// ApplicationData is a directory with an application's data that a restore would erase.
type ApplicationData struct {
	Machine string `json:"machine"`
	Path    string `json:"path"`
	// Owner is the PersistentVolume, the workload or the storage system.
	Owner string `json:"owner"`
}

// Place is a directory in which an application may keep its data.
type Place struct {
	Path, Owner string
	// Prefix selects the entries that are data. If it is empty, all are.
	Prefix string
}

// storagePlaces are the defaults of the common storage systems, and the paths that Talos' guides use for them. Longhorn
// and Rook also leave binaries, settings and logs on nodes that have no data.
var storagePlaces = []Place{
	{Path: "/var/lib/longhorn/replicas", Owner: "Longhorn replicas"},
	{Path: "/var/lib/rook", Owner: "Rook monitors", Prefix: "mon-"},
	{Path: "/opt/local-path-provisioner", Owner: "local-path volumes"},
	{Path: "/var/local-path-provisioner", Owner: "local-path volumes"},
	{Path: "/var/openebs/local", Owner: "OpenEBS volumes"},
	{Path: "/var/local/openebs/localpv-hostpath", Owner: "OpenEBS volumes"},
	{Path: "/var/lib/linstor-pools", Owner: "LINSTOR storage pools"},
	{Path: "/var/lib/piraeus-datastore", Owner: "LINSTOR storage pools"},
}

// UserVolumes is where Talos mounts user volumes. One of type directory is a part of EPHEMERAL.
const UserVolumes = "/var/mnt"

// systemDirectories hold nothing that an application owns, although a hostPath volume may point to them.
var systemDirectories = []string{
	"/var", "/var/lib", "/var/lib/etcd", "/var/lib/containerd", "/var/lib/kubelet", "/var/lib/kubelet/pods", "/opt",
}

// Places returns where to search a node, given the cluster's local volumes and the entries of the node's UserVolumes.
// A volume's node affinity is ignored, because only the disk shows where its data is.
func Places(volumes []Place, userVolumes []string) (places []Place) {
	places = slices.Clone(storagePlaces)
	for _, v := range volumes {
		v.Path = path.Clean(v.Path)
		if isUnder(v.Path, "/var", "/opt") && !isUnder(v.Path, "/var/log", "/var/run") && !slices.Contains(systemDirectories, v.Path) {
			places = append(places, v)
		}
	}
	for _, name := range userVolumes {
		places = append(places, Place{Path: path.Join(UserVolumes, name), Owner: "a directory that is not on its own partition"})
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(places, func(p Place) bool {
		repeated := seen[p.Path]
		seen[p.Path] = true
		return repeated
	})
}

// Data returns the paths of those entries of the place that are data.
func (p Place) Data(entries []string) (paths []string) {
	for _, name := range entries {
		if strings.HasPrefix(name, p.Prefix) && name != "lost+found" {
			paths = append(paths, path.Join(p.Path, name))
		}
	}
	return paths
}

// Mounts has the device of each mount point of a node.
type Mounts map[string]string

// wipedMounts are where the partitions that a restore wipes are mounted. /opt is an overlay on EPHEMERAL.
var wipedMounts = []string{"/var", "/opt", "/var/lib/etcd", "/var/lib/containerd", "/var/lib/kubelet", "/var/log"}

// IsErased reports whether a path is on a partition that a restore wipes. Devices decide, because a bind mount of a
// directory is a mount point too.
func (m Mounts) IsErased(at string) bool {
	return slices.ContainsFunc(wipedMounts, func(wiped string) bool { return m.deviceOf(wiped) == m.deviceOf(at) })
}

func (m Mounts) deviceOf(at string) string {
	for ; at != path.Dir(at); at = path.Dir(at) {
		if device, ok := m[at]; ok {
			return device
		}
	}
	return m[at]
}

func isUnder(at string, directories ...string) bool {
	return slices.ContainsFunc(directories, func(d string) bool { return at == d || strings.HasPrefix(at, d+"/") })
}

// AcceptLoss completes a sentence with how a user accepts the loss of applications' data.
func (p Prospect) AcceptLoss() string {
	if p.WithoutKubernetes {
		return "add --allow-application-data-loss"
	}
	return "request the restore with allowApplicationDataLoss (--allow-application-data-loss)"
}

func (p Prospect) applicationData() []Block {
	return blockIf(len(p.ApplicationData) > 0 && !p.AllowApplicationDataLoss, BlockedApplicationData,
		"The restore would erase applications' data, which no snapshot contains. %s Move or back up that data first. To accept its loss, %s.",
		describeData(p.ApplicationData), p.AcceptLoss())
}

func (p Prospect) applicationDataDoubts() []string {
	if len(p.ApplicationData) == 0 || !p.AllowApplicationDataLoss {
		return nil
	}
	return []string{"Applications' data will be erased, and no snapshot contains it. " + describeData(p.ApplicationData)}
}

// maxNamed is how many directories of a node a message names.
const maxNamed = 4

// describeData has a sentence for each machine.
func describeData(data []ApplicationData) string {
	var machines, sentences []string
	named := map[string][]string{}
	for _, d := range data {
		if named[d.Machine] == nil {
			machines = append(machines, d.Machine)
		}
		named[d.Machine] = append(named[d.Machine], fmt.Sprintf("%s (%s)", d.Path, d.Owner))
	}
	for _, machine := range machines {
		all, more := named[machine], ""
		if len(all) > maxNamed {
			all, more = all[:maxNamed], fmt.Sprintf(" and %d more", len(all)-maxNamed)
		}
		sentences = append(sentences, fmt.Sprintf("On %s: %s%s.", machine, strings.Join(all, ", "), more))
	}
	return strings.Join(sentences, " ")
}
