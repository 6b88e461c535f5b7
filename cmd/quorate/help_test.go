package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

func TestHelpShowsConnectionFlagsApart(t *testing.T) {
	for command, flag := range map[string]string{
		"restore etcd": "--recover-quorum", "restore talos": "--backup ", "backup list": "--all-namespaces", "operation watch": "--output",
		"why": "--filename", "doctor": "--output", "console": "--help", "manager": "--kubeconfig", "policy check": "--namespace",
	} {
		var help bytes.Buffer
		if code := run(t.Context(), append(strings.Fields(command), "--help"), &help, io.Discard); code != cli.ExitOK {
			t.Fatalf("%s: exit code %d", command, code)
		}
		_, flags, _ := strings.Cut(help.String(), "\nFlags:\n")
		own, connection, apart := strings.Cut(flags, "\nConnection flags, as in kubectl:\n")
		wantApart := command != "manager" && command != "policy check"
		if apart != wantApart || !strings.Contains(own, flag) || strings.Contains(own, "--tls-server-name") || strings.Contains(connection, "--tls-server-name") != wantApart {
			t.Errorf("%s has these flags:\n%s", command, flags)
		}
	}
}

func TestAPIReferenceBeginsWithTheKinds(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "reference", "api.md"))
	noError(t, err)
	var types []string
	for _, heading := range regexp.MustCompile(`(?m)^#{3,} (\w+)$`).FindAllSubmatch(page, -1) {
		types = append(types, string(heading[1]))
	}
	if want := []string{"Etcd", "EtcdSpec", "EtcdBackup", "EtcdBackupSpec", "EtcdOperation", "EtcdOperationSpec", "ExternalEtcd", "ExternalEtcdSpec", "ExternalEtcdBackup", "ExternalEtcdBackupSpec", "TalosCluster"}; !slices.Equal(types[:len(want)], want) {
		t.Errorf("the page begins with %q, want %q", types[:len(want)], want)
	}
	if slices.Sort(types); len(slices.Compact(slices.Clone(types))) != len(types) {
		t.Errorf("a type is described twice: %q", types)
	}
	if found := regexp.MustCompile(`[\d.]+e\+\d+`).FindAll(page, -1); found != nil || !bytes.Contains(page, []byte("Maximum: 17179869184")) {
		t.Errorf("want limits as whole numbers, got %q", found)
	}
}
