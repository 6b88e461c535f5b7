package doctor

import (
	"context"
	"fmt"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/quorate/quorate/internal/base/conditions"
)

// reaching are the rights over Quorate's own objects that reach beyond a namespace, as
// docs/operate/security.md has them.
func reaching() []Power {
	change := []string{"create", "update", "patch", "delete"}
	return []Power{
		{What: "restore clusters", by: []rbacv1.PolicyRule{allow("quorate.dev", []string{"etcds", "talosclusters"}, []string{"override"})}},
		{What: "trigger Node drains and backups", by: []rbacv1.PolicyRule{
			allow("quorate.dev", []string{"talosclusters", "talosmachines", "talosetcdbackups", "externaletcdbackups"}, change)}},
	}
}

// forNamespaces are the roles that Kubernetes has for people of a namespace. Others are
// joined to them by a label.
var forNamespaces = []string{"view", "edit", "admin"}

func checkPeople(ctx context.Context, c Config) []Finding {
	var unseen []Finding
	api := c.Kube.RbacV1()
	const everywhere = " in all namespaces"
	r := RBAC{
		ClusterRoles:        listed(ctx, c, &unseen, "clusterroles", "", api.ClusterRoles().List).Items,
		ClusterRoleBindings: listed(ctx, c, &unseen, "clusterrolebindings", "", api.ClusterRoleBindings().List).Items,
		Roles:               listed(ctx, c, &unseen, "roles", everywhere, api.Roles("").List).Items,
		RoleBindings:        listed(ctx, c, &unseen, "rolebindings", everywhere, api.RoleBindings("").List).Items,
	}
	found := JudgePeople(r, c.Names)
	if len(unseen) > 0 { // then that nobody was found says nothing
		found = slices.DeleteFunc(found, func(f Finding) bool { return f.State == OK })
	}
	return append(unseen, found...)
}

// JudgePeople tells who may do what reaches beyond a namespace. That somebody may is what
// the roles are for; that everybody does who edits a namespace is a mistake.
func JudgePeople(r RBAC, n Names) []Finding {
	var findings, holders []Finding
	for _, p := range reaching() {
		for _, role := range r.ClusterRoles {
			if slices.Contains(forNamespaces, role.Name) && slices.ContainsFunc(role.Rules, p.grantedBy) {
				findings = append(findings, Finding{Failed, fmt.Sprintf("anyone with the ClusterRole %s in a namespace may %s from that namespace", role.Name, p.What),
					"Remove the label rbac.authorization.k8s.io/aggregate-to-" + role.Name +
						" from the ClusterRole that grants this permission, and bind that ClusterRole only to the users who need it."})
			}
		}
		names := r.holders(p, n)
		text := "only administrators"
		if len(names) > 0 {
			text = conditions.List(names, mostNamed)
		}
		state, remedy := OK, ""
		if slices.ContainsFunc(everybody, func(group string) bool { return slices.Contains(names, "Group "+group+" in all namespaces") }) {
			state, remedy = Failed, "Remove the group from the binding."
		}
		holders = append(holders, Finding{state, fmt.Sprintf("RBAC allows %s to %s", text, p.What), remedy})
	}
	return append(findings, holders...)
}

// holders are those whom somebody has given a power, with where they have it.
func (r RBAC) holders(p Power, n Names) (names []string) {
	for _, b := range r.bindings() {
		if !slices.ContainsFunc(r.rules(b.role, b.namespace), p.grantedBy) {
			continue
		}
		where := " in all namespaces"
		if b.namespace != "" {
			where = " in " + b.namespace
		}
		for _, s := range b.subjects {
			if s.Kind == rbacv1.ServiceAccountKind && s.Namespace == "" {
				s.Namespace = b.namespace
			}
			if name := subjectName(s) + where; !isController(s, n) &&
				!kubernetesOwn(Grant{Subject: s, BuiltIn: b.isBuiltInFor(s)}) && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}

const mostNamed = 10
