package startup

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

const (
	podName = `{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}`
	peers   = `etcd-0=http://etcd-0.peers:2380,etcd-1=http://etcd-1.peers:2380`
	// bitnami begins the variables of a chart for Bitnami's image.
	bitnami = podName + `, {name: ETCD_ON_K8S, value: "yes"}, {name: ETCD_NAME, value: $(POD)}`
)

// setOf returns a StatefulSet with the containers, and with a volume of each kind for them to mount.
func setOf(t *testing.T, containers string) *appsv1.StatefulSet {
	t.Helper()
	set := &appsv1.StatefulSet{}
	err := yaml.UnmarshalStrict([]byte(`
metadata: {namespace: shop, name: etcd}
spec:
  volumeClaimTemplates: [{metadata: {name: claim}}]
  template:
    spec:
      subdomain: peers
      volumes:
      - {name: empty, emptyDir: {}}
      - {name: shared, persistentVolumeClaim: {claimName: snapshots}}
      - {name: host, hostPath: {path: /srv}}
      - {name: generic, ephemeral: {}}
      - {name: secret, secret: {secretName: tls}}
      containers: [`+containers+`]`), set)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestClientURL(t *testing.T) {
	const plain, secure = "http://etcd-0.peers.shop.svc:", "https://etcd-0.peers.shop.svc.cluster.local:"
	for _, c := range []struct {
		containers      string
		hasCertificates bool
		want            string
	}{
		{`{}`, false, plain + "2379"},
		{`{}`, true, secure + "2379"},
		{`{ports: [{name: peer, containerPort: 2380}, {name: client, containerPort: 4001}]}`, false, plain + "4001"},
		{`{args: ["--listen-client-urls=$(SCHEME)://0.0.0.0:2379"]}`, true, secure + "2379"},
		{`{args: ["--listen-client-urls=$(S)://[::]:$(P)"], env: [{name: S, value: http}, {name: P, value: "1"}]}`, true, plain + "1"},
		{`{command: [sh, -c, "exec etcd --listen-client-urls 'https://[::]:12379'"]}`, false, secure + "12379"},
		{`{env: [{name: ETCD_ADVERTISE_CLIENT_URLS, value: "https://$(POD).peers.shop.svc.example.com:2479,https://other:1"}]}`, false,
			"https://etcd-0.peers.shop.svc.example.com:2479"},
		{`{args: ["--advertise-client-urls=https://$(POD).peers.shop.svc:2379"]}`, true, "https://etcd-0.peers.shop.svc:2379"},
		{`{env: [{name: DOMAIN, value: peers.shop.svc.example.com}]}`, true, "https://etcd-0.peers.shop.svc.example.com:2379"},
		{`{args: ["--listen-client-urls=http://0.0.0.0:2379"]}`, true, plain + "2379"},
		{`{args: ["--listen-metrics-urls=http://0.0.0.0:2381"]}`, true, secure + "2379"},
		{`{args: ["--listen-client-urls=http://127.0.0.1:1,http://localhost:2,http://[::1]:3,https://0.0.0.0:4"]}`, false, secure + "4"},
		{`{args: ["--listen-client-urls=http://0.0.0.0:1,https://0.0.0.0:2"]}`, true, secure + "2"},
		{`{args: ["--listen-client-urls=https://0.0.0.0:2,http://0.0.0.0:1"]}`, false, plain + "1"},
		{`{args: ["--advertise-client-urls=https://proxy:443", "--listen-client-urls=http://0.0.0.0:1"]}`, false, plain + "1"},
		{`{name: proxy, ports: [{name: client, containerPort: 1}]}, {args: ["--listen-client-urls=http://0.0.0.0:2"]}`, false, plain + "2"},
		{`{args: ["--config-file=/etcd.yaml", "--listen-client-urls=http://0.0.0.0:1"]}`, true, secure + "2379"},
	} {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "etcd-0"}, Spec: setOf(t, c.containers).Spec.Template.Spec}
		if got, host := ClientURL(pod, c.hasCertificates); got != c.want || !strings.Contains(got, "//"+host+":") {
			t.Errorf("%s: got %s with the host %s, want %s", c.containers, got, host, c.want)
		}
	}
}

func TestIsEphemeral(t *testing.T) {
	// container takes each mount as NAME:PATH.
	container := func(fields string, mounts ...string) string {
		for i, mount := range mounts {
			name, path, _ := strings.Cut(mount, ":")
			mounts[i] = fmt.Sprintf("{name: %s, mountPath: %s}", name, path)
		}
		return "{name: etcd, volumeMounts: [" + strings.Join(mounts, ", ") + "], " + fields + "}"
	}
	const flag, variable = `command: [etcd, --data-dir=/data/etcd]`, `env: [{name: ETCD_DATA_DIR, value: /data/etcd}]`
	const script = `command: [/scripts/start.sh]`
	for name, c := range map[string]struct {
		containers string
		want       bool
	}{
		"on a claim":                      {container(flag, "claim:/data", "empty:/tmp"), false},
		"at the root of a claim":          {container(flag, "claim:/data/etcd/"), false},
		"on a hostPath":                   {container(variable, "host:/data"), false},
		"on an existing claim":            {container(variable, "shared:/data", "empty:/conf"), false},
		"in an emptyDir beside snapshots": {container(variable, "empty:/data", "shared:/snapshots"), true},
		"in a generic ephemeral volume":   {container(flag, "generic:/data"), true},
		"in the container":                {container(flag, "claim:/dat"), true},
		"in an emptyDir inside a claim":   {container(flag, "empty:/data/etcd", "claim:/data"), true},
		"on a claim inside an emptyDir":   {container(flag, "empty:/data", "claim:/data/etcd"), false},
		"only a sidecar has the claim": {
			`{args: [--data-dir=/data], volumeMounts: [{name: claim, mountPath: /data}]}, ` + container(flag, "empty:/data"), true,
		},
		"the WAL in an emptyDir":         {container(`args: [--data-dir, /data, --wal-dir, /wal]`, "claim:/data", "empty:/wal"), true},
		"below the working directory":    {container(`workingDir: /work, args: [--data-dir=etcd]`, "claim:/data", "empty:/work"), true},
		"partly visible":                 {container(`args: ["--data-dir=/data/$(X)"]`, "empty:/data", "claim:/logs"), true},
		"in a shell":                     {container(`command: [sh, -ec, "D=/d; etcd --data-dir $D/x"]`, "empty:/d", "claim:/logs"), true},
		"hidden, with a claim":           {container(script, "empty:/conf", "claim:/data"), false},
		"hidden, with an existing claim": {container(script, "empty:/tmp", "secret:/tls", "shared:/data"), false},
		"hidden, with an emptyDir":       {container(script, "empty:/data", "shared:/snapshots"), true},
		"hidden, with a read-only claim": {container(script, "claim:/data, readOnly: true"), true},
		"hidden, without a volume":       {container(script), true},
	} {
		if got := IsEphemeral(setOf(t, c.containers)); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestFormsOwnCluster(t *testing.T) {
	direct := func(flags string) string {
		return `{env: [` + podName + `], command: [/usr/local/bin/etcd], args: [--name=$(POD), ` + flags + `]}`
	}
	shell := func(script string) string { return fmt.Sprintf(`{command: [/bin/sh, -c, %q]}`, script) }
	const cluster, variable = `"--initial-cluster=` + peers + `"`, `{name: ETCD_INITIAL_CLUSTER, value: "` + peers + `"}`
	const state = `, {name: ETCD_INITIAL_CLUSTER_STATE, value: `
	for name, c := range map[string]struct {
		containers string
		want       bool
	}{
		"state new":             {direct(cluster + `, --initial-cluster-state=new`), true},
		"the default state":     {direct(cluster), true},
		"no initial cluster":    {direct(``), true},
		"state existing":        {direct(cluster + `, --initial-cluster-state, existing`), false},
		"the last flag wins":    {direct(cluster + `, --initial-cluster-state=new, --initial-cluster-state=existing`), false},
		"a hidden state":        {direct(cluster + `, --initial-cluster-state=$(STATE)`), false},
		"a hidden list":         {direct(`--initial-cluster=$(PEERS)`), false},
		"the pod is not listed": {direct(`"--initial-cluster=etcd-0=http://etcd-0.peers:2380"`), false},
		"discovery":             {direct(`--discovery-srv=example.com`), false},
		"a configuration file":  {direct(`--config-file=/etcd.yaml`), false},
		"envFrom":               {`{command: [etcd], envFrom: [{configMapRef: {name: settings}}]}`, false},
		"the upstream image":    {`{image: "gcr.io/etcd-development/etcd:v3.6.0"}`, true},
		"another image":         {`{image: "example.com/etcd:v3.6.0"}`, false},

		"a shell":              {shell("# It's\nP=" + peers + "\nexec etcd --name ${HOSTNAME} \\\n --initial-cluster \"$P\""), true},
		"a shell that exports": {shell("export ETCD_INITIAL_CLUSTER_STATE=existing; etcd"), false},
		"a shell that decides": {shell("if etcdctl member list; then join; fi; exec etcd --initial-cluster-state new"), false},
		"a shell's flags":      {shell("exec etcd $FLAGS"), false},
		"a script in a file":   {`{command: [sh, /start.sh, --initial-cluster-state=new]}`, false},

		"Bitnami's script asks":          {`{env: [` + bitnami + `, ` + variable + `]}`, false},
		"Bitnami's script with new":      {`{env: [` + bitnami + `, ` + variable + state + `new}]}`, true},
		"Bitnami's script with existing": {`{env: [` + bitnami + `, ` + variable + state + `existing}]}`, false},
		"Bitnami's script for one pod":   {`{env: [` + bitnami + `]}`, true},
	} {
		if got := FormsOwnCluster(setOf(t, c.containers), "etcd-1"); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestVariablesThatRepeatEachOtherStaySmall(t *testing.T) {
	variables := `{name: A, value: x}` + strings.Repeat(`, {name: A, value: "$(A)$(A)"}`, 20)
	if got := len(OfTemplate(setOf(t, `{env: [`+variables+`]}`), "etcd-0").Variables["A"]); got > 2*maxExpansion {
		t.Errorf("the variable has %d bytes", got)
	}
}

func TestManyVariablesThatRepeatALongOneStaySmall(t *testing.T) {
	var variables strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&variables, `, {name: V%d, value: "x$(A)"}`, i)
	}
	size, set := 0, setOf(t, `{env: [{name: A, value: `+strings.Repeat("x", 8000)+`}`+variables.String()+`]}`)
	for _, value := range OfTemplate(set, "etcd-0").Variables {
		size += len(value)
	}
	if size > 2*maxTotalExpansion {
		t.Errorf("the variables have %d bytes", size)
	}
}
