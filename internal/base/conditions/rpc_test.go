package conditions

import "testing"

func TestWithoutRPC(t *testing.T) {
	const refusedByGRPC = `rpc error: code = DeadlineExceeded desc = latest balancer error: connection error: desc = "transport: Error while dialing: dial tcp 10.244.1.7:2379: connect: connection refused"`
	for text, want := range map[string]string{
		"no answer (" + refusedByGRPC + ").":                                  "no answer (dial tcp 10.244.1.7:2379: connect: connection refused).",
		`resize volume "pv-1": rpc error: code = OutOfRange desc = too large`: `resize volume "pv-1": too large`,
		"Removed member main-2.":                                              "Removed member main-2.",
	} {
		if got := WithoutRPC(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
