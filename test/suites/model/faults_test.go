package model

import (
	"context"
	"fmt"
	"net/http"
	"syscall"
	"time"

	"github.com/quorate/quorate/test/harness/s3"
)

func (h *history) startManager() {
	if h.command != nil {
		h.startCommand()
		return
	}
	var err error
	manager, err = shared.StartManager(h.t.Context(), h.namespace, "--gate-only=false", "--drain-delay=0")
	h.must(err)
	h.outageEnded = time.Now()
}

func (h *history) stopManager() {
	if h.command != nil {
		h.stopCommand(pick(h, syscall.SIGKILL, syscall.SIGTERM))
		return
	}
	stopping := manager
	manager = nil
	h.disturbed.begin()
	if h.oneIn(2) {
		h.note("the manager is killed")
		h.must(stopping.Kill())
	} else {
		h.note("the manager is stopped")
		h.must(stopping.Stop())
	}
}

// withoutManager does not wait for the new manager's election, so the next steps may come first.
func (h *history) withoutManager() bool {
	h.stopManager()
	for range h.random.IntN(6) {
		h.takeOneOf(clientActions())
	}
	h.startManager()
	h.note("the manager is back")
	return true
}

// lateAfter is how far the manual lets a recording fall behind, beyond two intervals, before its condition says so.
const lateAfter = 15 * time.Second

func (h *history) withoutStore() bool {
	fault := pick(h, s3.Fault{Away: true}, s3.Fault{Lost: true}, s3.Fault{Status: http.StatusServiceUnavailable, Code: "SlowDown"})
	h.note("the store fails (unreachable: %t, responses lost: %t, status: %d)", fault.Away, fault.Lost, fault.Status)
	h.disturbed.begin()
	h.proxy.Set(func(*http.Request) s3.Fault { return fault })
	h.write()
	for range h.random.IntN(4) {
		h.takeOneOf(clientActions())
	}
	switch h.random.IntN(4) {
	case 0:
		h.withoutManager()
	case 1:
		h.check(noSilentGap, 2*h.settings.interval+lateAfter+settling, func() error {
			return require(h.list().condition("Recording").Status != "True", "Recording is True while no upload succeeds")
		})
	default:
		h.watchListFor(h.settings.interval)
	}
	h.proxy.Set(nil)
	h.outageEnded = time.Now()
	h.note("the store is back")
	return true
}

// changeLeader kills the leader's process. A single member elects itself again.
func (h *history) changeLeader() bool {
	h.notePossibleGap()
	h.disturbed.begin()
	if h.external != nil {
		h.killExternalLeader()
		return true
	}
	var leader string
	var term uint64
	h.await("a leader", func(ctx context.Context) error {
		status, err := h.client.Status(ctx, h.client.Endpoints()[0])
		if err != nil {
			return err
		}
		list, err := h.client.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, member := range list.Members {
			if member.ID == status.Leader {
				leader, term = member.Name, status.RaftTerm
			}
		}
		return shared.Nodes.KillContainer(h.namespace, leader, "etcd")
	})
	h.note("the leader %s is killed", leader)
	h.await("the member to return", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		member := h.connect(etcdName, fmt.Sprintf("%s.%s-peer", leader, etcdName))
		defer func() { _ = member.Close() }()
		response, err := member.Get(ctx, "/")
		if err != nil {
			return err
		}
		return require(response.Header.RaftTerm > term, "the term is still %d", term)
	})
	h.reconnect()
	return true
}
