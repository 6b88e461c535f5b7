package model

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/test/harness/s3"
	"github.com/quorate/quorate/test/harness/world"
)

const (
	etcdName     = "orders"
	backupName   = "nightly"
	declaredUser = "checkout"
)

// setUp creates everything but the backup.
func (h *history) setUp() {
	h.note("etcd %s, %d members, %s", h.version, h.replicas, h.security)
	h.identityFile = filepath.Join(h.t.TempDir(), "identity.txt")
	if h.kind == commandBackup {
		h.setUpCommand()
	} else {
		h.setUpNamespace()
	}
	if h.kind == etcdBackup {
		h.createEtcd(0)
	} else {
		h.createExternal()
	}
	h.settings = settings{interval: 5 * time.Second, window: pick(h, windows...), retention: 3, schedule: never()}
	h.recordedSince = time.Now()
}

func (h *history) setUpNamespace() {
	h.must(startKubernetes())
	h.binary = shared.Binary
	ctx := h.t.Context()
	namespace, err := shared.Client().CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "model-"}}, metav1.CreateOptions{})
	h.must(err)
	h.namespace = namespace.Name
	binary, err := s3.Binary(ctx, os.Stderr)
	h.must(err)
	h.store, err = s3.Start(ctx, binary, h.t.TempDir())
	h.must(err)
	h.proxy, err = s3.NewProxy(h.store.Endpoint, false)
	h.must(err)
	h.t.Cleanup(h.tearDown)
	if !h.sharesManager {
		h.startManager()
	}

	h.identity = h.newIdentity()
	h.applySecret("store", fmt.Sprintf("identity: %s, accessKeyID: %s, secretAccessKey: %s", h.identity, s3.AccessKeyID, s3.SecretAccessKey))
	h.must(os.WriteFile(h.identityFile, []byte(h.identity), 0o600))
}

func (h *history) newIdentity() string {
	identity, err := age.GenerateX25519Identity()
	h.must(err)
	return identity.String()
}

func (h *history) tearDown() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	h.disconnect()
	errs := []error{shared.DeleteAnyway(ctx, h.kind.resource+",etcds", "--all", "-n", h.namespace)}
	if !h.sharesManager && manager != nil {
		errs = append(errs, manager.Stop())
		manager = nil
	}
	h.proxy.Close()
	errs = append(errs, h.store.Stop(), shared.Client().CoreV1().Namespaces().Delete(ctx, h.namespace, metav1.DeleteOptions{}))
	for _, err := range errs {
		if err != nil {
			h.t.Error(err)
		}
	}
}

func (h *history) kubectl(stdin string, args ...string) {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.t.Context(), patience)
	defer cancel()
	result, err := shared.Kubectl(ctx, world.Admin, stdin, append(args, "-n", h.namespace)...)
	h.must(err)
	h.must(require(result.Code == 0, "kubectl %v: %s", args, result.Stderr))
}

func (h *history) apply(manifest string, args ...any) {
	h.t.Helper()
	h.kubectl("---\n"+fmt.Sprintf(manifest, args...), "apply", "--server-side", "--validate=false", "-f", "-")
}

func (h *history) applySecret(name, data string) {
	h.apply("{apiVersion: v1, kind: Secret, metadata: {name: %s}, stringData: {%s}}", name, data)
}

// output is what a command has printed.
type output struct{ stdout, stderr string }

// says ignores line breaks, because plans are wrapped.
func (o output) says(words string) bool {
	return strings.Contains(strings.Join(strings.Fields(o.stdout+" "+o.stderr), " "), words)
}

// quorate runs the command line. No argument has a space.
func (h *history) quorate(format string, args ...any) (output, error) {
	if h.command != nil {
		return h.quorateOffline("", "%s", strings.Replace(fmt.Sprintf(format, args...), " "+backupName, "", 1))
	}
	return h.runCommand(fmt.Sprintf(format, args...), nil, "-n", h.namespace, "--kubeconfig", shared.Admin().Kubeconfig)
}

// quorateOffline runs the command line with the store and the identity, and without Kubernetes.
func (h *history) quorateOffline(prefix, format string, args ...any) (output, error) {
	if h.command != nil {
		return h.runCommand(fmt.Sprintf(format, args...), nil, slices.Concat(h.command.storeFlags, []string{"--source", backupName})...)
	}
	env := []string{"KUBECONFIG=" + os.DevNull, "AWS_ACCESS_KEY_ID=" + s3.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + s3.SecretAccessKey}
	flags := []string{"--store", "s3://" + path.Join(s3.Bucket, prefix), "--s3-endpoint", h.proxy.URL, "--identity", h.identityFile}
	if h.source != "" {
		flags = append(flags, "--source", h.source)
	}
	return h.runCommand(fmt.Sprintf(format, args...), env, flags...)
}

func (h *history) runCommand(line string, env []string, flags ...string) (output, error) {
	ctx, cancel := context.WithTimeout(h.t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, h.binary, append(strings.Fields(line), flags...)...)
	cmd.Env = append(os.Environ(), env...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("quorate %s: %w\n%.3000s%s", line, err, &stdout, &stderr)
	}
	return output{stdout.String(), stderr.String()}, err
}

// object has the fields of an Etcd, a backup or an EtcdOperation that a user reads.
type object struct {
	Metadata metav1.ObjectMeta
	Status   status
}

type status struct {
	ObservedGeneration int64
	Conditions         []metav1.Condition

	// These are an Etcd's.
	LastOperation struct{ State string }
	LastErrors    []struct{ Description string }

	// These are a backup's.
	Snapshots, OtherSnapshots []snapshot
	MemberURLs                []string
	Continuous                struct{ Ranges []span }
}

func (s status) condition(name string) metav1.Condition {
	if i := slices.IndexFunc(s.Conditions, func(c metav1.Condition) bool { return c.Type == name }); i >= 0 {
		return s.Conditions[i]
	}
	return metav1.Condition{}
}

// get reads an object or a list, such as etcds/orders or etcdoperations.
func (h *history) get(name string, into any) {
	h.await(name, func(ctx context.Context) error {
		url := path.Join("/apis/quorate.dev/v1alpha1/namespaces", h.namespace, name)
		data, err := shared.Client().CoreV1().RESTClient().Get().AbsPath(url).SetHeader("Accept", "application/json").DoRaw(ctx)
		if err != nil {
			return err
		}
		return json.Unmarshal(data, into)
	})
}

func (h *history) etcd(name string) (o object) {
	h.get("etcds/"+name, &o)
	return o
}

func (h *history) backup() (o object) {
	if h.command != nil {
		return object{Status: h.commandStatus()}
	}
	h.get(h.kind.resource+"/"+backupName, &o)
	return o
}

func (h *history) lastOperation() object {
	var list struct{ Items []object }
	h.get("etcdoperations", &list)
	return slices.MaxFunc(list.Items, func(a, b object) int {
		return a.Metadata.CreationTimestamp.Compare(b.Metadata.CreationTimestamp.Time)
	})
}

func (h *history) events(object string) []corev1.Event {
	if h.command != nil {
		return h.commandEvents()
	}
	list, err := shared.Client().CoreV1().Events(h.namespace).List(h.t.Context(), metav1.ListOptions{FieldSelector: "involvedObject.name=" + object})
	h.must(err)
	return list.Items
}

func (h *history) eventMessages(object string) (shown output) {
	for _, event := range h.events(object) {
		shown.stdout += event.Message + "\n"
	}
	return shown
}

func (h *history) pathIn(prefix, name string) string {
	if h.command != nil {
		return filepath.Join(h.command.dir, name)
	}
	return filepath.Join(h.store.Buckets, s3.Bucket, prefix, name)
}

func (h *history) pathOf(name string) string { return h.pathIn(h.prefix, name) }

// files returns the modification time of each object in the backup's prefix.
func (h *history) files() map[string]time.Time { return h.filesIn(h.prefix) }

func (h *history) filesIn(prefix string) map[string]time.Time {
	found := map[string]time.Time{}
	entries, _ := os.ReadDir(h.pathIn(prefix, "")) // The caller reports the objects as missing.
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			found[e.Name()] = info.ModTime()
		}
	}
	return found
}

// saveEvidence keeps the objects, the manager's log and the bucket as they were at a failure, and returns where.
func (h *history) saveEvidence() string {
	if h.command != nil {
		return h.command.saveEvidence(fmt.Sprintf("command-%d-step-%d-%d", h.seed, h.step, len(h.broken)))
	}
	if h.store == nil {
		return ""
	}
	dir := filepath.Join(shared.Root, "bin", "test-results", fmt.Sprintf("%s-step-%d-%d", h.namespace, h.step, len(h.broken)))
	// Missing evidence must not hide the failure itself.
	_ = os.CopyFS(filepath.Join(dir, "bucket"), os.DirFS(filepath.Join(h.store.Buckets, s3.Bucket)))
	if h.external != nil {
		_ = os.CopyFS(filepath.Join(dir, "etcd"), os.DirFS(filepath.Join(h.external.Dir, "logs")))
	}
	objects, _ := shared.Kubectl(h.t.Context(), world.Admin, "", "get", "etcds,etcdoperations,"+h.kind.resource, "-o", "yaml", "-n", h.namespace)
	events, _ := shared.Kubectl(h.t.Context(), world.Admin, "", "get", "pods,pvc,events", "-n", h.namespace)
	log, _ := os.ReadFile(filepath.Join(shared.Dir, "logs", h.namespace+".log"))
	for name, text := range map[string]string{"objects.yaml": objects.Stdout, "events.txt": events.Stdout, "manager.log": string(log)} {
		_ = os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)
	}
	return "See " + dir
}
