package talos

import (
	"errors"

	"github.com/siderolabs/talos/pkg/machinery/api/common"
)

// What a caller branches on. Each error of a client is one of these, or the
// context's own if the caller ended it, with what was seen and the remedy.
var (
	// ErrUnreachable: the node did not answer: refused, silent, or cut before the
	// answer. Whether the call took effect is open.
	ErrUnreachable = errors.New("the node is unreachable")
	// ErrEtcdDown means that the node responds, but the etcd that it passed the call on to does not.
	// Whether the call took effect is open.
	ErrEtcdDown = errors.New("the node is running, but etcd does not respond")
	// ErrDenied: the node answers, and the client's role is not enough.
	ErrDenied = errors.New("permission denied by the node")
	// ErrWrongCA: one side's certificate is not signed by what the other trusts.
	ErrWrongCA = errors.New("the certificate is signed by an untrusted CA")
	// ErrExpired: one side's certificate is not valid now, or not yet.
	ErrExpired = errors.New("a certificate has expired or is not yet valid")
	// ErrWrongCertificate: a certificate is refused for another reason than these,
	// as that it does not name the address.
	ErrWrongCertificate = errors.New("a certificate was rejected")
	// ErrNotControlPlane: a worker, or a machine without a configuration.
	ErrNotControlPlane = errors.New("the node is not a control plane node")
	// ErrNotFound: the node answers, and has no such thing.
	ErrNotFound = errors.New("not found on the node")
	// ErrNotReady: the node answers, and is not far enough in its boot: wait.
	ErrNotReady = errors.New("the node is not ready yet")
	// ErrLate: the node answers that the time it gives itself was over, or that of the
	// call by its clock. Whether the call took effect is open.
	ErrLate = errors.New("the request timed out on the node")
	// ErrHasData: the node's etcd has data, which does not mean a recovered cluster: ask
	// that etcd.
	ErrHasData = errors.New("the node already has etcd data")
	// ErrFounds: with an empty disk the node founds an etcd of its own, and never joins one.
	ErrFounds = errors.New("the node would bootstrap a separate etcd cluster")
	// ErrNoPartition means that the node keeps its data in a directory, which Talos cannot wipe.
	ErrNoPartition = errors.New("the node has no EPHEMERAL partition to wipe")
	// ErrFailed: the node answers with an error that Talos gives no code of its own.
	ErrFailed = errors.New("the node returned an error")
	// ErrOtherCluster: the node names another Talos cluster than the bundle's.
	ErrOtherCluster = errors.New("the node belongs to a different cluster")
	// ErrNoCluster: the node names no Talos cluster at all.
	ErrNoCluster = errors.New("the node does not report which cluster it belongs to")
	// ErrShortDeadline: nothing was sent, as the caller leaves too little time.
	ErrShortDeadline = errors.New("the deadline is too short")
	// ErrBundle: the secrets bundle cannot be used.
	ErrBundle = errors.New("the secrets bundle is unusable")
	// ErrClosedDoor: nothing was sent, as this door does not lead to the method.
	ErrClosedDoor = errors.New("the method is not allowed for this client")
)

// IsDown reports whether an error means that the node or its etcd does not respond.
func IsDown(err error) bool { return errors.Is(err, ErrEtcdDown) || errors.Is(err, ErrUnreachable) }

// remedies say what to do about each error.
var remedies = map[error]string{
	ErrUnreachable:      "check that the machine is powered on and that its Talos API port is reachable",
	ErrEtcdDown:         "check that etcd has a quorum, and read its log with talosctl logs etcd",
	ErrNoPartition:      "Talos in a container cannot be restored by Quorate; recreate its containers and use talosctl bootstrap --recover-from",
	ErrDenied:           "use this cluster's secrets bundle and a role that permits the call",
	ErrWrongCA:          "check the address and that the secrets bundle belongs to this cluster; a machine that was reset serves a self-signed certificate",
	ErrExpired:          "check that the clocks of the node and of this host are in sync",
	ErrWrongCertificate: "use an address that is listed in the node's certificate",
	ErrNotControlPlane:  "use a control plane node",
	ErrNotFound:         "wait until the service that provides it is healthy",
	ErrNotReady:         "wait for the node to boot, and check its console if it does not",
	ErrLate:             "retry, and check the node's console if the error persists",
	ErrHasData:          "check whether the node is running the recovered etcd, and wipe it if not",
	ErrFounds:           "set machine.type to controlplane in the machine configuration",
	ErrFailed:           "check the node's logs",
	ErrOtherCluster:     "check the address and that the secrets bundle belongs to this cluster",
	ErrNoCluster:        "wait if the node is booting; otherwise set cluster.id and cluster.secret in its machine configuration to the values in the secrets bundle",
	ErrShortDeadline:    "allow more time for the call",
}

// errEmpty is an answer without what was asked for, which no Talos gives. Read as an
// empty list it would say that every member is gone.
var errEmpty = errors.New("the response is empty")

// message is one node's part of an answer.
type message interface{ GetMetadata() *common.Metadata }

// only is the part of the one node that was asked. A proxy that asks several puts a
// node's error there.
func only[M message](messages []M) (M, error) {
	var none M
	if len(messages) == 0 {
		return none, errEmpty
	}
	if text := messages[0].GetMetadata().GetError(); text != "" {
		return none, errors.New(text)
	}
	return messages[0], nil
}
