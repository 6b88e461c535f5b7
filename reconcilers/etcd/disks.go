package etcd

import (
	"context"
	"fmt"
	"math"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/dial"
)

// diskTimeout is for the answers of all agents about their disks.
const diskTimeout = 5 * time.Second

// disks records what each member has on its volume while the cluster gives no list, and says so
// if too many are lost for the quorum to come back. It starts nothing.
func (c *etcdCycle) disks(ctx context.Context) error {
	s := &c.etcd.Status
	if s.Disks = nil; !c.Recovery || final(c.viewErr) || s.ClusterID == "" || s.Recovery != nil || c.replicas() == 0 || c.gone() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	s.Disks = make([]v1alpha1.MemberDisk, min(c.recorded().Size(), maxOrdinals))
	var asked sync.WaitGroup
	for i := range s.Disks {
		asked.Go(func() { s.Disks[i] = c.diskOf(ctx, i) })
	}
	asked.Wait()
	for i := range s.Disks {
		if c.awaitsRetainedVolume(i) { // Its data is not lost, whatever the agent finds meanwhile.
			s.Disks[i] = v1alpha1.MemberDisk{Name: c.names.pod(i), State: v1alpha1.DiskUnknown}
		}
	}
	if text := c.lostVolumes(); text != "" {
		c.failures = slices.Insert(c.failures, 0, failure{v1alpha1.ErrVolumesLost, text})
	}
	return nil
}

func (c *etcdCycle) diskOf(ctx context.Context, ordinal int) v1alpha1.MemberDisk {
	d, pod := v1alpha1.MemberDisk{Name: c.names.pod(ordinal), State: v1alpha1.DiskUnknown}, c.podOf(ordinal)
	if pod == nil {
		return d
	}
	report, err := agent.AskDisk(ctx, c.agentClient(), c.agentAddress(ordinal))
	switch {
	case err != nil || report.Name != d.Name || report.Token != string(c.etcd.UID):
		d.State = diskByLastWords(lastWords(pod))
	case report.State == rejoin.NoWAL:
		d.State = v1alpha1.DiskEmpty
	case report.State == rejoin.UnreadableWAL:
		d.State = v1alpha1.DiskDamaged
	case report.ClusterID.String() == string(c.etcd.Status.ClusterID):
		d.State, d.Term, d.Index = v1alpha1.DiskLog, int64(min(report.Term, math.MaxInt64)), int64(min(report.Index, math.MaxInt64))
	}
	return d
}

// diskByLastWords is for the minutes in which the kubelet does not start an agent again.
func diskByLastWords(words string) v1alpha1.DiskState {
	switch {
	case is(words, "ErrDiskLost"), strings.Contains(words, "this disk is empty"):
		return v1alpha1.DiskEmpty
	case strings.Contains(words, "the IDs in the WAL cannot be read"):
		return v1alpha1.DiskDamaged
	}
	return v1alpha1.DiskUnknown
}

// lostVolumes names the lost volumes and the way back. It returns nothing while a quorum can come back.
func (c *etcdCycle) lostVolumes() string {
	left, voters := guard.VotersLeft(c.etcd, nil)
	if len(c.etcd.Status.Disks) == 0 || left >= guard.Quorum(voters) || c.mayShare() {
		return ""
	}
	var lost []string
	for _, d := range c.etcd.Status.Disks {
		if d.State == v1alpha1.DiskEmpty || d.State == v1alpha1.DiskDamaged {
			lost = append(lost, d.Name)
		}
	}
	way, flag := "go on with what survives", "--recover-quorum"
	if len(lost) == len(c.etcd.Status.Disks) {
		way, flag = "restore it from a backup", "--without-undo"
	}
	return fmt.Sprintf("The data of %s is lost, so the quorum cannot come back. To %s, with a plan first: %s",
		strings.Join(lost, ", "), way, shell.Command("quorate", "restore", "--etcd", c.etcd.Name, "-n", c.etcd.Namespace, flag, "--override", "--follow"))
}

// agentAddress is that of the agent beside a member, which is found as its etcd is.
func (c *etcdCycle) agentAddress(ordinal int) string {
	return net.JoinHostPort(hostOf(c.names.clientURL(c.names.pod(ordinal))), strconv.Itoa(probePort))
}

func (c *etcdCycle) agentClient() *http.Client {
	dialer := &dial.Dialer{Known: c.hosts()}
	return &http.Client{Transport: &http.Transport{
		DialContext:       func(ctx context.Context, _, address string) (net.Conn, error) { return dialer.Dial(ctx, address) },
		DisableKeepAlives: true,
	}}
}
