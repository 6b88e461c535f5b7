// Package kube holds the thin adapters to the Kubernetes API, and the limits on reading from it.
//
// A namespace's editors decide how large and how many its objects are. The manager and the webhook
// therefore make every client from the result of [Bound], and read in one of these ways:
//
//   - An object, or a list in one namespace, with [Live] or [BoundedReader].
//   - A list of any length, one page at a time, with [EachPage] or [Live.Walk].
//   - A cache of trimmed objects, with [NewInformer].
package kube
