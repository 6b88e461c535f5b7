package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/reconcilers/etcd"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/fakenode/wrap"
	"github.com/quorate/quorate/test/harness/world"
	"github.com/quorate/quorate/test/harness/world/script"
)

const (
	plantNamespace = "plant"
	plantName      = "main"
	sceneTimeout   = 3 * time.Minute
)

var (
	errNotYet     = errors.New("not yet")
	errNotRefused = errors.New("the rule did not refuse the request")
)

// story is what alice does in her namespace. RBAC allows her everything there, so every refusal is the gate's.
type story struct {
	world       *world.World
	client      kubernetes.Interface
	transcripts []*script.Transcript
	keys        *keys
	shownEvents map[string]bool // by UID
	began       time.Time
	result      script.Result
}

type chapter struct {
	title, introduction string
	scenes              []scene
}

type scene struct {
	title string
	// want describes the result that do checks.
	want string
	do   func(context.Context) error
}

func playStory(ctx context.Context, w *world.World, transcripts []*script.Transcript) (script.Result, error) {
	net.DefaultResolver = wrap.Resolver(w.Nodes.DNS()) // Only the simulated nodes' DNS knows the members' names.
	admin, err := w.Access(world.Admin)
	if err != nil {
		return script.Result{}, err
	}
	scheme, err := etcd.Scheme()
	if err != nil {
		return script.Result{}, err
	}
	api, err := client.New(admin.Config, client.Options{Scheme: scheme})
	if err != nil {
		return script.Result{}, err
	}
	s := &story{world: w, client: w.Client(), transcripts: transcripts, shownEvents: map[string]bool{}, keys: &keys{api: api}}
	for _, command := range []string{
		"create namespace " + plantNamespace,
		"create rolebinding alice --clusterrole=cluster-admin --user=" + world.AliceUser,
	} {
		if _, err := s.kubectlAsAdmin(ctx, "", strings.Fields(command)...); err != nil {
			return s.result, err
		}
	}
	s.began = time.Now()
	for i, c := range []chapter{s.creation(), s.refusals(), s.scaleIn(), s.chart()} {
		for _, t := range transcripts {
			t.Section(i+1, script.Section{Title: c.title, Line: c.introduction})
		}
		for _, scene := range c.scenes {
			// Each scene depends on the one before it.
			if err := s.play(ctx, scene); err != nil || s.result.Wrong > 0 {
				return s.result, err
			}
		}
	}
	s.say("\nmake demo-checks shows the full list of admission checks. To try your own commands, run make up.")
	return s.result, nil
}

// play runs one scene, and shows what the controllers did meanwhile.
func (s *story) play(ctx context.Context, scene scene) error {
	sceneCtx, cancel := context.WithTimeout(ctx, sceneTimeout)
	defer cancel()
	s.say("\n" + scene.title)
	failure := scene.do(sceneCtx)
	if err := s.showEvents(ctx); err != nil {
		return err
	}
	s.result.Steps++
	if failure != nil {
		s.result.Wrong++
		s.say(fmt.Sprintf("✗ %s: %v", scene.want, failure))
		return nil
	}
	s.say("✓ " + scene.want)
	return nil
}

func (s *story) say(line string) {
	for _, t := range s.transcripts {
		_, _ = fmt.Fprintln(t.To, line) // A closed terminal must not keep the cluster from being stopped.
	}
}

// kubectl runs a command as alice, and shows it with its answer. No argument of the command may contain a space.
func (s *story) kubectl(ctx context.Context, command, input string) (cluster.Result, error) {
	if input == "" {
		s.say("alice$ kubectl " + command)
	} else {
		s.say("alice$ kubectl " + command + " <<EOF\n" + input + "EOF")
	}
	result, err := s.world.Kubectl(ctx, world.Alice, input, append([]string{"-n", plantNamespace}, strings.Fields(command)...)...)
	// Before the error of an apply, kubectl prints the whole patch.
	errorLines := strings.Split(strings.TrimSpace(result.Stderr), "\n")
	s.say(strings.TrimSpace(result.Stdout + errorLines[len(errorLines)-1]))
	return result, err
}

// succeed runs a command of alice that must be admitted.
func (s *story) succeed(ctx context.Context, command, input string) error {
	result, err := s.kubectl(ctx, command, input)
	if err == nil && result.Code != 0 {
		return cluster.ErrRefused
	}
	return err
}

// refusal is a scene in which a rule must refuse a command of alice.
func (s *story) refusal(title, rule, command, input string) scene {
	return scene{title, "refused by " + rule, func(ctx context.Context) error {
		result, err := s.kubectl(ctx, command, input)
		if err == nil && (result.Code == 0 || !strings.Contains(result.Stderr, "("+rule+")")) {
			return errNotRefused
		}
		return err
	}}
}

// kubectlAsAdmin runs a command that the transcript does not show, and returns its output.
func (s *story) kubectlAsAdmin(ctx context.Context, input string, args ...string) (string, error) {
	result, err := s.world.Kubectl(ctx, world.Admin, input, append([]string{"-n", plantNamespace}, args...)...)
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("kubectl %s: %w: %s", strings.Join(args, " "), cluster.ErrRefused, strings.TrimSpace(result.Stderr))
	}
	return result.Stdout, err
}

// awaitRefusal repeats a dry run until it is refused, because the API server needs a moment to load new policies and webhooks.
func (s *story) awaitRefusal(ctx context.Context, command string) error {
	return cluster.UntilStable(ctx, "the refusal of kubectl "+command, func(ctx context.Context) error {
		if _, err := s.kubectlAsAdmin(ctx, "", strings.Fields(command+" --dry-run=server")...); !errors.Is(err, cluster.ErrRefused) {
			return errors.Join(errNotYet, err)
		}
		return nil
	})
}
