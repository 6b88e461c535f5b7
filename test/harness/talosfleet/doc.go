// Package talosfleet runs Talos machines as Quorate has them to look after: Talos nodes with
// a real etcd each (package faketalos), a Node and a kubelet for each of them (package fakenode)
// on a control plane that is already there, and the objects that declare them.
//
// The Nodes' control plane is not the one that the etcds belong to: no kube-apiserver
// runs on the machines.
package talosfleet
