package agent

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"filippo.io/age"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/internal/snapshot/worker"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
)

func TestStagedMembersFormOneCluster(t *testing.T) {
	releases, err := etcdcluster.Releases(t.Context(), etcdcluster.All, os.Stderr)
	must(t, err)
	for _, r := range releases {
		t.Run(r.Version+" with authentication", func(t *testing.T) {
			t.Parallel()
			s, job := stagingSet(t, r)
			job.Authentication = true
			must(t, os.Mkdir(filepath.Join(s.pods[0].DataDir, agent.ReplacedDir), 0o700))
			result := s.commit(job)
			s.scale(3)
			s.ready(s.pods...)
			s.equivalent(result, true)
			if _, err := os.Stat(filepath.Join(s.pods[0].DataDir, agent.ReplacedDir+".1")); err != nil {
				t.Errorf("the data of an earlier restore was not kept: %v", err)
			}
		})
		t.Run(r.Version+" with a late member and lost data", func(t *testing.T) {
			t.Parallel()
			s, job := stagingSet(t, r)
			result := s.commit(job)
			must(t, os.RemoveAll(filepath.Join(s.pods[0].DataDir, staged.Dir)))
			s.pods[0].run()
			s.pods[1].run()
			must(t, cluster.Until(t.Context(), "main-1 to start without a quorum", func(context.Context) error {
				if _, starts := s.pods[1].answers(); starts == 0 {
					return errNotReady
				}
				return nil
			}))
			s.pods[2].run()
			s.ready(s.pods...)
			s.voters(s.pods...)
			s.equivalent(result, false)
		})
	}
}

func TestCanceledStagingFreesTheVolume(t *testing.T) {
	t.Parallel()
	s, job := stagingSet(t, release)
	p := s.pods[0]
	stager, stop := p.stage(job)
	p.again() // Neither prepare nor serve deletes the data of a running job.
	s.ready(p)
	if report := stager.Report(); report.State != staged.Complete {
		t.Fatalf("after a restart of the member: %+v", report)
	}
	stop()
	p.deletes(staged.Dir)
	s.ready(s.pods...)
}

// deletes waits until a directory in the pod's data directory is gone.
func (p *pod) deletes(name string) {
	must(p.set.t, cluster.Until(p.set.t.Context(), name+" to be deleted", func(context.Context) error {
		if _, err := os.Stat(filepath.Join(p.DataDir, name)); !os.IsNotExist(err) {
			return fmt.Errorf("%s still exists", name)
		}
		return nil
	}))
}

// stagingSet returns a running cluster, and a job for a snapshot that lacks the cluster's last write.
func stagingSet(t *testing.T, r etcdcluster.Release) (*set, seed.Job) {
	s, ctx := newSetOf(t, r, 3, 3), t.Context()
	s.form()
	client := s.client(s.pods[0])
	for _, op := range []clientv3.Op{clientv3.OpPut("kept", "old"), clientv3.OpPut("kept", "new"), clientv3.OpPut("deleted", ""), clientv3.OpDelete("deleted")} {
		_, err := client.Do(ctx, op)
		must(t, err)
	}
	_, err := client.UserAdd(ctx, "admin", "secret")
	must(t, err)
	_, err = client.UserGrantRole(ctx, "admin", "root")
	must(t, err)
	file := filepath.Join(s.Dir, "snapshot")
	must(t, s.Snapshot(ctx, s.pods[0].Member, file))
	_, err = client.Put(ctx, "later", "")
	must(t, err)

	plain, err := os.ReadFile(file)
	must(t, err)
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	must(t, os.WriteFile(filepath.Join(s.Dir, "identity"), []byte(identity.String()), 0o600))
	var object bytes.Buffer
	w, err := age.Encrypt(&object, identity.Recipient())
	must(t, err)
	_, err = w.Write(plain)
	must(t, err)
	must(t, w.Close())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(object.Bytes()) }))
	t.Cleanup(server.Close)

	job := seed.Job{
		Founder:  worker.Founder{Token: "staged", Members: map[string]string{}},
		Snapshot: &seed.Snapshot{Link: store.Link{URL: server.URL}, Size: int64(len(plain)), Sum: fmt.Sprintf("sha256:%x", sha256.Sum256(plain))},
		Stage:    &seed.Stage{Time: time.Now(), Quota: 64 << 20},
		Floor:    100,
	}
	for _, p := range s.pods {
		job.Members[p.Name] = p.PeerURL
	}
	return s, job
}

// stage runs a job beside the pod, and returns once its data is complete.
func (p *pod) stage(job seed.Job) (_ *seed.Stager, stop func()) {
	t := p.set.t
	job.Name, job.PeerURL = p.Name, p.PeerURL
	stager, ended := seed.NewStager(job, p.DataDir), make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer close(ended)
		stager.Run(ctx, filepath.Join(p.set.Dir, "identity"), slog.New(slog.DiscardHandler))
	}()
	stop = func() { cancel(); <-ended }
	t.Cleanup(stop)
	must(t, cluster.Until(ctx, "the staged data of "+p.Name, func(context.Context) error {
		if report := stager.Report(); report.State != staged.Complete {
			return fmt.Errorf("%w: %+v", errNotReady, report)
		}
		return nil
	}))
	return stager, stop
}

// commit stages the data, stops the members and records the new cluster, as the controller does.
func (s *set) commit(job seed.Job) (result staged.Report) {
	for _, p := range s.pods {
		stager, stop := p.stage(job)
		p.rest()
		report := stager.Report()
		stop()
		if report.Name = ""; report.State != staged.Complete || p != s.pods[0] && report != result {
			s.t.Fatalf("%s reports %+v, and the previous member %+v", p.Name, report, result)
		}
		result = report
		p.forget()
		p.starts = 0
	}
	s.env = []string{agent.ReplacedVariable + "=" + s.config.Cluster.ID.String()}
	s.config.Cluster.ID, s.config.Cluster.Founders = rejoin.ID(result.ClusterID), nil
	s.publish()
	return result
}

// equivalent wants every member to have started at the first attempt, with the snapshot's keys and the same users.
func (s *set) equivalent(result staged.Report, authentication bool) {
	t, ctx := s.t, s.t.Context()
	var first string
	for _, p := range s.pods {
		if codes, starts := p.answers(); len(codes) != 1 || starts != 1 {
			t.Errorf("prepare of %s exited with %v, and etcd started %d times", p.Name, codes, starts)
		}
		config := clientv3.Config{Context: ctx, Endpoints: []string{p.ClientURL}, Logger: zap.NewNop()}
		if authentication {
			config.Username, config.Password = "admin", "secret"
		}
		client, err := clientv3.New(config)
		must(t, err)
		t.Cleanup(func() { _ = client.Close() })
		if first == "" {
			_, err = client.Put(ctx, "written", "after")
			must(t, err)
		}
		keys, err := client.Get(ctx, "", clientv3.WithPrefix())
		must(t, err)
		if len(keys.Kvs) != 2 || string(keys.Kvs[0].Value) != "new" || keys.Header.ClusterId != result.ClusterID || keys.Header.Revision != result.Revision+1 {
			t.Errorf("%s has %v under %v, want kept and written after %+v", p.Name, keys.Kvs, keys.Header, result)
		}
		hash, err := client.HashKV(ctx, p.ClientURL, result.Revision+1)
		must(t, err)
		auth, err := client.AuthStatus(ctx)
		must(t, err)
		users, err := client.UserList(ctx)
		must(t, err)
		if hash.CompactRevision != result.Revision || auth.Enabled != authentication {
			t.Errorf("%s is compacted at %d, with authentication %t", p.Name, hash.CompactRevision, auth.Enabled)
		}
		got := fmt.Sprintf("hash %d, authentication revision %d, users %v", hash.Hash, auth.AuthRevision, users.Users)
		if first != "" && got != first {
			t.Errorf("%s has %s, but the first member has %s", p.Name, got, first)
		}
		first = got
	}
}
