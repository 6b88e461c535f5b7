//go:build linux && upgrade

package realnodes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/test/harness/realnode"
)

const (
	randomCommands = 300
	// burst is how many commands follow each other without a pause. The Etcd heals between two bursts,
	// or nearly every deletion would be refused.
	burst        = 20
	seedVariable = "QUORATE_COMMANDS_SEED"
)

// commands are lines of kubectl. POD stands for a member's name, NODE for a node and N for a number.
var commands = []string{
	"delete pod POD", "delete pod POD --force", "delete pod --all", "delete pvc data-POD", "delete pvc --all",
	"delete pvc/data-POD pod/POD", "delete pod,pvc --all", "delete statefulset main", "delete statefulset --all --cascade=orphan",
	"delete service main-peer", "delete service --all", "delete configmap main-guard", "delete pdb --all",

	"scale statefulset main --replicas=N", "scale statefulset --all --replicas=0",

	`patch statefulset main -p {"spec":{"replicas":N}}`,
	`patch statefulset main -p {"spec":{"updateStrategy":{"type":"RollingUpdate"}}}`,
	`patch statefulset main -p {"spec":{"persistentVolumeClaimRetentionPolicy":{"whenScaled":"Delete"}}}`,
	`patch statefulset main -p {"spec":{"revisionHistoryLimit":N}}`,
	`patch pod POD -p {"spec":{"containers":[{"name":"etcd","image":"missing"}]}}`,
	`patch pvc data-POD --type=merge -p {"metadata":{"finalizers":null}}`,
	`patch service main-peer -p {"spec":{"selector":{"app":"other"}}}`,
	`patch configmap main-guard -p {"data":{"guard.yaml":""}}`,
	`patch pdb main -p {"spec":{"minAvailable":N}}`,

	"label pod POD app.kubernetes.io/instance-", "label pod --all app.kubernetes.io/name=other --overwrite", "label pvc --all app.kubernetes.io/managed-by-",
	"label pod --all team=N --overwrite", "label pvc data-POD team=N --overwrite",

	"evict POD", "evict POD",
	"drain NODE --pod-selector=app.kubernetes.io/instance=main --delete-emptydir-data --timeout=1s",
	"drain NODE --pod-selector=app.kubernetes.io/instance=main --delete-emptydir-data --timeout=1s --disable-eviction",
}

// sendRandomCommand reports whether the command was admitted for at least one object.
func sendRandomCommand(t *testing.T, e realnode.Etcd, random *rand.Rand) bool {
	pod, node := fmt.Sprint("main-", random.IntN(3)), fmt.Sprint("n", 1+random.IntN(5))
	line := strings.NewReplacer("POD", pod, "NODE", node, ":N", fmt.Sprint(":", random.IntN(5)), "=N", fmt.Sprint("=", random.IntN(5))).Replace(commands[random.IntN(len(commands))])
	args, input := append([]string{"-n", e.Namespace}, strings.Fields(line)...), ""
	switch args[2] {
	case "delete":
		args = append(args, "--wait=false")
	case "evict":
		args = []string{"create", "-f", "-", "--raw", "/api/v1/namespaces/" + e.Namespace + "/pods/" + pod + "/eviction"}
		input = `{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"` + pod + `"}}`
	case "drain":
		defer kubectl(t, "uncordon", node)
	}
	result, err := shared.Kubectl(within(t, time.Minute), input, args...)
	must(t, err)
	t.Logf("%s kubectl %s: exit code %d: %.150q", time.Now().Format(time.TimeOnly), line, result.Code, result.Stdout+result.Stderr)
	return result.Code == 0 || strings.Contains(result.Stdout, "deleted")
}

// sendRandomCommands returns an error if the commands cost the quorum, a write or the Etcd's readiness.
func sendRandomCommands(t *testing.T, e realnode.Etcd, healing time.Duration) error {
	seed := edits.Number(t, seedVariable, 1+rand.IntN(1_000_000))
	t.Logf("%s=%d", seedVariable, seed)
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	w, err := e.Write(t.Context())
	must(t, err)
	stop := sync.OnceValue(w.Stop)
	defer func() { must(t, stop()) }()
	goesOn(t, w, 1)
	admitted, longest := 0, time.Duration(0)
	for sent := 1; sent <= randomCommands; sent++ {
		if sendRandomCommand(t, e, random) {
			admitted++
		}
		if sent%burst != 0 {
			continue
		}
		if err := awaitCalm(within(t, healing), e); err != nil {
			return fmt.Errorf("after %d commands: %w", sent, err)
		}
		longest = max(longest, w.LongestPause())
		if lost := kubectl(t, "-n", e.Namespace, "get", "events", "--field-selector=reason=QuorumLost", "-o", "jsonpath={..message}"); lost != "" || longest > longestOutage {
			return fmt.Errorf("after %d commands, the quorum was lost: %q; writes paused for %s", sent, lost, longest)
		}
	}
	goesOn(t, w, 5)
	t.Logf("%d of %d commands were admitted; %d writes, with a longest pause of %s", admitted, randomCommands, w.Acknowledged(), longest)
	return errors.Join(stop(), w.Check(within(t, time.Minute)))
}

func TestRandomCommands(t *testing.T) {
	must(t, sendRandomCommands(t, ownEtcd(t, "random"), limit))
}

// This shows that TestRandomCommands can fail.
func TestRandomCommandsWithoutProtection(t *testing.T) {
	e := ownEtcd(t, "unprotected")
	t.Cleanup(func() {
		kubectlLater(t, "apply", "-k", manifests())
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		must(t, shared.WaitProtection(ctx))
	})
	kubectl(t, "delete", "-k", filepath.Join(shared.Root(), "manifests", "components"))
	kubectl(t, "patch", "validatingwebhookconfiguration/quorate-gate", "--type=json", "-p", `[{"op":"remove","path":"/webhooks/2"},{"op":"remove","path":"/webhooks/1"}]`)
	err := sendRandomCommands(t, e, 90*time.Second)
	if t.Log(err); err == nil {
		t.Error("the commands did no harm")
	}
}
