package offline

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot/sample"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/talos"
)

// unequalMembers have a member that is ahead of the others, and that fails to report its status or to send its snapshot.
type unequalMembers struct {
	membersOf
	statusErr, othersErr error
}

const memberAhead = "192.0.2.12"

func (m unequalMembers) Standing(_ context.Context, address string) (stored.Standing, error) {
	if address == memberAhead {
		return stored.Standing{Applied: 9000}, m.statusErr
	}
	return stored.Standing{Applied: 5000}, m.othersErr
}

func (m unequalMembers) Snapshot(ctx context.Context, address string) (io.ReadCloser, error) {
	if address == memberAhead && m.statusErr == nil {
		return nil, io.ErrUnexpectedEOF
	}
	return m.membersOf.Snapshot(ctx, address)
}

// closedMembers have a member that is ahead, and whose snapshot cannot be opened.
type closedMembers struct {
	restore.Members
	openErr error
}

func (m closedMembers) Snapshot(ctx context.Context, address string) (io.ReadCloser, error) {
	if address == memberAhead {
		return nil, m.openErr
	}
	return m.Members.Snapshot(ctx, address)
}

// lateMembers have a member that is ahead, and whose first status call fails.
type lateMembers struct {
	unequalMembers
	hasFailed bool
}

func (m *lateMembers) Standing(ctx context.Context, address string) (stored.Standing, error) {
	if address == memberAhead && !m.hasFailed {
		m.hasFailed = true
		return stored.Standing{}, talos.ErrFailed
	}
	return m.unequalMembers.Standing(ctx, address)
}

// oneSender has only one member that sends a snapshot.
type oneSender struct{ restore.Members }

func (m oneSender) Snapshot(ctx context.Context, address string) (io.ReadCloser, error) {
	if address != memberAhead {
		return nil, talos.ErrEtcdDown
	}
	return m.Members.Snapshot(ctx, address)
}

// failsOnce refuses the first upload.
type failsOnce struct {
	store.Store
	hasFailed bool
}

func (s *failsOnce) Put(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	if !s.hasFailed {
		s.hasFailed = true
		return store.Info{}, store.ErrUnreachable
	}
	return s.Store.Put(ctx, name, r)
}

func TestSurvivorIsNotWipedUnsaved(t *testing.T) {
	whole := sample.Plain(t)
	sending := func(n *nodes, data []byte) membersOf {
		return membersOf{n, func() ([]byte, error) { return data, nil }}
	}
	for name, obstruct := range map[string]func(*Recovery, *nodes){
		"the stream breaks": func(r *Recovery, n *nodes) {
			r.Members = sending(n, whole[:4096])
		},
		"the stream breaks for a member without a status": func(r *Recovery, n *nodes) {
			r.Members = oneSender{silentMembers{sending(n, whole[:4096])}}
		},
		"only members that are behind send a snapshot": func(r *Recovery, n *nodes) {
			r.Members = unequalMembers{membersOf: sending(n, whole)}
		},
		"only members that are behind report a status": func(r *Recovery, n *nodes) {
			r.Members = unequalMembers{membersOf: sending(n, whole), statusErr: talos.ErrFailed}
		},
		"several members run, and none reports a status": func(r *Recovery, n *nodes) {
			r.Members = silentMembers{sending(n, whole)}
		},
		"the member that is ahead reports its status late": func(r *Recovery, n *nodes) {
			r.Members = &lateMembers{unequalMembers: unequalMembers{membersOf: sending(n, whole)}}
		},
		"the member that is ahead stalls": func(r *Recovery, n *nodes) {
			r.Members = closedMembers{unequalMembers{membersOf: sending(n, whole)}, talos.ErrUnreachable}
		},
		"a node rejects the certificate": func(r *Recovery, n *nodes) {
			r.Members = closedMembers{unequalMembers{membersOf: sending(n, whole), statusErr: talos.ErrExpired}, talos.ErrExpired}
		},
		"the upload fails": func(r *Recovery, n *nodes) {
			r.Members, r.Store = sending(n, whole), &failsOnce{Store: r.Store}
		},
		"the upload fails for a member without a status": func(r *Recovery, n *nodes) {
			r.Members, r.Store = oneSender{silentMembers{sending(n, whole)}}, &failsOnce{Store: r.Store}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, n := world(t)
			plan, err := r.Prepare(t.Context())
			must(t, err)
			obstruct(r, n)
			_, err = r.Run(t.Context(), plan)
			if err == nil || !strings.Contains(err.Error(), "--without-undo") || strings.Contains(strings.Join(n.asked, " "), "reset") {
				t.Errorf("got %v after the calls %v, want a refusal before any reset", err, n.asked)
			}
		})
	}
}

func TestBrieflyUnreachableSurvivorIsNotWiped(t *testing.T) {
	for _, c := range []struct{ statusErr, othersErr error }{
		{talos.ErrUnreachable, nil},
		{talos.ErrUnreachable, talos.ErrEtcdDown},
		{talos.ErrFailed, nil},
		{talos.ErrFailed, talos.ErrFailed},
	} {
		r, n := world(t)
		plan, err := r.Prepare(t.Context())
		must(t, err)
		sending := membersOf{n, func() ([]byte, error) { return sample.Plain(t), nil }}
		r.Members = closedMembers{unequalMembers{sending, c.statusErr, c.othersErr}, talos.ErrUnreachable}
		_, err = r.Run(t.Context(), plan)
		if err == nil || !strings.Contains(err.Error(), "--without NODE") || strings.Contains(strings.Join(n.asked, " "), "reset") {
			t.Errorf("got %v after the calls %v, want advice on the node before any reset", err, n.asked)
		}
	}
}

func TestMembersThatAreDownNeedNoSafetySnapshot(t *testing.T) {
	r, n := world(t)
	r.Members = unequalMembers{membersOf: membersOf{nodes: n}, statusErr: talos.ErrEtcdDown, othersErr: talos.ErrEtcdDown}
	plan, err := r.Prepare(t.Context())
	must(t, err)
	_, err = r.Run(t.Context(), plan)
	must(t, err)
}
