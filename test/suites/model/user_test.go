package model

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/s3"
)

// windows are mostly shorter than a history.
var windows = []time.Duration{2 * time.Minute, 3 * time.Minute, time.Hour}

const everyMinute = "* * * * *"

// never is a schedule that no history reaches.
func never() string { return fmt.Sprintf("0 0 1 %d *", time.Now().AddDate(0, 6, 0).Month()) }

func (h *history) rootPassword() string { return fmt.Sprint("password-", h.declaredVersion) }

func (h *history) declaredPrefix() string {
	return fmt.Sprintf("/%s-%d/", declaredUser, h.declaredVersion)
}

// applyEtcd takes further fields of spec.etcd, each after a comma.
func (h *history) applyEtcd(name string, replicas int, fields string) {
	if h.security == plain {
		fields += ", insecure: true"
	}
	if h.security == declared {
		h.applySecret("root", "etcd-root-password: "+h.rootPassword())
		fields += fmt.Sprintf(", auth: {rootPasswordSecretRef: {name: root}, users: [{name: %s, keys: [{prefix: %s, access: ReadWrite}]}]}", declaredUser, h.declaredPrefix())
	}
	h.apply("{apiVersion: quorate.dev/v1alpha1, kind: Etcd, metadata: {name: %s}, spec: {replicas: %d, storage: {size: 2Gi}, etcd: {version: %s%s}}}",
		name, replicas, h.version, fields)
}

// checkReady returns an error unless an Etcd runs as its spec says.
func (h *history) checkReady(name string) error {
	e := h.etcd(name)
	ready := e.Status.condition("Ready")
	isSettled := e.Status.ObservedGeneration == e.Metadata.Generation && e.Status.LastOperation.State == "Succeeded"
	return require(isSettled && ready.Status == "True", "Ready is %s: %s %v", ready.Status, ready.Message, e.Status.LastErrors)
}

func (h *history) awaitReady() {
	h.await("the Etcd to be ready", func(context.Context) error { return h.checkReady(etcdName) })
}

func (h *history) awaitNoPods(name string) {
	h.await("the pods to end", func(ctx context.Context) error {
		pods, err := shared.Client().CoreV1().Pods(h.namespace).List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/instance=" + name})
		if err != nil {
			return err
		}
		return require(len(pods.Items) == 0, "%d pods are left", len(pods.Items))
	})
}

func (h *history) createEtcd(number int) {
	began := time.Now()
	h.applyEtcd(etcdName, h.replicas, "")
	isOnPurpose := number > 0 && h.confirmEmptyStart()
	h.awaitReady()
	h.reconnect()
	e := h.readEpoch(h.client, number, began)
	e.isEmptyOnPurpose = isOnPurpose
	h.timeline = append(h.timeline, e)
}

var startEmptyPattern = regexp.MustCompile(`quorate.dev/start-empty=[0-9a-f-]+`)

// confirmEmptyStart wants a new Etcd to wait if the backup has data, and gives it the advised annotation.
func (h *history) confirmEmptyStart() bool {
	if !slices.ContainsFunc(h.list().Snapshots, func(s snapshot) bool { return s.Revision > 1 || h.settings.window > 0 }) {
		return false
	}
	var annotation string
	h.await("the Etcd to refuse an empty start", func(context.Context) error {
		err := h.checkReady(etcdName)
		h.must(require(err != nil, "the Etcd has started empty beside its backup"))
		annotation = startEmptyPattern.FindString(err.Error())
		return require(annotation != "", "the status names no annotation: %w", err)
	})
	h.kubectl("", "annotate", "etcd", etcdName, annotation)
	return true
}

func (h *history) deleteEtcd(name string) {
	h.kubectl("", "patch", "etcd", name, "--type=merge", "-p", cluster.Unprotect)
	h.kubectl("", "delete", "etcd", name)
	h.awaitNoPods(name)
	h.kubectl("", "delete", "pvc", "-l", "app.kubernetes.io/instance="+name)
}

func (h *history) recreateEtcd() bool {
	h.note("delete the Etcd and its PVCs, and apply its manifest again")
	h.disturbed.begin()
	h.deleteEtcd(etcdName)
	h.list()
	h.createEtcd(h.timeline.current().etcd + 1)
	if h.isEmptySuccessor() && h.oneIn(2) {
		h.check(predecessorIsNamed, 2*settling, func() error {
			out, err := h.quorate("backup list")
			return cmp.Or(err, require(out.says("data of an earlier Etcd"), "quorate backup list does not mention it"))
		})
	}
	return true
}

func (h *history) hibernate() bool {
	h.note("hibernate and wake up")
	h.applyEtcd(etcdName, 0, "")
	h.awaitNoPods(etcdName)
	h.checkList()
	h.checkContents()
	h.applyEtcd(etcdName, h.replicas, "")
	h.awaitReady()
	h.reconnect()
	return true
}

func (h *history) editDeclaredUsers() bool {
	if h.security != declared {
		return false
	}
	h.declaredVersion++
	h.note("change the root password, and the declared user's prefix to %s", h.declaredPrefix())
	h.applyEtcd(etcdName, h.replicas, "")
	h.awaitReady()
	return true
}

// storeFields are those that a backup and restoreFrom share.
func (h *history) storeFields(prefix string) string {
	fields := fmt.Sprintf("endpoint: %q, bucket: %s, credentialsRef: {name: store}", h.proxy.URL, s3.Bucket)
	if prefix != "" {
		fields += ", prefix: " + prefix
	}
	return "identityRef: {name: store}, objectStore: {" + fields + "}"
}

// clusterFields tell a backup its cluster.
func (h *history) clusterFields() string {
	if h.external == nil {
		return fmt.Sprintf("etcdRef: {name: %s}", etcdName)
	}
	urls := h.proxyURLs
	if urls == nil {
		urls = clientURLs(h.external.Running())
	}
	fields := fmt.Sprintf("endpoints: ['%s']", strings.Join(urls, "', '"))
	if h.security == byPassword {
		fields += ", credentialsRef: {name: login}"
	}
	return fields
}

// switchCompression returns the next setting, so that a prefix mixes both forms. It takes no draw, and no promise depends on it.
func (h *history) switchCompression() string {
	h.compresses = !h.compresses
	if h.compresses {
		return "zstd"
	}
	return "none"
}

func (h *history) applyBackup() {
	if h.command != nil {
		h.restartCommand()
		return
	}
	fields := fmt.Sprintf("schedule: %q", h.settings.schedule)
	if !h.settings.areDefaults { // The ledger knows no days, and a history may pass midnight.
		fields += fmt.Sprintf(", retention: %d, keep: {}, compression: %s", h.settings.retention, h.switchCompression())
	}
	if h.settings.window > 0 {
		fields += fmt.Sprintf(", continuous: {interval: %s, window: %s}", h.settings.interval, h.settings.window)
	}
	h.note("apply the backup with %s", fields)
	h.apply("{apiVersion: quorate.dev/v1alpha1, kind: %s, metadata: {name: %s}, spec: {%s, %s, %s}}",
		h.kind.name, backupName, h.clusterFields(), h.storeFields(h.prefix), fields)
	h.await("the backup to be reconciled", func(context.Context) error {
		b := h.backup()
		return require(b.Status.ObservedGeneration == b.Metadata.Generation, "it has observed generation %d", b.Status.ObservedGeneration)
	})
}

func (h *history) editBackup() bool {
	old := h.settings
	switch choice := h.random.IntN(6); {
	case old.window == 0:
		h.settings.window, h.recordedSince = pick(h, windows...), time.Now()
	case choice == 0:
		h.settings.window = 0
	case choice == 1:
		h.settings.window = pick(h, windows...)
	case choice == 2:
		h.settings.interval = time.Duration(5+h.random.IntN(4)) * time.Second
	case choice == 3:
		h.settings.schedule = pick(h, everyMinute, never())
	default:
		h.settings.retention = 1 + h.random.IntN(4)
	}
	if h.settings == old {
		return false
	}
	h.applySettings(old)
	return true
}

// applySettings applies the backup after its settings have changed.
func (h *history) applySettings(old settings) {
	h.applyBackup()
	// The manager may have pruned with the old settings until now.
	h.list()
	h.ledger.expire(old, h.timeline.current().etcd, time.Now())
}

func (h *history) deleteBackup() {
	h.note("delete the backup")
	h.kubectl("", "delete", h.kind.resource, backupName)
	h.disturbed.begin()
	if time.Since(h.outageEnded) < settling { // The status is gone before a manager could store it, so only the store is left.
		h.ledger.forgetIdleTime(time.Now().Add(-storeLag))
	}
	// A new backup recognizes only an upload that is an hour late.
	for i := range h.ledger.snapshots {
		h.ledger.snapshots[i].isPutBack = false
	}
}

func (h *history) recreateBackup() bool {
	h.deleteBackup()
	if h.oneIn(2) {
		h.write()
	}
	if h.oneIn(3) {
		h.compact()
	}
	h.recordedSince = time.Now()
	h.applyBackup()
	return true
}

func (h *history) takeSnapshot() bool {
	began, e := time.Now(), h.timeline.current()
	h.requestSnapshot(began)
	taken := h.list().Snapshots[0]
	h.note("take snapshot %s", taken.Name)
	if taken.epoch != e || taken.Revision != e.revision() {
		h.fail(exactKeys, "the new snapshot has revision %d, want %d", taken.Revision, e.revision())
	}
	if isCompressed := taken.Size < taken.UncompressedSize; isCompressed != h.compresses {
		h.t.Errorf("snapshot %s: compressed is %t, want %t", taken.Name, isCompressed, h.compresses)
	}
	h.archiveSnapshot(taken.Name)
	h.checkPruned(began)
	return true
}

func (h *history) requestSnapshot(began time.Time) {
	if h.command != nil {
		h.signalAndAwait(`why="it was requested"`)
		return
	}
	h.await("a snapshot", func(context.Context) error {
		// The command gives up while the status still has an earlier failure.
		_, err := h.quorate("backup now %s", backupName)
		if err != nil && !h.disturbed.covers(began) {
			h.fail(noFalseAlarm, "%v", err)
		}
		return err
	})
}
