package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	backups "github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/format"
	transfer "github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/diff"
)

const (
	// maxComparisons is how many results are kept. Only one comparison runs at a time.
	maxComparisons = 8
	// maxCompared is the size of both snapshots together, which are on the disk unencrypted.
	maxCompared = 32 << 30
	// maxKeys is how many deleted, changed and added keys a result lists each, and maxKeyLength how much of a key.
	maxKeys, maxKeyLength = 200, 256

	compareTimeout = 30 * time.Minute
	// downloadPatience is how long a download may go without progress.
	downloadPatience = 2 * time.Minute
	// abandonAfter is how long a comparison continues while no page or client waits for it.
	abandonAfter = 10 * time.Second
)

var (
	errAbandoned = requestError{http.StatusGone, "The comparison was canceled, because its page was closed."}
	errReplaced  = requestError{http.StatusGone, "The comparison was canceled, because another one was started."}
	errTooLong   = requestError{http.StatusGatewayTimeout, "The comparison took more than 30 minutes. Use quorate backup diff instead."}
)

// compareForm is the dialog in which the user chooses two snapshots of a backup.
type compareForm struct {
	Cluster link
	// Path is that of the form.
	Path, Namespace, Backup string
	Snapshots               []operate.Snapshot
	From, To, Prefix        string
	Errors                  []string
}

// compareFormOf selects the request's snapshots, or else the two newest that were taken.
func compareFormOf(r *http.Request, b v1alpha1.Backup) compareForm {
	f := compareForm{Cluster: pageOf(b), Path: pathOf(b) + "/compare", Namespace: b.GetNamespace(), Backup: b.GetName(), Snapshots: operate.Snapshots(b)}
	if len(f.Snapshots) > 1 && f.Snapshots[1].IsTaken() {
		f.From, f.To = f.Snapshots[1].Name, f.Snapshots[0].Name
	}
	f.From, f.To, f.Prefix = cmp.Or(r.FormValue("from"), f.From), cmp.Or(r.FormValue("to"), f.To), r.FormValue("prefix")
	return f
}

func (f compareForm) page(template string, body, data any) *page {
	return &page{Template: template, Body: body, Title: "Compare snapshots of " + f.Cluster.Text, Breadcrumbs: []link{f.Cluster, {Text: "Compare"}}, data: data}
}

// compare returns a view that shows the form on GET, and starts a comparison on POST.
func compare[T any, B interface {
	*T
	v1alpha1.Backup
}](s *server) view {
	return func(r *http.Request) (*page, error) {
		ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
		defer cancel()
		b := B(new(T))
		if err := s.kube.Get(ctx, keyOf(r), b); err != nil {
			return nil, err
		}
		form := compareFormOf(r, b)
		// Keys can be as sensitive as values, so each comparison reads the Secrets with the user's permissions.
		keys, err := keyring.OfBackup(ctx, s.kube, b)
		if err != nil {
			return s.refuseComparison(form, err)
		}
		from, err := s.openStore(ctx, s.kube, b)
		switch {
		case err != nil:
			return s.refuseComparison(form, err)
		case r.Method != http.MethodPost:
			return form.page("compare", form, form.Snapshots), nil
		case form.From == "" || form.To == "" || form.From == form.To:
			return s.refuseComparison(form, requestError{http.StatusBadRequest, "Choose two different snapshots."})
		}
		c := s.startComparison(&comparison{compareForm: form, backup: b, repository: backups.OpenFor(b, from, keys)})
		if !c.ready(r) || !wantsData(r) {
			return &page{next: c.path}, nil
		}
		return &page{next: c.path, data: c.result, status: http.StatusCreated}, c.err
	}
}

func (s *server) refuseComparison(form compareForm, err error) (*page, error) {
	return s.refuse(form.page("compare", &form, nil), &form.Errors, err)
}

// comparison computes and keeps the differences between two snapshots. It outlasts the request that starts it.
type comparison struct {
	compareForm
	Began time.Time
	path  string
	// These are dropped once the comparison has ended.
	backup     v1alpha1.Backup
	repository backups.Repository

	cancel    context.CancelCauseFunc
	abandoned *time.Timer
	report    atomic.Pointer[transfer.Report]

	// These are set once done is closed. By then, no temporary file is left.
	done   chan struct{}
	result *differences
	err    error
}

// differences is the result of a comparison. Its keys and groups are quoted unless they are plain text.
type differences struct {
	From string `json:"from"`
	To   string `json:"to"`
	diff.Summary
	// Keys has the first keys of each action.
	Keys map[diff.Action][]string `json:"keys"`
	// Command lists all keys.
	Command string `json:"command"`
}

// startComparison cancels the comparison before it, and starts once that one has removed its files.
func (s *server) startComparison(c *comparison) *comparison {
	var ctx context.Context
	ctx, c.cancel = context.WithCancelCause(s.ctx)
	c.path, c.Began, c.done = "/comparisons/"+strings.ToLower(rand.Text()[:8]), now(), make(chan struct{})
	c.abandoned = time.AfterFunc(abandonAfter, func() { c.cancel(errAbandoned) })
	s.mu.Lock()
	defer s.mu.Unlock()
	earlier := s.comparisons
	s.comparisons = append(slices.Clone(earlier[max(0, len(earlier)+1-maxComparisons):]), c)
	s.work.Go(func() {
		defer close(c.done)
		defer c.cancel(nil)
		if len(earlier) > 0 {
			last := earlier[len(earlier)-1]
			last.cancel(errReplaced)
			<-last.done
		}
		ctx, cancel := context.WithTimeoutCause(ctx, compareTimeout, errTooLong)
		defer cancel()
		var err error
		if c.result, err = c.run(transfer.WithReports(ctx, heartbeat/4, func(r transfer.Report) { c.report.Store(&r) })); err != nil {
			// As it is, a timeout of the object store would pass for an outage of the API server.
			c.result, c.err = nil, cmp.Or(context.Cause(ctx), error(requestError{http.StatusBadGateway, "Cannot compare the snapshots: " + err.Error() + "."}))
		}
		c.backup, c.repository = nil, backups.Repository{}
	})
	return c
}

func (c *comparison) run(ctx context.Context) (_ *differences, err error) {
	dir, remove, err := disk.TempDir(os.TempDir(), "quorate-read-")
	if err != nil {
		return nil, fmt.Errorf("create a temporary directory: %w", err)
	}
	defer func() { err = errors.Join(err, remove()) }()
	downloads, cancel := transfer.WithTimeout(ctx, downloadPatience)
	defer cancel()
	metas, err := c.describe(downloads)
	if err != nil {
		return nil, transfer.Explain(downloads, err)
	}
	c.repository.Scratch = dir
	var sides []diff.Side
	for _, meta := range metas {
		path, erase, err := c.repository.Open(downloads, changes.PointOf(meta))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", meta.Name, transfer.Explain(downloads, err))
		}
		defer func() { _ = erase() }() // Removing the directory reports what is left.
		sides = append(sides, diff.Side{Name: meta.Name, Path: path})
	}
	d, summarizer := &differences{From: c.From, To: c.To, Keys: map[diff.Action][]string{}, Command: c.command()}, diff.Summarizer{Prefix: c.Prefix}
	for change, err := range diff.Snapshots(ctx, &snapshot.Worker{SortDir: dir}, sides[0], sides[1], c.Prefix) {
		if err != nil {
			return nil, err
		}
		if summarizer.Add(change); len(d.Keys[change.Action]) < maxKeys {
			d.Keys[change.Action] = append(d.Keys[change.Action], showKey(change.Key))
		}
	}
	d.Summary = summarizer.Summary()
	for i, g := range d.Groups {
		d.Groups[i] = diff.Group{Prefix: showKey(g.Prefix), Namespace: showKey(g.Namespace), Kind: showKey(g.Kind), Counts: g.Counts}
	}
	return d, nil
}

// describe returns the metadata of both snapshots. It trusts what the controller would list.
func (c *comparison) describe(ctx context.Context) (metas []snapshot.Meta, _ error) {
	for _, name := range []string{c.From, c.To} {
		selected, err := c.repository.Select(ctx, backups.Request{Snapshot: name})
		if errors.As(err, new(backups.UnusableError)) {
			return nil, fmt.Errorf("the object store has no trusted snapshot named %s", name)
		}
		if err != nil {
			return nil, err
		}
		metas = append(metas, selected.Base)
	}
	if a, b := metas[0].PlainSize, metas[1].PlainSize; a > maxCompared-b { // Their sum may overflow.
		return nil, fmt.Errorf("they have %s and %s, and the console reads at most %s together; run %s", format.Bytes(a), format.Bytes(b), format.Bytes(maxCompared), c.command())
	}
	return metas, nil
}

func (c *comparison) command() string {
	words := []string{
		"quorate", "backup", "diff", strings.ToLower(operate.KindOf(c.backup)) + "/" + c.Backup,
		"--snapshot", c.From, "--to-snapshot", c.To, "--namespace", c.Namespace,
	}
	if c.Prefix != "" {
		words = append(words, "--prefix", c.Prefix)
	}
	return shell.Command(words...)
}

// showKey shortens a key, and quotes it if it could pass for another one.
func showKey(key string) string {
	switch {
	case key == "":
		return ""
	case len(key) > maxKeyLength:
		return fmt.Sprintf("%q… (%d bytes)", key[:maxKeyLength], len(key))
	}
	return screen.Key(key)
}

// ready reports whether the comparison has ended, and keeps it going. It waits for a JSON client, but only
// briefly for a browser, which is shown the progress instead.
func (c *comparison) ready(r *http.Request) bool {
	for {
		c.abandoned.Reset(abandonAfter)
		select {
		case <-c.done:
			return true
		case <-r.Context().Done():
			return false
		case <-time.After(heartbeat / 4):
			if !wantsData(r) {
				return false
			}
		}
	}
}

// comparisonPage shows the progress until there is a result.
type comparisonPage struct {
	*comparison
	Result   *differences
	Progress *transfer.Report
}

// keyList has the listed keys of one action.
type keyList struct {
	Action      diff.Action
	Count, More int64
	Keys        []string
}

func (p comparisonPage) KeyLists() []keyList {
	list := func(a diff.Action, count int64) keyList {
		return keyList{a, count, count - int64(len(p.Result.Keys[a])), p.Result.Keys[a]}
	}
	return []keyList{list(diff.Deleted, p.Result.Total.Deleted), list(diff.Changed, p.Result.Total.Changed), list(diff.Added, p.Result.Total.Added)}
}

func (s *server) showComparison(r *http.Request) (*page, error) {
	s.mu.Lock()
	all := s.comparisons
	s.mu.Unlock()
	i := slices.IndexFunc(all, func(c *comparison) bool { return c.path == "/comparisons/"+r.PathValue("id") })
	if i < 0 {
		return nil, requestError{http.StatusNotFound, "This comparison has expired. Open the cluster and choose the snapshots again."}
	}
	c := all[i]
	if isReady := c.ready(r); isReady && c.err != nil {
		return s.refuseComparison(c.compareForm, c.err)
	} else if isReady {
		return c.page("comparison", comparisonPage{comparison: c, Result: c.result}, c.result), nil
	}
	p := c.page("comparison", comparisonPage{comparison: c, Progress: c.report.Load()}, nil)
	p.Live, p.InProgress, p.Awaited = true, true, true
	return p, nil
}
