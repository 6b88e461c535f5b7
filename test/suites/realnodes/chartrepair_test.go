//go:build linux

package realnodes

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
)

// awaitProblem waits until the problem of a condition has a text in its message.
func (c *chart) awaitProblem(condition, text string) {
	c.t.Helper()
	c.await(fmt.Sprintf("the condition %s with %q", condition, text), func(s v1alpha1.ExternalEtcdStatus) bool {
		return slices.ContainsFunc(s.Problems, func(p v1alpha1.Problem) bool {
			return slices.Contains(p.Conditions, condition) && strings.Contains(p.Message, text)
		})
	})
}

// repair does what the status says, and nothing else, until the cluster is Ready and its rolling update has ended.
func (c *chart) repair() {
	c.t.Helper()
	const mostReadings = 10
	for range mostReadings {
		steps := c.nextSteps()
		if len(steps) == 0 {
			return
		}
		for _, step := range steps {
			c.takeStep(step)
		}
	}
	c.t.Fatalf("the status still has steps after %d readings", mostReadings)
}

// nextSteps returns the commands of the first problem that changes something, or nothing once all is well. The commands must have
// outlasted a check, because they may be older than the last command that was run.
func (c *chart) nextSteps() (steps []v1alpha1.ProblemStep) {
	c.t.Helper()
	const longerThanACheck = 12 * time.Second
	var since time.Time
	must(c.t, cluster.UntilStable(within(c.t, limit), "steps, or a repaired cluster", func(ctx context.Context) error {
		e, err := c.external(ctx)
		if err != nil {
			return err
		}
		if now := commandsOf(e.Status.Problems); !slices.Equal(now, steps) {
			steps, since = now, time.Now()
		}
		if len(steps) == 0 {
			return c.checkCalm(ctx)
		}
		if time.Since(since) < longerThanACheck {
			return fmt.Errorf("%w: the steps keep changing: %+v", errNotYet, steps)
		}
		return nil
	}))
	return steps
}

var onlyReads = regexp.MustCompile(`^kubectl (get|logs|describe|wait) [^|]*$`)

func commandsOf(problems []v1alpha1.Problem) []v1alpha1.ProblemStep {
	for _, p := range problems {
		steps := slices.DeleteFunc(p.Steps, func(s v1alpha1.ProblemStep) bool { return s.Command == "" })
		if slices.ContainsFunc(steps, func(s v1alpha1.ProblemStep) bool { return !onlyReads.MatchString(s.Command) }) {
			return steps
		}
	}
	return nil
}

// takeStep runs a command as it is printed. Only a step that says so may be repeated after a failure.
func (c *chart) takeStep(step v1alpha1.ProblemStep) {
	c.t.Helper()
	mayRepeat := strings.Contains(step.Text, "repeat this") || strings.Contains(step.Text, "If that is refused, wait")
	ctx, began := within(c.t, limit), time.Now()
	must(c.t, cluster.UntilStable(ctx, step.Text, func(context.Context) error {
		result, err := shared.Command(ctx, "", "sh", "-c", `PATH="$0:$PATH" && eval "$1"`, shared.Assets(), step.Command)
		must(c.t, err)
		c.t.Logf("%s %s\n$ %s\n%s%s", time.Now().Format(time.TimeOnly), step.Text, step.Command, result.Stdout, result.Stderr)
		if result.Code == 0 {
			return nil
		}
		if !mayRepeat || time.Since(began) > time.Minute {
			c.t.Fatalf("the step has failed with exit code %d", result.Code)
		}
		return errNotYet
	}))
}

func TestChartRepairs(t *testing.T) {
	together(t, map[string]func(*testing.T){
		"emptied member":                   func(t *testing.T) { emptiedChart(t, "plain") },
		"emptied member with certificates": func(t *testing.T) { emptiedChart(t, "certified") },
		"emptied member with a script":     func(t *testing.T) { emptiedChart(t, "pruning") },
		"stalled repair":                   stalledChart,
		"full database":                    fullChart,
	})
}

// emptyMember gives main-1 a new volume, and returns once etcd has exited there.
func (c *chart) emptyMember() {
	c.t.Helper()
	old := member(c.t, c.Etcd, 1)
	admitted(c.t, c.Etcd, "delete pvc data-main-1 --wait=false", "delete pod main-1")
	c.awaitSuccessor(old, func(p *corev1.Pod) bool {
		return len(p.Status.ContainerStatuses) > 0 && p.Status.ContainerStatuses[0].RestartCount > 0
	})
}

func emptiedChart(t *testing.T, manner string) {
	c := installChart(t, "emptied-"+manner, manner).protect()
	w := written(t, c.Etcd)
	c.emptyMember()
	c.awaitProblem(v1alpha1.ConditionMemberNeedsRepair, "it is safe to delete PVC data-main-1")
	c.repair()
	must(t, c.checkMembers(t.Context(), 3))
	wantNoOutage(t, w)
}

// A person follows etcd's manual. The rolling update then begins with a healthy pod, which the quorum needs.
func stalledChart(t *testing.T) {
	c := installChart(t, "stalled", "plain").protect()
	w := written(t, c.Etcd)
	c.emptyMember()
	c.withClient("the removal of main-1", func(ctx context.Context, etcd *clientv3.Client) error {
		list, err := etcd.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, m := range list.Members {
			if m.Name == "main-1" {
				_, err = etcd.MemberRemove(ctx, m.ID)
			}
		}
		return err
	})
	c.addMember(1)
	c.helm("upgrade", "clusterState=existing")
	refused(t, c.Etcd, "delete pod main-2 --dry-run=server", "member-needed")
	c.awaitProblem(v1alpha1.ConditionMemberNeedsRepair, "was added, but the pod does not join")
	c.repair()
	must(t, c.checkMembers(t.Context(), 3))
	wantNoOutage(t, w)
}

func fullChart(t *testing.T) {
	c := installChart(t, "full", "plain", "quota=4000000").protect()
	checkKeys := c.writeKeys()
	c.withClient("a full database", func(ctx context.Context, etcd *clientv3.Client) error {
		for {
			if _, err := etcd.Put(ctx, "/large", strings.Repeat("x", 500_000)); errors.Is(err, rpctypes.ErrNoSpace) {
				return nil
			} else if err != nil {
				return err
			}
		}
	})
	c.awaitProblem(v1alpha1.ConditionReady, "Service has no endpoints")
	c.helm("upgrade", "quota=100000000")
	c.awaitProblem(v1alpha1.ConditionReady, "rolling update stops")
	c.repair()
	checkKeys()
	c.withClient("a write", func(ctx context.Context, etcd *clientv3.Client) error {
		_, err := etcd.Put(ctx, "/large", "")
		return err
	})
}
