package backup

import (
	"go/scanner"
	"go/token"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/internal/testing/sample"
)

func TestRunRefuses(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIdentity(t, "identity")
	for flags, want := range map[string]string{
		"":                               "--store: there is no directory unmounted; mount its disk",
		"--command-timeout=30s":          "--store: there is no directory",
		"--name=":                        "--name is required",
		"--name=../a":                    "--name is required",
		"--identity=":                    "quorate backup keygen",
		"--identity=missing":             "--identity: open missing",
		"--recipient=age1":               "--recipient[0] is not a valid age recipient",
		"--schedule=often":               `--schedule "often" is not a valid schedule`,
		"--retention=0":                  "--retention must be from 1 to 500",
		"--keep-weekly=-1":               "--keep-weekly must be from 0 to 300",
		"--interval=1s":                  "--interval must be from 5s to 10m",
		"--window=0":                     "--window must be 1 to 20,000 times --interval",
		"--interval=0 --window=1h":       "--window cannot be combined with --interval 0",
		"--once --interval=5s":           "--interval cannot be combined with --once",
		"--lifecycle-expiration-days=30": "needs a bucket",
		"--compression=gzip":             "--compression must be zstd or none",
		"--compression=":                 "--compression must be zstd or none",
		"--user=root":                    "--user needs a password",
	} {
		cmd := NewRunCommand("test")
		cmd.SetArgs(strings.Fields("--name=a --store=unmounted --identity=identity " + flags))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := cmd.ExecuteContext(t.Context()); cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want the usage error %q", flags, err, want)
		}
	}
	if files, _ := filepath.Glob("*"); len(files) != 1 {
		t.Errorf("want no new key or directory, got %q", files)
	}
}

func TestRunReadsEtcdctlVariables(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIdentity(t, "identity")
	t.Setenv("ETCDCTL_ENDPOINTS", "a.example.com:2379,b.example.com:2379")
	t.Setenv("ETCDCTL_INSECURE_SKIP_TLS_VERIFY", "true")
	t.Setenv("ETCDCTL_USER", "backup:pass:word")
	for passed, want := range map[string]string{
		"": "https://a.example.com:2379 https://b.example.com:2379", "--endpoints=c.example.com:2379": "https://c.example.com:2379",
	} {
		o, flags := &runOptions{}, pflag.NewFlagSet("run", pflag.ContinueOnError)
		o.addFlags(flags)
		check(t, flags.Parse(strings.Fields("--name=a --store=. --identity=identity "+passed)))
		config, err := o.config(flags)
		check(t, err)
		if strings.Join(config.Endpoints, " ") != want || o.etcd.User != "backup" || o.etcd.Password != "pass:word" {
			t.Errorf("%s: got %q and %+v, want %s", passed, config.Endpoints, o.etcd, want)
		}
	}
}

func TestRunCompressesByDefault(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIdentity(t, "identity")
	for passed, want := range map[string]bool{"": true, "--once": true, "--compression=none": false} {
		o, flags := &runOptions{}, pflag.NewFlagSet("run", pflag.ContinueOnError)
		o.addFlags(flags)
		check(t, flags.Parse(strings.Fields("--name=a --store=. --identity=identity "+passed)))
		config, err := o.config(flags)
		check(t, err)
		if got := config.Policy.Compresses(); got != want {
			t.Errorf("%q: compresses is %t, want %t", passed, got, want)
		}
	}
}

func TestMinFree(t *testing.T) {
	var got freeSpace
	for text, want := range map[string]freeSpace{"0": {true, 0, 0}, "2Gi": {true, 2 << 30, 0}, "1.5 GB": {true, 15e8, 0}, "20%": {true, 0, 20}} {
		if err := got.parse(text); err != nil || got != want {
			t.Errorf("%s: got %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "20", "1,5GiB", "-1GiB", "100%", "15EiB"} {
		if got.parse(text) == nil {
			t.Errorf("%q is read as %+v", text, got)
		}
	}
}

func TestKeygen(t *testing.T) {
	w := newReadWorld(t, nil)
	w.says(0, "keygen new.txt", "Keep a copy")
	first, err := os.ReadFile("new.txt")
	check(t, err)
	_, err = snapshot.ParseKey(first)
	check(t, err)
	w.says(1, "keygen new.txt", "already exists")
	info, err := os.Stat("new.txt")
	check(t, err)
	if second, _ := os.ReadFile("new.txt"); !slices.Equal(first, second) || info.Mode().Perm() != 0o600 {
		t.Errorf("the key has changed, or its mode %s is not private", info.Mode())
	}
}

func TestListLatest(t *testing.T) {
	w := newStoreWorld(t)
	w.says(0, "list --latest"+fromStore, "14\t2030-01-02T14:03:00Z\tbucket\t--latest\n")
	w.says(0, "list --latest -o yaml"+fromStore, "revision: 14")
	w.says(2, "list --latest", "--latest needs --store")
	w.storesHistory(threeOClock, "external:main", "/after-the-loss")
	w.says(0, "list --latest"+fromStore, "not shown to start with", "14\t2030-01-02T14:03:00Z\tbucket\t--snapshot "+twoOClock+" --revision 14\n")
}

func TestListLatestAfterTheWriterHasChanged(t *testing.T) {
	w := newStoreWorld(t)
	for name, keys := range map[string][]string{
		"etcd-20300102T160000Z.snapshot.age": {"/a"}, "etcd-20300102T170000Z.snapshot.age": {"/a", "/b"},
	} {
		at, _ := snapshot.ParseName(name)
		m := snapshot.Meta{
			Name: name, Time: at, Namespace: "factory", Cluster: "external:node", EtcdUID: name, EtcdClusterID: "c2",
			Revision: sample.Revision, OldestRevision: 1, External: &snapshot.External{}, Writer: &snapshot.Writer{ID: name},
		}
		sample.Put(t, w.store, w.key, m)
		recorded.After(t, w.store, w.key, m, keys...)
	}
	w.says(0, "list --latest --source factory/external:node"+fromStore,
		"--snapshot etcd-20300102T160000Z.snapshot.age --revision 12", "bucket\t--snapshot etcd-20300102T170000Z.snapshot.age")
}

// The packages that the command shares with the controller take the names of settings from package setting.
func TestNoMessageNamesASpec(t *testing.T) {
	// Only a resource has a Secret, shares its memory with another backup, or is of an Etcd or of Talos.
	unreachable := regexp.MustCompile(`Secret of spec|from another backup|restoreFrom|TalosMachine`)
	for path, literals := range sharedLiterals(t) {
		for _, literal := range literals {
			if strings.Contains(literal, "spec.") && !unreachable.MatchString(literal) {
				t.Errorf("%s: %s names a field; add the field and its flag to setting.Names", path, literal)
			}
		}
	}
	for field, name := range reflect.ValueOf(setting.Flags).Fields() {
		if name.String() == "" || strings.Contains(name.String(), "spec.") {
			t.Errorf("setting.Flags.%s is %q", field.Name, name)
		}
	}
}

// sharedLiterals returns the string literals of each file in the packages that the command shares with the controller.
func sharedLiterals(t *testing.T) map[string][]string {
	t.Helper()
	literals := map[string][]string{}
	for _, dir := range strings.Fields("backup backup/engine backup/health store snapshot snapshot/changes snapshot/recorder snapshot/stored") {
		paths, _ := filepath.Glob(filepath.Join("../../../internal", dir, "*.go"))
		if len(paths) == 0 {
			t.Errorf("internal/%s has no sources", dir)
		}
		for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
			source, err := os.ReadFile(path)
			check(t, err)
			var s scanner.Scanner
			s.Init(token.NewFileSet().AddFile(path, -1, len(source)), source, nil, 0)
			for _, kind, text := s.Scan(); kind != token.EOF; _, kind, text = s.Scan() {
				if kind == token.STRING {
					literals[path] = append(literals[path], text)
				}
			}
		}
	}
	return literals
}
