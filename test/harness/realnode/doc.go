// Package realnode runs a Kubernetes cluster of real nodes on this machine, for tests
// and demonstrations: containerd, kubelet, kube-proxy and CoreDNS, with images,
// containers, Services and volumes as people have them.
//
// Each node is a set of Linux namespaces of its own, and so is the control plane.
// Killing a node's first process is its power failure: every container, mount and
// address goes with it, and its disk stays. Nothing of the network is visible
// outside, so clusters that run side by side may all use the same addresses; what
// they would share, a folder and a cgroup, each claims for itself.
//
// Network connects several clusters as the internet would: by load balancers only.
//
// Kubeadm is a control plane that the real kubeadm sets up on such nodes.
//
// Talos is a cluster of real Talos nodes made of the same parts. See InTalosNetwork.
//
// It takes root and some packages: see Missing. Faults by the thousand, and in
// little time, are the business of package fakenode.
package realnode
