package diagnose

import (
	"regexp"
	"strconv"
	"strings"
)

var (
	rpcPrefix    = regexp.MustCompile(`rpc error: (code = \S+ desc = )?|latest balancer error: |last connection error: `)
	rpcTransport = regexp.MustCompile(`connection error: desc = "(?:transport: )?(?:Error while dialing: )?((?:[^"\\]|\\.)*)"`)
)

// WithoutRPC removes gRPC's wrapping from the errors that a message quotes, and keeps their causes.
// The kubelet, CSI drivers, the API server, etcd and the agents all pass such errors on.
func WithoutRPC(text string) string {
	return rpcTransport.ReplaceAllString(rpcPrefix.ReplaceAllString(text, ""), "$1")
}

// WithPeriod ends a text with a period.
func WithPeriod(text string) string {
	if text == "" || strings.HasSuffix(text, ".") {
		return text
	}
	return text + "."
}

// Sentences joins the texts that are not empty, and ends each with a period.
func Sentences(texts ...string) string {
	var out []string
	for _, text := range texts {
		if text != "" {
			out = append(out, WithPeriod(text))
		}
	}
	return strings.Join(out, " ")
}

// Count returns a number with its noun, such as "1 member" or "3 members".
func Count[N int | int32](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return strconv.Itoa(int(n)) + " " + noun
}
