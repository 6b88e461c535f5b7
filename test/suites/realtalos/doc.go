// Package realtalos tests Quorate on real Talos nodes, with the manager as a pod of the cluster that it
// manages. test/README.md says which parts of a node are still simulated.
package realtalos
