// Package talosrecovery tests what a live restore cannot do by itself, or does from elsewhere,
// in worlds of package restoreworld: the only control plane, which quorate restore
// talos-offline recovers; a restore whose controller is lost half-way, which the same
// command goes on with; a controller that runs on none of the machines; and a snapshot
// that was taken in the middle of things, which come back held.
package talosrecovery
