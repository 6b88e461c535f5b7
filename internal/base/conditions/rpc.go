package conditions

import "regexp"

var (
	rpcPrefix    = regexp.MustCompile(`rpc error: (code = \S+ desc = )?|latest balancer error: |last connection error: `)
	rpcTransport = regexp.MustCompile(`connection error: desc = "(?:transport: )?(?:Error while dialing: )?((?:[^"\\]|\\.)*)"`)
)

// WithoutRPC removes gRPC's wrapping from the errors that a message quotes, and keeps their causes.
// The kubelet, CSI drivers, the API server, etcd and the agents all pass such errors on.
func WithoutRPC(text string) string {
	return rpcTransport.ReplaceAllString(rpcPrefix.ReplaceAllString(text, ""), "$1")
}
