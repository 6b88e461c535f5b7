package startup

import (
	"cmp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
)

// FormsOwnCluster reports whether a pod of a StatefulSet, started with an empty volume, would visibly bootstrap a cluster instead of
// joining one. It is false wherever a script decides that, or a setting that matters is not visible.
func FormsOwnCluster(set *appsv1.StatefulSet, podName string) bool {
	s := OfTemplate(set, podName)
	state, peers := s.Settings["initial-cluster-state"].Value, s.InitialCluster()
	switch {
	case s.Launcher == Script, s.has("discovery"), s.has("discovery-srv"), s.has("discovery-endpoints"):
		return false
	case s.hasHidden && (state == "" || len(peers) == 0):
		return false
	case s.Launcher == Bitnami && state == "" && len(peers) > 1: // The script asks the other pods.
		return false
	case cmp.Or(state, "new") != "new":
		return false
	}
	return len(peers) == 0 || slices.ContainsFunc(peers, func(p Peer) bool { return p.Name == s.Name() })
}

// Peer is an entry of initial-cluster.
type Peer struct {
	Name, URL string
}

// InitialCluster returns the entries of initial-cluster. A reference that cannot be resolved gives an entry that matches no member.
func (s Start) InitialCluster() (peers []Peer) {
	for entry := range strings.SplitSeq(s.Settings["initial-cluster"].Value, ",") {
		if name, url, _ := strings.Cut(entry, "="); name != "" {
			peers = append(peers, Peer{name, url})
		}
	}
	return peers
}

// Name returns the member's name.
func (s Start) Name() string {
	return cmp.Or(s.Settings["name"].Value, "default")
}
