package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/rejoin/witness"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/member/staged"
)

// AddressVariable has the host:port at which prepare says what is on the disk while it waits.
const AddressVariable = "QUORATE_BIND_ADDRESS"

const (
	diskPath     = "/disk"
	progressPath = "/progress"
	stagingPath  = "/staging"
	// diskFor is how long the answer about a disk is given again.
	diskFor = 5 * time.Second
)

// DiskReport is what an agent finds on its member's disk.
type DiskReport struct {
	// Name and Token say who answers, since another pod may have the address by now.
	Name      string           `json:"name"`
	Token     string           `json:"token"`
	State     rejoin.DiskState `json:"state"`
	ClusterID rejoin.ID        `json:"clusterID,omitempty"`
	Term      uint64           `json:"term,omitempty"`
	Index     uint64           `json:"index,omitempty"`
	// Busy is set while etcd writes to its files.
	Busy bool `json:"busy,omitempty"`
	// Free is the volume's free space in bytes, and Reclaimable the size of what a restore may delete.
	Free        int64 `json:"free,omitempty"`
	Reclaimable int64 `json:"reclaimable,omitempty"`
	// Database and WAL are the sizes of the member's own files, in bytes. Older agents leave them 0.
	Database int64 `json:"database,omitempty"`
	WAL      int64 `json:"wal,omitempty"`
	// OldData is nil only for an older agent, which counts that data as Reclaimable.
	OldData []OldData `json:"oldData,omitzero"`
	// SELinuxLevel is the pod's level if it has categories, and otherwise empty. Older agents leave it nil.
	SELinuxLevel *string `json:"seLinuxLevel,omitempty"`
}

// seLinuxLabel matches user:role:type:level, and none of AppArmor's labels.
var seLinuxLabel = regexp.MustCompile(`^\w+:\w+:[\w.]+:(s\d+[-s\d]*:c[-cs\d.,:]+)[\x00\n]*$`)

func seLinuxLevelOf(label []byte) string {
	if found := seLinuxLabel.FindSubmatch(label); found != nil {
		return string(found[1])
	}
	return ""
}

func (a *Agent) diskHandler(ctx context.Context, running bool) http.Handler {
	return &cachedAnswer{keep: diskFor, read: func() any {
		c, _, err := a.load()
		if err != nil {
			return DiskReport{}
		}
		found, end := readWAL(ctx, c.DataDir, running)
		if ctx.Err() != nil { // The agent ends, which says nothing about the disk.
			return DiskReport{}
		}
		if found.State == rejoin.UnreadableWAL {
			a.Log.Info("the log cannot be read", "because", found.Why)
		}
		label, _ := os.ReadFile("/proc/self/attr/current") // This fails if no security module labels processes.
		report := DiskReport{
			Name: a.Name, Token: c.Cluster.Token, State: reportedState(found), ClusterID: found.ClusterID,
			Term: end.Term, Index: end.Index, Busy: isBusy(c.DataDir), SELinuxLevel: new(seLinuxLevelOf(label)),
			Database: disk.SizeOf(filepath.Join(c.DataDir, "member", "snap", "db")),
			WAL:      disk.SizeOf(filepath.Join(c.DataDir, "member", "wal")),
			OldData:  c.measureOldData(),
		}
		if free, err := disk.Free(filepath.Dir(c.DataDir)); err == nil {
			report.Free = max(1, int64(min(free, math.MaxInt64))) //nolint:gosec // It is bounded. 0 would mean unknown.
			for _, dir := range []string{DiscardedDir, SeedDir, staged.Dir} {
				report.Reclaimable += disk.SizeOf(filepath.Join(c.DataDir, dir))
			}
		}
		return report
	}}
}

// readWAL reads a disk's identity and the end of its log. An error in either makes it UnreadableWAL.
func readWAL(ctx context.Context, dataDir string, running bool) (rejoin.Disk, rejoin.Position) {
	found := rejoin.ReadDisk(dataDir)
	if found.State != rejoin.HasWAL {
		return found, rejoin.Position{}
	}
	end, err := rejoin.ReadEnd(ctx, dataDir, found.MemberID, running)
	if err != nil {
		found.State, found.Why, found.Inaccessible = rejoin.UnreadableWAL, err.Error(), witness.IsInaccessible(err)
		return found, rejoin.Position{}
	}
	return found, end
}

// reportedState is the state that the controller gets. The controller gives up an UnreadableWAL, so a WAL that
// is only inaccessible has a state of its own.
func reportedState(found rejoin.Disk) rejoin.DiskState {
	if found.Inaccessible {
		return "inaccessible"
	}
	return found.State
}

// ReportDisk answers AskDisk and AskStatus until the context ends, for the time before Serve runs.
func (a *Agent) ReportDisk(ctx context.Context) {
	a.obstacles = &obstacles{}
	serveReports(ctx, reports{diskPath: a.diskHandler(ctx, false), statusPath: a.statusHandler(false)}, a.Log)
}

// ReportProgress answers AskProgress with the progress under the returned context, until the context ends.
func ReportProgress(ctx context.Context, log *slog.Logger) context.Context {
	var latest atomic.Pointer[progress.Report]
	serveReports(ctx, reports{progressPath: &cachedAnswer{read: func() any { return latest.Load() }}}, log)
	return progress.WithReports(ctx, time.Second, func(r progress.Report) { latest.Store(&r) })
}

// ReportStaging answers AskStaging with a new report each time, until the context ends.
func ReportStaging(ctx context.Context, report func() staged.Report, log *slog.Logger) {
	serveReports(ctx, reports{stagingPath: &cachedAnswer{keep: -1, read: func() any { return report() }}}, log)
}

// AskStaging has the staging pod at host:port check its data.
func AskStaging(ctx context.Context, client *http.Client, address string) (report staged.Report, err error) {
	err = askAgent(ctx, client, address, stagingPath, &report)
	return report, err
}

// reports are handlers by their paths.
type reports map[string]http.Handler

// serveReports serves in the background, if AddressVariable is set. The pod's own work does not
// depend on it, and the controller repeats a request that the end of the process interrupts.
func serveReports(ctx context.Context, handlers reports, log *slog.Logger) {
	address, mux := os.Getenv(AddressVariable), http.NewServeMux()
	if address == "" {
		return
	}
	for path, handler := range handlers {
		mux.Handle("GET "+path, handler)
	}
	go func() {
		if err := serve(ctx, address, mux); err != nil && ctx.Err() == nil {
			log.Info("cannot serve a report to the controller", "because", err)
		}
	}()
}

// AskProgress returns the latest report of the pod at host:port, which is zero before the first.
func AskProgress(ctx context.Context, client *http.Client, address string) (report progress.Report, err error) {
	err = askAgent(ctx, client, address, progressPath, &report)
	return report, err
}

// AskDisk asks the agent at host:port what is on its member's disk.
func AskDisk(ctx context.Context, client *http.Client, address string) (report DiskReport, err error) {
	err = askAgent(ctx, client, address, diskPath, &report)
	return report, err
}

// cachedAnswer repeats an answer for a while, so that whoever asks cannot keep the disk busy. A
// reading goes on for the next one who asks.
type cachedAnswer struct {
	keep time.Duration
	read func() any

	mutex  sync.Mutex
	at     time.Time
	answer any
}

func (c *cachedAnswer) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.at.IsZero() || time.Since(c.at) > c.keep {
		c.answer, c.at = c.read(), time.Now()
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(c.answer) // who asked may have gone
}

// longestAnswer is in bytes.
const longestAnswer = 64 << 10

func askAgent(ctx context.Context, client *http.Client, address, path string, answer any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return fmt.Errorf("query the agent: %w", err)
	}
	response, err := client.Do(request)
	if err != nil {
		return fmt.Errorf("query the agent: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the agent at %s returned HTTP status %d: its member has not started, or the agent is an older version", address, response.StatusCode)
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, longestAnswer)).Decode(answer); err != nil {
		return fmt.Errorf("read the agent's response: %w", err)
	}
	return nil
}
