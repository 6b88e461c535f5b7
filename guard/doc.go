// Package guard holds the controllers' decisions: whether a member may be removed,
// which members to remove and in which order, and whether an operation still matches
// the cluster. Each is a pure function of state that was just read, and uses no client
// or clock.
package guard
