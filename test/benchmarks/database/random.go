package database

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/google/uuid"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

var vocabulary = strings.Fields(`account address admin agent alert analytics api archive audit auth backend balance batch billing broker
bucket buffer cache campaign cart catalog channel checkout client collector connection consumer content coupon customer dashboard database
delivery device discovery document driver edge email endpoint engine export feature feed filter forecast fraud frontend gateway graph
history identity image import index ingest interval inventory invoice journal ledger level limit listener loader locale log mapper media
message metrics mobile model monitor network notify offer order partner payment pipeline planner policy pool portal price profile proxy
query queue ranking rate reader refund region render report request retry review route scanner schema search session shard shipping
storage stream supplier sync tax template tenant thread ticket timeout token topic trace upload user video wallet warehouse web worker`)

// random draws the parts of objects from a fixed seed.
type random struct {
	*rand.Rand
	stream *rand.ChaCha8
}

func newRandom() random {
	stream := rand.NewChaCha8([32]byte{})
	return random{rand.New(stream), stream}
}

// between includes both limits.
func (r random) between(least, most int) int { return least + r.IntN(most-least+1) }

func (r random) oneOf(choices ...string) string { return choices[r.IntN(len(choices))] }

func (r random) words(count int, separator string) string {
	words := make([]string, count)
	for i := range words {
		words[i] = r.oneOf(vocabulary...)
	}
	return strings.Join(words, separator)
}

func (r random) bytes(count int) []byte {
	data := make([]byte, count)
	_, _ = r.stream.Read(data) // It never fails.
	return data
}

func (r random) hex(digits int) string { return hex.EncodeToString(r.bytes(digits / 2)) }

func (r random) uid() types.UID { return types.UID(must(uuid.NewRandomFromReader(r.stream)).String()) }

func (r random) address() string {
	return fmt.Sprintf("10.%d.%d.%d", r.IntN(64), r.IntN(256), r.IntN(256))
}

func (r random) nodeName() string { return fmt.Sprintf("worker-%d.example.com", r.IntN(5000)) }

func (r random) version() string { return fmt.Sprintf("v%d.%d.%d", r.IntN(5), r.IntN(40), r.IntN(20)) }

func (r random) time() metav1.Time {
	return metav1.NewTime(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(r.Int64N(int64(90 * 24 * time.Hour)))))
}

// setting returns a value as a configuration file or an environment variable has it.
func (r random) setting() string {
	switch r.IntN(5) {
	case 0:
		return r.oneOf("true", "false", "info", "debug", "30s", "5m")
	case 1:
		return fmt.Sprint(r.IntN(10_000))
	case 2:
		return "https://" + r.words(2, ".") + ".example.com/" + r.words(2, "/")
	default:
		return r.words(r.between(1, 3), "-")
	}
}
