package released

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/process"
	"github.com/quorate/quorate/test/harness/product"
)

// Release 190346d4 writes no lineage. After a rollback, it reads and continues what today's command has stored.
func TestReleaseSharesAPrefixWithLineages(t *testing.T) {
	released := must(product.Build(t.Context(), unpack(t, "190346d4"), "quorate"))
	current := must(product.Build(t.Context(), must(product.Root(t.Context())), "quorate"))
	for name, writers := range map[string][]string{
		"only the release": {released, released, released, released, released}, // This shows that the expectations are the release's own.
		"rollback":         {current, current, released, released, released},
		"alternating":      {released, current, released, current, released},
	} {
		for mode, test := range map[string]func(*sharedPrefix, []string){
			"cron": (*sharedPrefix).testPruning, "service": (*sharedPrefix).testRecording, "empty start": (*sharedPrefix).testEmptyStart,
		} {
			t.Run(name+", "+mode, func(t *testing.T) {
				t.Parallel()
				test(newSharedPrefix(t, released, current), writers)
			})
		}
	}
}

// sharedPrefix is a directory into which several programs back up one etcd, one after the other.
type sharedPrefix struct {
	t       *testing.T
	dir     string
	readers []string
	cluster *etcdcluster.Cluster
	member  *etcdcluster.Member
	client  *clientv3.Client
	live    liveState
}

func newSharedPrefix(t *testing.T, readers ...string) *sharedPrefix {
	p := &sharedPrefix{t: t, dir: t.TempDir(), readers: readers}
	noError(t, os.Mkdir(filepath.Join(p.dir, "store"), 0o700))
	noError(t, os.WriteFile(filepath.Join(p.dir, "identity"), readSample("identity.txt"), 0o600))
	release := must(etcdcluster.Releases(t.Context(), "3.7", os.Stderr))[0]
	p.cluster = must(etcdcluster.New(etcdcluster.Options{Dir: t.TempDir(), Release: release, Token: "t"}))
	t.Cleanup(func() { noError(t, p.cluster.Close()) })
	p.member = p.cluster.Member("founder-0")
	p.startEmpty()
	return p
}

func (p *sharedPrefix) startEmpty() {
	noError(p.t, p.cluster.Close())
	noError(p.t, p.cluster.Refound(p.t.Context(), []*etcdcluster.Member{p.member}, ""))
	client := must(p.cluster.Client(p.t.Context()))
	p.t.Cleanup(func() { noError(p.t, client.Close()) })
	p.client, p.live = client, liveState{Revision: 1}
}

func (p *sharedPrefix) write() {
	revision := p.live.Revision + 1
	_, err := p.client.Put(p.t.Context(), keyAt(revision), "x")
	noError(p.t, err)
	p.live = stateAt(revision)
}

func (p *sharedPrefix) args(line string) []string {
	flags := []string{"--store", filepath.Join(p.dir, "store"), "--identity", filepath.Join(p.dir, "identity")}
	return slices.Concat([]string{"backup"}, strings.Fields(line), flags)
}

func (p *sharedPrefix) runLine(flags string) string {
	// With the default for keep, the release would take the snapshots for those of another command, and leave them.
	return fmt.Sprintf("run --name node --writer node --retention 2 --keep-daily 0 --min-free 0 --endpoints %s %s", p.member.ClientURL, flags)
}

func (p *sharedPrefix) try(program, line string) (stdout, stderr string, _ error) {
	var warnings strings.Builder
	cmd := exec.CommandContext(p.t.Context(), program, p.args(line)...)
	cmd.Dir, cmd.Stderr = p.dir, &warnings
	out, err := cmd.Output()
	return string(out), warnings.String(), err
}

// output runs a command that must succeed without a warning about the store.
func (p *sharedPrefix) output(program, line string) string {
	p.t.Helper()
	stdout, stderr, err := p.try(program, line)
	if err != nil || strings.Contains(stderr, "is ignored") || strings.Contains(stderr, "same time") {
		p.t.Fatalf("%s %s: %v\n%s%s", program, line, err, stdout, stderr)
	}
	return stdout
}

func (p *sharedPrefix) wantSaved(program, target string, want liveState) {
	p.t.Helper()
	p.output(program, "save --overwrite --output-file saved.db "+target)
	wantContent(p.t, filepath.Join(p.dir, "saved.db"), want, nil)
}

type listedSnapshot struct {
	Revision      int64
	OfEarlierEtcd bool
}

func (p *sharedPrefix) list(program string) (listed []listedSnapshot) {
	noError(p.t, json.Unmarshal([]byte(p.output(program, "list -o json")), &listed))
	return listed
}

// wantNewest checks that both programs choose the last snapshot and the last write.
func (p *sharedPrefix) wantNewest(snapshot int64) {
	p.t.Helper()
	for _, program := range p.readers {
		var proofs []listedSnapshot
		noError(p.t, json.Unmarshal([]byte(p.output(program, "verify -o json")), &proofs))
		if len(proofs) != 1 || proofs[0].Revision != snapshot {
			p.t.Errorf("%s verifies %+v, want revision %d", program, proofs, snapshot)
		}
		if got := p.output(program, "list --latest"); !strings.HasPrefix(got, fmt.Sprint(p.live.Revision, "\t")) {
			p.t.Errorf("%s lists %q as the latest, want revision %d", program, got, p.live.Revision)
		}
		p.wantSaved(program, "--latest", p.live)
	}
}

func (p *sharedPrefix) testPruning(writers []string) {
	var want []listedSnapshot
	for _, writer := range writers {
		p.write()
		p.output(writer, p.runLine("--once"))
		want = append([]listedSnapshot{{Revision: p.live.Revision}}, want[:min(len(want), 1)]...)
		for _, program := range p.readers {
			if got := p.list(program); !slices.Equal(got, want) {
				p.t.Errorf("after %s, %s lists %+v, want %+v", writer, program, got, want)
			}
		}
		p.wantNewest(p.live.Revision)
	}
}

// record runs a program as a service for one requested snapshot and one later write. It returns the snapshot's revision.
func (p *sharedPrefix) record(program string) int64 {
	log := filepath.Join(p.t.TempDir(), "log")
	service := must(process.Start(log, program, p.args(p.runLine("--scratch "+p.t.TempDir()))...))
	defer func() { noError(p.t, service.Stop(syscall.SIGTERM)) }()
	await := func(text string) {
		noError(p.t, cluster.Until(p.t.Context(), text, func(context.Context) error {
			noError(p.t, service.Alive())
			if logged := string(must(os.ReadFile(log))); !strings.Contains(logged, text) {
				return fmt.Errorf("the log is %s", logged)
			}
			return nil
		}))
	}
	await("Every change is recorded")
	noError(p.t, service.Signal(syscall.SIGUSR1))
	await(`why="it was requested"`)
	p.write()
	return p.live.Revision - 1
}

func (p *sharedPrefix) testRecording(writers []string) {
	for _, writer := range writers {
		p.write() // Each program must catch up from the other one's last segment.
		p.wantNewest(p.record(writer))
	}
	for _, program := range p.readers {
		if slices.ContainsFunc(p.list(program), func(s listedSnapshot) bool { return s.OfEarlierEtcd }) {
			p.t.Errorf("%s lists an earlier history: %+v", program, p.list(program))
		}
		// Only one chain of both programs' segments leads from the first snapshot to the last write.
		first := must(filepath.Glob(filepath.Join(p.dir, "store", "etcd-*.age")))[0]
		p.wantSaved(program, "--latest --snapshot "+filepath.Base(first), p.live)
	}
}

// testEmptyStart loses the data after the second writer. The later ones take more snapshots than the retention keeps.
func (p *sharedPrefix) testEmptyStart(writers []string) {
	for _, writer := range writers[:2] {
		for range 5 {
			p.write()
		}
		p.output(writer, p.runLine("--once"))
	}
	lost := p.live
	p.startEmpty()
	for _, writer := range writers[2:] {
		p.write()
		p.output(writer, p.runLine("--once"))
		for _, program := range p.readers {
			_, refusal, err := p.try(program, "save --latest --output-file refused.db")
			if err == nil || !strings.Contains(refusal, "the data of its predecessor") {
				p.t.Errorf("after %s, %s does not refuse the empty cluster: %v: %s", writer, program, err, refusal)
			}
			fields := strings.Split(strings.TrimSpace(p.output(program, "list --latest")), "\t")
			p.wantSaved(program, fields[len(fields)-1], lost)
		}
	}
}
