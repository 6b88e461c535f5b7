package agent

import "testing"

func TestSELinuxLevelOf(t *testing.T) {
	for label, want := range map[string]string{
		"system_u:system_r:container_t:s0:c12,c34\x00": "s0:c12,c34",
		"system_u:system_r:container_t:s0:c1,c2\n":     "s0:c1,c2",
		"system_u:system_r:spc_t:s0-s0:c0.c1023\x00":   "s0-s0:c0.c1023",
		"system_u:system_r:pod_t:s0\x00":               "",
		"cri-containerd.apparmor.d (enforce)\n":        "",
		"kernel\x00":                                   "",
		"":                                             "",
	} {
		if got := seLinuxLevelOf([]byte(label)); got != want {
			t.Errorf("%q: got %q, want %q", label, got, want)
		}
	}
}
