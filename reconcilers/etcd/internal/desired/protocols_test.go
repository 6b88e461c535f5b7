package desired

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

func observedFrom(t *testing.T, spec, status string) *state.Observed {
	t.Helper()
	e := &v1alpha1.Etcd{}
	text := "{metadata: {name: main, generation: 2}, spec: {replicas: 3, " + spec + "}, status: {" + status + "}}"
	if err := yaml.UnmarshalStrict([]byte(text), e); err != nil {
		t.Fatal(err)
	}
	return &state.Observed{Etcd: e, Names: render.Names{Etcd: e}}
}

func podWithResult(message string) corev1.Pod {
	ended := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 18, Message: message}}
	return corev1.Pod{Status: corev1.PodStatus{InitContainerStatuses: []corev1.ContainerStatus{{Name: render.PrepareContainer, State: ended}}}}
}

func TestPeerTLS(t *testing.T) {
	const (
		open, closed  = "clusterID: a, peerTLS: Disabled", "clusterID: a, peerTLS: Enabled"
		lacksSecrets  = "peerTLS: Enabled, lastErrors: [{code: ERR_WRITE_SECRET}]"
		adopts        = "storage: {adoptClusterID: a}"
		plain, secure = "[peerTLS=false clientTLS=false]", "[peerTLS=true clientTLS=true]"
		undecided     = "undecided"
	)
	joins := func(client, peer string) string {
		return "etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['" + client + "://a:1'], members: [{peerURLs: ['" + peer + "://a:2']}]}}"
	}
	for name, c := range map[string]struct {
		spec, status string
		// running is the spec that the StatefulSet was rendered from, and volume is what an agent has found.
		running, volume string
		want            v1alpha1.PeerTLSState
	}{
		"the shortest manifest":            {want: "Enabled"},
		"insecure":                         {spec: "etcd: {insecure: true}", want: "Disabled"},
		"insecure beside tls":              {spec: "etcd: {insecure: true, tls: {}}", want: "Enabled"},
		"insecure is set later":            {spec: "etcd: {insecure: true}", status: closed, want: "Enabled"},
		"insecure is set before it forms":  {spec: "etcd: {insecure: true}", status: "peerTLS: Enabled", want: "Enabled"},
		"insecure is removed":              {status: open, want: "Disabled"},
		"no Secrets":                       {status: lacksSecrets, want: "Enabled"},
		"insecure for lack of Secrets":     {spec: "etcd: {insecure: true}", status: lacksSecrets, want: "Disabled"},
		"insecure after members have run":  {spec: "etcd: {insecure: true}", status: lacksSecrets + ", trusted: a", want: "Enabled"},
		"an upgrade":                       {status: "clusterID: a", running: "etcd: {}", want: "Disabled"},
		"an upgrade without a StatefulSet": {status: "clusterID: a", want: "Disabled"},
		"an upgrade with TLS":              {spec: "etcd: {tls: {}}", status: "clusterID: a", running: "etcd: {tls: {}}", want: "Enabled"},
		"a lost status":                    {status: "clusterID: a", running: "etcd: {tls: {}}", want: "Enabled"},
		"tls is added during an upgrade":   {spec: "etcd: {tls: {}}", status: "clusterID: a", running: "etcd: {}", want: "Preparing"},
		"tls is added":                     {spec: "etcd: {tls: {}}", status: open, want: "Preparing"},
		"tls is added for clients":         {spec: "etcd: {tls: {peers: false}}", status: open, want: "Disabled"},
		"tls is taken back in time":        {status: "clusterID: a, peerTLS: Preparing", want: "Disabled"},
		"tls is taken back too late":       {status: "clusterID: a, peerTLS: Switching", want: "Switching"},
		"tls is added to a shared cluster": {
			spec: "etcd: {tls: {}}", status: open + ", conditions: [{type: ClusterShared, status: 'True'}]", want: "Disabled",
		},
		"the snapshot decides":                  {spec: "etcd: {restoreFrom: {}}", want: ""},
		"the snapshot decides despite insecure": {spec: "etcd: {restoreFrom: {}, insecure: true}", status: "peerTLS: Enabled", want: "Enabled"},
		"an open cluster is joined":             {spec: joins("http", "http"), want: "Disabled"},
		"a closed cluster is joined":            {spec: joins("https", "https"), want: "Enabled"},
		"a join would open the client port":     {spec: joins("https", "http"), want: undecided},
		"a join would lock the clients out":     {spec: joins("http", "https"), want: undecided},
		"volumes are adopted closed":            {spec: adopts, want: "Enabled"},
		"adopted volumes are open":              {spec: adopts, status: closed, volume: plain, want: "Disabled"},
		"adopted volumes are closed":            {spec: adopts + ", etcd: {insecure: true}", status: open, volume: secure, want: "Enabled"},
		"adopted open volumes are closed":       {spec: adopts + ", etcd: {tls: {}}", status: closed, volume: plain, want: "Preparing"},
		"an adoption would open clients":        {spec: adopts, status: closed, volume: "[peerTLS=false clientTLS=true]", want: undecided},
		"insecure does not open clients": {
			spec: adopts + ", etcd: {insecure: true}", status: open, volume: "[peerTLS=false clientTLS=true]", want: undecided,
		},
		"insecure for a cluster that has data": {spec: "etcd: {insecure: true}", status: lacksSecrets + ", clusterID: a", want: "Enabled"},
		"insecure for an adoption without Secrets": {
			spec: adopts + ", etcd: {insecure: true}", status: lacksSecrets + ", clusterID: a", want: "Disabled",
		},
		"a volume after the adoption's start": {spec: adopts, status: closed + ", members: [{id: a}]", volume: plain, want: "Enabled"},
	} {
		t.Run(name, func(t *testing.T) {
			s := observedFrom(t, c.spec, c.status)
			if c.running != "" {
				s.Set = render.StatefulSet(render.Params{Names: observedFrom(t, c.running, "").Names}, 3)
			}
			if c.volume != "" {
				s.Pods = []corev1.Pod{podWithResult("ErrOtherProtocol: the reason " + c.volume + "\n")}
			}
			got, question := PeerTLS(s)
			if question != nil {
				got = undecided
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// While the status says Enabled, admission refuses the command that keeps such members as they are.
func TestUndecidedAdoptionRecordsThePeersProtocol(t *testing.T) {
	s := observedFrom(t, "storage: {adoptClusterID: a}", "clusterID: a, peerTLS: Enabled")
	s.Pods = []corev1.Pod{podWithResult("ErrOtherProtocol: the reason [peerTLS=false clientTLS=true]\n")}
	if got, undecided := PeerTLS(s); got != v1alpha1.PeerTLSDisabled || undecided == nil {
		t.Errorf("got %q and %v, want Disabled and a question", got, undecided)
	}
}
