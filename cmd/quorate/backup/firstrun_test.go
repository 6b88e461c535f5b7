package backup

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/backup/standalone"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/sample"
)

func TestStoreAsAFileURL(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the URLs have Unix paths")
	}
	w := newStoreWorld(t)
	check(t, os.Rename("bucket", "my bucket"))
	dir, err := filepath.Abs("my%20bucket")
	check(t, err)
	w.says(0, "list --identity identity --store file://"+dir, twoOClock)
	w.says(0, "list --identity identity --store file://localhost"+dir, twoOClock)
	w.says(2, "list --identity identity --store file://bucket", "file:///PATH")
}

func TestCommandsBackupIsListedByItsName(t *testing.T) {
	w := newStoreWorld(t)
	at, _ := snapshot.ParseName(threeOClock)
	owner := standalone.OwnerOf("demo")
	sample.Put(t, w.store, w.key, snapshot.Meta{
		Name: threeOClock, Time: at, Namespace: owner.Namespace, Cluster: owner.Cluster, EtcdUID: "u", External: &snapshot.External{},
	})
	w.says(2, "list"+fromStore, "--source demo or --source factory/external:main")
	w.says(0, "list --source demo"+fromStore, "\ndemo    -        "+threeOClock)
	w.says(0, "list --source backup.run/external:demo -o yaml"+fromStore, "cluster: external:demo", "namespace: backup.run")
}

func TestManualsCommandsSuitANode(t *testing.T) {
	page, err := os.ReadFile("../../../docs/backup/command.md")
	check(t, err)
	for block := range strings.SplitSeq(string(page), "```") {
		if !strings.Contains(block, "/usr/local/bin/quorate") || !strings.Contains(block, "--name") {
			continue
		}
		if !strings.Contains(block, "--writer") {
			t.Errorf("a change of the host name begins a new history:\n%s", block)
		}
		for _, flag := range regexp.MustCompile(`--min-free[ =](\d+)%`).FindAllStringSubmatch(block, -1) {
			if percent, _ := strconv.Atoi(flag[1]); percent > 15 {
				t.Errorf("%s fails on a disk that the kubelet lets fill to 85%%", flag[0])
			}
		}
	}
}
