package diagnose

import "testing"

const refusedByGRPC = `rpc error: code = DeadlineExceeded desc = latest balancer error: connection error: desc = "transport: Error while dialing: dial tcp 10.244.1.7:2379: connect: connection refused"`

func TestCallFailure(t *testing.T) {
	for text, want := range map[string]string{
		"":            "",
		refusedByGRPC: "the connection was refused",
		"move leadership: rpc error: code = DeadlineExceeded desc = context deadline exceeded":                                                                    "the request timed out",
		`connection error: desc = "transport: authentication handshake failed: tls: failed to verify certificate: x509: certificate signed by unknown authority"`: "a TLS certificate is signed by an untrusted CA",
		"defragment: rpc error: code = Unknown desc = write /var/lib/etcd/data/member/snap/db.tmp: no space left on device":                                       "no space left on device",
		"rpc error: code = Unavailable desc = etcdserver: no leader":                                                                                              "no leader",
		"list: see the log\nsee the log":  "see the log",
		"it has raised the alarm CORRUPT": "it has raised the alarm CORRUPT",
	} {
		if got := CallFailure(text); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
