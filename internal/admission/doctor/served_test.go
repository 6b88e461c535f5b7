package doctor

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestServedKindsFollowTheFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"--verbose":                              "admissionrules etcds externaletcds externaletcdbackups talosclusters",
		"--verbose --disable-etcd":               "admissionrules externaletcdbackups talosclusters",
		"--disable-etcd=false --disable-talos":   "admissionrules etcds externaletcds externaletcdbackups",
		"--disable-etcd --disable-talos":         "admissionrules",
		"--disable-etcd --role external-backups": "externaletcdbackups",
	} {
		c := confinementOf(corev1.Container{Args: strings.Fields("manager " + flags)})
		all := []string{"admissionrules", "etcds", "externaletcds", "externaletcdbackups", "talosclusters"}
		if got := strings.Join(slices.DeleteFunc(all, func(resource string) bool { return !c.serves(resource) }), " "); got != want {
			t.Errorf("%s: got %s, want %s", flags, got, want)
		}
	}
}
