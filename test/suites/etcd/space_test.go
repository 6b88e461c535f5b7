package etcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
)

func withSmallQuota(e *v1alpha1.Etcd) { e.Spec.Etcd.QuotaBackendBytes = new(int64(64 << 20)) }

// fill writes large values until etcd takes no more.
func (p *plant) fill(key func() string) {
	p.t.Helper()
	c, value, i := p.client(), strings.Repeat("x", 128<<10), 0
	defer func() { _ = c.Close() }() // nothing is written by closing it
	p.until("a full database", func(*v1alpha1.Etcd) (err error) {
		ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
		defer cancel()
		for ; err == nil && i < 1000; i++ {
			_, err = c.Put(ctx, key(), value)
		}
		if errors.Is(err, rpctypes.ErrNoSpace) {
			return nil
		}
		return errors.Join(errNotYet, err)
	})
}

// fillWithKeys goes on until the status says what fills the database. Defragmenting may free a little first.
func (p *plant) fillWithKeys(words ...string) {
	p.t.Helper()
	words = append(words, "NOSPACE", "The quota is 64 MiB, and the database holds", `keys under "/jobs/results/"`)
	c, n := p.client(), 0
	for range 5 {
		p.fill(func() string { n++; return fmt.Sprint("/jobs/results/", n) })
		told := false
		p.until("what fills it to be told, or room", func(e *v1alpha1.Etcd) error {
			if told = readySays(e, "AlarmRaised", words...) == nil; told {
				return nil
			}
			ctx, cancel := context.WithTimeout(p.t.Context(), putTimeout)
			defer cancel()
			_, err := c.Put(ctx, "/jobs/results/probe", "")
			return err
		})
		if told {
			return
		}
	}
	p.t.Fatal("the database does not stay full")
}

func TestHistoryFillsTheQuota(t *testing.T) {
	t.Parallel()
	// With a commit for each write, the files have almost no free pages when the alarm is raised.
	p := newPlant(t, 3, withSmallQuota, func(e *v1alpha1.Etcd) { e.Spec.Etcd.Options = &v1alpha1.EtcdOptions{"backend-batch-limit": "1"} })
	p.put("before")
	p.fill(func() string { return "/one" })
	full := time.Now()
	p.until("a write", func(*v1alpha1.Etcd) error {
		story, err := p.events(t.Context())
		if !slices.ContainsFunc(story, func(e string) bool { return strings.HasPrefix(e, "AlarmDisarmed") }) {
			return errors.Join(errNotYet, err)
		}
		return nil
	})
	p.put("after")
	t.Logf("it took writes again after %s", time.Since(full).Round(time.Second))
	p.told("Compacted", "Defragmented", "AlarmDisarmed")
	p.settled(3)
	p.kept()
	p.until("three small files", func(e *v1alpha1.Etcd) error {
		if s := e.Status; s.Space.Size.Value() > 8<<20 || s.Space.Quota.String() != "64Mi" || s.AutoCompaction.Retention != "1h" {
			return fmt.Errorf("the status has %+v and %+v", s.Space, s.AutoCompaction)
		}
		return nil
	})
}

// etcd ignores unknown keys of its configuration, so each minor is asked what it took.
func TestEveryMinorTakesItsSettings(t *testing.T) {
	t.Parallel()
	for _, release := range append([]string{version}, older...) {
		t.Run(release, func(t *testing.T) {
			p := newPlant(t, 1, open, ofRelease(release), withSmallQuota, func(e *v1alpha1.Etcd) {
				e.Spec.Etcd.AutoCompaction = &v1alpha1.AutoCompaction{Mode: v1alpha1.CompactionPeriodic, Retention: "1s"}
			})
			p.put("history")
			c := p.client()
			p.answered(func(ctx context.Context) error {
				if _, err := c.Get(ctx, "/", clientv3.WithRev(2)); !errors.Is(err, rpctypes.ErrCompacted) {
					return errors.Join(errNotYet, err)
				}
				return nil
			})
			// The comparison of large databases relies on the hash that a compaction leaves in memory. A
			// computed hash would begin at the revision itself.
			member, err := etcd.New(t.Context(), etcd.Options{Endpoints: []string{p.member(0)}})
			must(t, err)
			defer func() { _ = member.Close() }()
			p.answered(func(ctx context.Context) error {
				revision, err := member.CompactedRevision(ctx)
				if _, from, hashErr := member.Hash(ctx, revision); err != nil || hashErr != nil || revision == 0 || from >= revision {
					return errors.Join(fmt.Errorf("the hash at %d begins at %d", revision, from), err, hashErr)
				}
				return nil
			})
			if metrics, err := fetch(t.Context(), p.member(0)+"/metrics"); !bytes.Contains(metrics, []byte("etcd_server_quota_backend_bytes 6.7108864e+07")) {
				t.Errorf("the member has another quota (%v)", err)
			}
		})
	}
}

func fetch(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	answer, err := (&http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	return io.ReadAll(answer.Body)
}
