//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"text/template"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/s3"
)

const toolsImage = "registry.example.com/restore-tools:v1"

var (
	//go:embed script.yaml
	statefulSetText string
	statefulSet     = template.Must(template.New("script.yaml").Parse(statefulSetText))
)

// Each member has its own Service, because DNS caches a pod's old address, or its absence, for 30 seconds.
const (
	clientService = `{apiVersion: v1, kind: Service, metadata: {name: %[1]s}, spec: {selector: {app: %[1]s}, ports: [{port: 2379}]}}`
	memberService = `{apiVersion: v1, kind: Service, metadata: {name: %[1]s}, spec: {selector: {statefulset.kubernetes.io/pod-name: %[1]s},
  publishNotReadyAddresses: true, ports: [{name: client, port: 2379}, {name: peer, port: 2380}]}}`
)

// script does what a person would do to etcd in a plain StatefulSet, with Quorate's nodes, etcd image, volumes and
// object store. The calls of kubectl and etcdctl are made in this process, with the libraries that they use.
type script struct {
	members
	// source has the snapshot.
	source *managed
}

func (p *product) newScript(name string, source *managed) *script {
	return &script{p.newMembers(name), source}
}

// loadTools gives the nodes an image with a shell, a downloader, age and etcdutl.
func (p *product) loadTools(ctx context.Context) error {
	busybox, err := exec.LookPath("busybox")
	if err != nil {
		return fmt.Errorf("%w: install busybox-static", err)
	}
	releases, err := etcdcluster.Releases(ctx, "3.7", os.Stderr)
	if err != nil {
		return err
	}
	dir := p.nodes.Dir()
	build := exec.CommandContext(ctx, "go", "build", "-o", dir+"/", "filippo.io/age/cmd/age", "./benchmarks/large/download")
	build.Dir, build.Env = filepath.Join(p.nodes.Root(), "test"), append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build the script's tools: %w: %s", err, out)
	}
	return p.nodes.LoadImage(ctx, realnode.Image{
		Name: toolsImage, Entrypoint: "/busybox", Files: []string{busybox, releases[0].Util, filepath.Join(dir, "age"), filepath.Join(dir, "download")},
	})
}

func (s *script) peerURL(ordinal int) string { return "http://" + s.pod(ordinal) + ".default.svc:2380" }

func (s *script) apply(ctx context.Context, manifest string) error {
	o := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(manifest), &o.Object); err != nil {
		return err
	}
	o.SetNamespace(s.Namespace)
	return s.nodes.Client.Apply(ctx, client.ApplyConfigurationFromUnstructured(o), client.FieldOwner("script"))
}

// scale applies the StatefulSet. New pods first restore the snapshot at a URL, if there is one.
func (s *script) scale(ctx context.Context, replicas int, snapshot string) error {
	var initial []string
	for ordinal := range replicas {
		initial = append(initial, s.pod(ordinal)+"="+s.peerURL(ordinal))
	}
	var manifest bytes.Buffer
	err := statefulSet.Execute(&manifest, map[string]any{
		"Name": s.Name, "Replicas": replicas, "Members": strings.Join(initial, ","), "Version": s.version, "Tools": toolsImage, "Snapshot": snapshot, "Token": rand.Text(),
	})
	if err != nil {
		return err
	}
	return s.apply(ctx, manifest.String())
}

// begin creates three empty members.
func (s *script) begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	s.created = true
	err := s.apply(ctx, fmt.Sprintf(clientService, s.Name))
	for ordinal := range 5 {
		err = errors.Join(err, s.apply(ctx, fmt.Sprintf(memberService, s.pod(ordinal))))
	}
	if err := errors.Join(err, s.scale(ctx, 3, "")); err != nil {
		return err
	}
	return s.awaitServing(ctx, 0, 0, 1, 2)
}

func (s *script) end(ctx context.Context) error {
	if !s.created {
		return nil
	}
	return s.remove(ctx, "statefulset/"+s.Name)
}

// restore stops etcd, and starts pods that each download, decrypt and restore the snapshot before they run etcd.
func (s *script) restore(ctx context.Context) error {
	inCluster, err := store.New((&s3.Server{Endpoint: "http://store.default.svc:7070"}).Options(s.source.Name))
	if err != nil {
		return err
	}
	link, err := store.LinkTo(ctx, inCluster, s.source.snapshot, stepTimeout) // It signs without a request.
	if err != nil {
		return err
	}
	began := time.Now()
	if err := s.scale(ctx, 0, ""); err != nil {
		return err
	}
	if err := s.awaitGone(ctx, 0, 1, 2); err != nil {
		return err
	}
	measure.Logf("%6.1fs The members have stopped.", time.Since(began).Seconds())
	if err := s.scale(ctx, 3, link.URL); err != nil {
		return err
	}
	for ordinal := range 3 {
		if err := s.awaitRestored(ctx, ordinal); err != nil {
			return err
		}
		measure.Logf("%6.1fs %s has restored the snapshot.", time.Since(began).Seconds(), s.pod(ordinal))
	}
	return nil
}

func (s *script) awaitRestored(ctx context.Context, ordinal int) error {
	var ended *corev1.ContainerStateTerminated
	err := cluster.UntilStable(ctx, "the restore", func(ctx context.Context) error {
		pod := &corev1.Pod{}
		if err := s.nodes.Client.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: s.pod(ordinal)}, pod); err != nil {
			return err
		}
		for _, status := range pod.Status.InitContainerStatuses {
			if ended = cmp.Or(status.LastTerminationState.Terminated, status.State.Terminated); ended != nil {
				return nil
			}
		}
		return fmt.Errorf("the pod is %s", pod.Status.Phase)
	})
	if err == nil && ended.ExitCode != 0 {
		err = fmt.Errorf("restore in %s: %s", s.pod(ordinal), ended.Message)
	}
	return err
}

// opening returns how long the slowest member took to open its database and build the index after the last restore, by
// its log. The members have started together, so they have shared the cores. The election is not included.
func (s *script) opening(ctx context.Context) (longest float64, _ error) {
	for ordinal := range 3 {
		// A member can serve before its kubelet reports the container, whose log is unavailable until then.
		const started = `--for=jsonpath={.status.containerStatuses[?(@.name=="etcd")].started}=true`
		if err := s.nodes.Run(ctx, "", "wait", started, "--timeout=2m", "pod/"+s.pod(ordinal)); err != nil {
			return 0, err
		}
		log, err := s.nodes.Kubectl(ctx, "", "logs", "--container=etcd", s.pod(ordinal))
		if err != nil {
			return 0, err
		}
		var began, opened time.Time
		for line := range strings.Lines(log.Stdout) {
			var entry struct {
				TS  time.Time
				Msg string
			}
			if json.Unmarshal([]byte(line), &entry) != nil {
				continue
			}
			if began = cmp.Or(began, entry.TS); entry.Msg == "starting etcd server" {
				opened = entry.TS
				break
			}
		}
		if opened.IsZero() {
			return 0, fmt.Errorf("the log of %s does not show etcd's start: %.500s%s", s.pod(ordinal), log.Stdout, log.Stderr)
		}
		measure.Logf("etcd in %s started at %s, and opened its database in %.2f s",
			s.pod(ordinal), began.Format("15:04:05.0"), opened.Sub(began).Seconds())
		longest = max(longest, opened.Sub(began).Seconds())
	}
	return longest, nil
}

// scaleOut adds one learner at a time, because etcd allows only one.
func (s *script) scaleOut(ctx context.Context) error {
	began := time.Now()
	for ordinal := 3; ordinal < 5; ordinal++ {
		// etcd refuses the next learner until the last member has been connected for five seconds.
		err := s.retry(ctx, 0, func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.MemberAddAsLearner(ctx, []string{s.peerURL(ordinal)})
			return ignore(err, rpctypes.ErrPeerURLExist)
		})
		if err != nil {
			return err
		}
		measure.Logf("%6.1fs Added the learner %s.", time.Since(began).Seconds(), s.pod(ordinal))
		if err := s.scale(ctx, ordinal+1, ""); err != nil {
			return err
		}
		err = s.changeMember(ctx, ordinal, func(ctx context.Context, c *clientv3.Client, id uint64) error {
			_, err := c.MemberPromote(ctx, id)
			return ignore(err, rpctypes.ErrMemberNotLearner)
		})
		if err != nil {
			return err
		}
		measure.Logf("%6.1fs Promoted %s.", time.Since(began).Seconds(), s.pod(ordinal))
	}
	return s.awaitServing(ctx, 0, 3, 4)
}

// ignore is for the error of a repeated call whose first answer was lost.
func ignore(err, repeated error) error {
	if errors.Is(err, repeated) {
		return nil
	}
	return err
}

// changeMember retries a call about a member for as long as etcd lists it.
func (s *script) changeMember(ctx context.Context, ordinal int, change func(context.Context, *clientv3.Client, uint64) error) error {
	return s.retry(ctx, 0, func(ctx context.Context, c *clientv3.Client) error {
		list, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, member := range list.Members {
			if member.PeerURLs[0] == s.peerURL(ordinal) {
				return change(ctx, c, member.ID)
			}
		}
		return nil
	})
}

func (s *script) scaleIn(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for _, ordinal := range []int{4, 3} {
		err := s.changeMember(ctx, ordinal, func(ctx context.Context, c *clientv3.Client, id uint64) error {
			_, err := c.MemberRemove(ctx, id)
			return err
		})
		if err != nil {
			return err
		}
	}
	return s.erase(ctx, func() error {
		return errors.Join(s.scale(ctx, 3, ""), s.nodes.Run(ctx, "", "delete", "pvc", "data-"+s.pod(3), "data-"+s.pod(4)))
	}, 3, 4)
}
