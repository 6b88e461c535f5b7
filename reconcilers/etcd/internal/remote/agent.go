package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

const (
	diskTimeout = 5 * time.Second
	// statusTimeout is short, because every later step of the reconcile waits for it.
	statusTimeout = 2 * time.Second
	// stagingTimeout is short, because etcd may be rejecting writes meanwhile.
	stagingTimeout = 2 * time.Second
	// An agent that needs longer than scanTimeout for a large WAL or database has the answer ready the next time.
	scanTimeout = 10 * time.Second
	// storeTimeout lets an agent report that the store has timed out.
	storeTimeout = agent.StoreTimeout + 2*time.Second
)

// readReport accepts only a report that has the name of the ordinal's member.
func readReport[R any](
	ctx context.Context, c *Client, ordinal int, timeout time.Duration,
	request func(context.Context, *dial.HTTPClient, string) (R, error), nameOf func(R) string,
) (none R, _ error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	report, err := request(ctx, c.memberClient(ctx, ordinal), c.agentAddress(ordinal))
	if name := c.State.Names.Pod(ordinal); err != nil || nameOf(report) != name {
		return none, cmp.Or(err, fmt.Errorf("another agent responds at the address of %s", name))
	}
	return report, nil
}

// DiskReport returns the report of the agent of an ordinal. It is zero after an error.
func (c *Client) DiskReport(ctx context.Context, ordinal int) (agent.DiskReport, error) {
	return readReport(ctx, c, ordinal, diskTimeout, agent.AskDisk, func(r agent.DiskReport) string { return r.Name })
}

// StatusReport asks the agent of an ordinal why its member is not serving. It is zero after an error.
func (c *Client) StatusReport(ctx context.Context, ordinal int) (agent.StatusReport, error) {
	return readReport(ctx, c, ordinal, statusTimeout, agent.AskStatus, func(r agent.StatusReport) string { return r.Name })
}

// StoreReport has the agent of an ordinal open the link in its agent.StoreLinkFile. It is zero after an error.
func (c *Client) StoreReport(ctx context.Context, ordinal int) (agent.StoreReport, error) {
	return readReport(ctx, c, ordinal, storeTimeout, agent.AskStore, func(r agent.StoreReport) string { return r.Name })
}

// PeersReport has the agent of an ordinal check the peer URLs. It is zero after an error.
func (c *Client) PeersReport(ctx context.Context, ordinal int) (agent.PeersReport, error) {
	return readReport(ctx, c, ordinal, scanTimeout, agent.AskPeers, func(r agent.PeersReport) string { return r.Name })
}

// ReachedVoters returns agent.PeersReport.Voters of a healthy member, if an Etcd with additional peer URLs shares its
// cluster with other voters. A healthy client port says nothing about the peer port. It is nil if nothing was checked.
func (c *Client) ReachedVoters(ctx context.Context) map[uint64]bool {
	s := c.State
	if !s.Names.HasAdditionalPeerURLs() || !slices.ContainsFunc(s.ForeignMembers(), func(m guard.Member) bool { return !m.Learner }) {
		return nil
	}
	for i := range s.SetReplicas() {
		if m, _ := s.Member(i); m.Healthy {
			report, _ := c.PeersReport(ctx, i)
			return report.Voters
		}
	}
	return nil
}

// SeedProgress describes the transfer that a seed pod is making, if it takes long. The pod may be nil.
func (c *Client) SeedProgress(ctx context.Context, pod *corev1.Pod) string {
	if pod == nil || pod.Status.PodIP == "" || pod.Status.Phase != corev1.PodRunning {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	report, _ := agent.AskProgress(ctx, c.agentClient(ctx, pod, 0), helperAddress(pod))
	return DescribeProgress(report)
}

// StagingReport has a running staging pod check its data.
func (c *Client) StagingReport(ctx context.Context, pod *corev1.Pod) (staged.Report, error) {
	if pod.Status.PodIP == "" {
		return staged.Report{}, fmt.Errorf("pod %s has no address", pod.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, stagingTimeout)
	defer cancel()
	return agent.AskStaging(ctx, c.agentClient(ctx, pod, 0), helperAddress(pod))
}

func helperAddress(pod *corev1.Pod) string {
	return net.JoinHostPort(pod.Status.PodIP, strconv.Itoa(render.AgentPort))
}

// DescribeProgress describes a pod's transfer, if it takes long.
func DescribeProgress(report progress.Report) string {
	// The last report is up to a second old. Once nothing is left, the pod has gone on to a step without reports.
	if report.Elapsed < 2*time.Second || float64(report.Total-report.Done) < float64(report.Done)/report.Elapsed.Seconds() {
		return ""
	}
	return fmt.Sprintf("%.100s", report)
}

// Disk returns what the volume of an ordinal holds of this Etcd's cluster.
func (c *Client) Disk(ctx context.Context, ordinal int) v1alpha1.MemberDisk {
	s := c.State
	d, pod := v1alpha1.MemberDisk{Name: s.Names.Pod(ordinal), State: v1alpha1.DiskUnknown}, s.Pod(ordinal)
	if pod == nil {
		return d
	}
	report, err := c.DiskReport(ctx, ordinal)
	answered := err == nil && report.Token == string(s.Etcd.UID)
	if !answered { // The kubelet waits for minutes before it restarts a failed agent.
		report.State = diagnose.AgentResult(pod).Disk
	}
	switch {
	case report.State == rejoin.NoWAL:
		d.State = v1alpha1.DiskEmpty
	case report.State == rejoin.UnreadableWAL:
		d.State = v1alpha1.DiskDamaged
	case answered && report.State == rejoin.HasWAL && report.ClusterID.String() == string(s.Etcd.Status.ClusterID):
		d.State, d.Term, d.Index = v1alpha1.DiskLog, int64(min(report.Term, math.MaxInt64)), int64(min(report.Index, math.MaxInt64))
	}
	return d
}

// Scan asks the agent of an ordinal a question for which it has to read its files, such as agent.AskDamage.
func (c *Client) Scan(ctx context.Context, ordinal int, ask func(context.Context, *dial.HTTPClient, string) (rejoin.Witness, error)) (rejoin.Witness, error) {
	ctx, cancel := context.WithTimeout(ctx, scanTimeout)
	defer cancel()
	return ask(ctx, c.memberClient(ctx, ordinal), c.agentAddress(ordinal))
}

func (c *Client) agentAddress(ordinal int) string {
	return net.JoinHostPort(c.State.Names.Host(c.State.Names.Pod(ordinal)), strconv.Itoa(render.AgentPort))
}

func (c *Client) memberClient(ctx context.Context, ordinal int) *dial.HTTPClient {
	return c.agentClient(ctx, c.State.Pod(ordinal), ordinal)
}

// agentClient accepts an answer only with the certificate of an ordinal's member, if the pod has TLS. The pod's spec decides
// that, and not its answer, so whoever has taken over its address cannot choose plain HTTP.
func (c *Client) agentClient(ctx context.Context, pod *corev1.Pod, ordinal int) *dial.HTTPClient {
	options := dial.HTTPOptions{Dialer: &dial.Dialer{Known: podAddresses(c.State)}}
	client := dial.NewHTTPClient(options)
	switch {
	case c.Agents != nil:
		client.Transport = c.Agents
	case pod == nil:
		client.Transport = failing{errors.New("the pod does not exist")}
	default:
		if config, err := c.reportTLS(ctx, pod); err != nil {
			client.Transport = failing{err}
		} else if config != nil {
			return agent.NewTLSClient(options, config, c.State.Names.Host(c.State.Names.Pod(ordinal)))
		}
	}
	return client
}

// failing fails every request.
type failing struct{ err error }

func (f failing) RoundTrip(*http.Request) (*http.Response, error) { return nil, f.err }

// VotersReport returns what the log of an ordinal says about the membership. It is zero after an error, and for an older agent.
func (c *Client) VotersReport(ctx context.Context, ordinal int) agent.VotersReport {
	report, _ := readReport(ctx, c, ordinal, scanTimeout, agent.AskVoters, func(r agent.VotersReport) string { return r.Name })
	return report
}
