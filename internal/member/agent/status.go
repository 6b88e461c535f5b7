package agent

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/dial"
)

const (
	statusPath = "/status"
	// statusFor is how long an answer is given again.
	statusFor = time.Second
	// maxReason is in bytes. The reasons of several members have to fit into one condition.
	maxReason = 400
)

// StatusReport says why a member is not serving. Its texts are only for people.
type StatusReport struct {
	Name string `json:"name"`
	// Waiting is what the agent is waiting for, before it starts the member or promotes it.
	Waiting string `json:"waiting,omitempty"`
	// PeerUnreachable is set if it is waiting for a connection to a voter's peer URL.
	PeerUnreachable bool `json:"peerUnreachable,omitempty"`
	// Unready is why the last readiness probe has failed.
	Unready string `json:"unready,omitempty"`
	// WrongVoters is set if the voters in the member's newest Raft snapshot contradict the member list in it.
	WrongVoters bool `json:"wrongVoters,omitempty"`
	// VotersUnchecked is why that snapshot could not be read.
	VotersUnchecked string `json:"votersUnchecked,omitempty"`
}

// AskStatus asks the agent at host:port why its member is not serving.
func AskStatus(ctx context.Context, client *dial.HTTPClient, address string) (report StatusReport, err error) {
	err = askAgent(ctx, client, address, statusPath, &report)
	return report, err
}

// obstacles are the errors of the agent's latest attempts. They are nil if the agent serves no reports.
type obstacles struct {
	mutex            sync.Mutex
	waiting, unready error
}

func (o *obstacles) setWaiting(err error) {
	if o != nil {
		o.mutex.Lock()
		defer o.mutex.Unlock()
		o.waiting = err
	}
}

// recording returns a probe that also records its result.
func (o *obstacles) recording(probe func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		err := probe(ctx)
		o.mutex.Lock()
		defer o.mutex.Unlock()
		if err == nil || ctx.Err() == nil { // The request's deadline says nothing about the member.
			o.unready = err
		}
		return err
	}
}

func (o *obstacles) report() StatusReport {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	return StatusReport{Waiting: shortReason(o.waiting), PeerUnreachable: errors.Is(o.waiting, errPeerUnreachable), Unready: shortReason(o.unready)}
}

// shortReason does not use conditions.Cut, because that package would link the Kubernetes API types into the agent.
func shortReason(err error) string {
	if err == nil {
		return ""
	}
	text := strings.TrimPrefix(strings.Join(strings.Fields(err.Error()), " "), errNotYet.Error()+": ")
	return strings.ToValidUTF8(text[:min(len(text), maxReason)], "")
}

func (a *Agent) statusHandler(running bool) http.Handler {
	return &cachedAnswer{keep: statusFor, read: func() any {
		report := a.obstacles.report()
		report.Name = a.Name
		if !running { // Until etcd runs, Prepare may still correct the voters.
			return report
		}
		c, _, err := a.load()
		if err == nil {
			report.WrongVoters, err = hasWrongVoters(c.DataDir)
		}
		report.VotersUnchecked = shortReason(err)
		return report
	}}
}
