package doctor

import (
	"reflect"
	"strings"
	"testing"
)

func TestJudgePeople(t *testing.T) {
	const override, change = `{apiGroups: [quorate.dev], resources: [talosclusters], verbs: [override]}`, `{apiGroups: [quorate.dev], resources: [talosmachines], verbs: [delete]}`
	const nobodyRestores, nobodyDrains = "RBAC allows only administrators to restore clusters", "RBAC allows only administrators to trigger Node drains and backups"
	for _, tc := range []struct {
		name, rbac string
		want       []string // STATE SEEN
	}{
		{"nobody", "{}", []string{"ok " + nobodyRestores, "ok " + nobodyDrains}},
		{"a person in a namespace", here("factory", override), []string{"ok RBAC allows User alice in factory to restore clusters", "ok " + nobodyDrains}},
		{"a program everywhere", grant("ServiceAccount", "bot", change), []string{"ok " + nobodyRestores, "ok RBAC allows ServiceAccount ci/bot in all namespaces to trigger Node drains and backups"}},
		{"everybody", grant("Group", `"system:authenticated"`, override), []string{"failed RBAC allows Group system:authenticated in all namespaces to restore clusters", "ok " + nobodyDrains}},
		{"a role that joins edit", `ClusterRoles: [{metadata: {name: edit}, rules: [` + change + `]}]`,
			[]string{"failed anyone with the ClusterRole edit in a namespace may trigger Node drains and backups from that namespace", "ok " + nobodyRestores, "ok " + nobodyDrains}},
		{"who may only look", grant("User", "alice", `{apiGroups: [quorate.dev], resources: ["*"], verbs: [get, list, watch]}`), []string{"ok " + nobodyRestores, "ok " + nobodyDrains}},
	} {
		var got []string
		for _, f := range JudgePeople(rbacOf(t, tc.rbac), DefaultNames()) {
			got = append(got, string(f.State)+" "+f.Seen)
			if f.State != OK && !strings.Contains(f.Remedy, "Remove the ") {
				t.Errorf("%s: %q has no remedy", tc.name, f.Seen)
			}
		}
		if !reflect.DeepEqual(got, tc.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", tc.name, got, tc.want)
		}
	}
}

func TestKubeadmsAdministratorsAreBuiltIn(t *testing.T) {
	r := rbacOf(t, `
ClusterRoles: [{metadata: {name: cluster-admin}, rules: [{apiGroups: ["*"], resources: ["*"], verbs: ["*"]}]}]
ClusterRoleBindings:
- metadata: {name: "kubeadm:cluster-admins"}
  roleRef: {kind: ClusterRole, name: cluster-admin}
  subjects: [{kind: Group, name: "kubeadm:cluster-admins"}, {kind: Group, name: "system:nodes"}]`)
	if got := JudgeIdentity(r, DefaultNames()); len(got) != 1 || !strings.HasPrefix(got[0].Seen, "Group system:nodes may") {
		t.Errorf("got %+v, want only the added group", got)
	}
	if got := JudgePeople(r, DefaultNames())[0].Seen; got != "RBAC allows Group system:nodes in all namespaces to restore clusters" {
		t.Errorf("got %q, want only the added group", got)
	}
}
