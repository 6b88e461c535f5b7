package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
)

// ruleSet is a side of a comparison of AdmissionRules.
type ruleSet struct{ name, manifest string }

// ruleComparisons are selected by their keys on the command line.
var ruleComparisons = map[string][2]ruleSet{
	"own-rules":  {{"100 own rules", hundredRules(0)}, {"no own rules", ""}},
	"exceptions": {{"five exceptions on each rule", hundredRules(5)}, {"the same rules without exceptions", hundredRules(0)}},
}

// applying are the expressions of the five rules that judge the PATCH.
var applying = []string{
	"self.spec.replicas % 2 == 1",
	"self.metadata.?labels[?'turn'].hasValue()",
	"self.spec.replicas >= oldSelf.spec.replicas || 'admins' in request.userInfo.groups",
	"now < timestamp('2100-12-20T00:00:00Z') || self.spec == oldSelf.spec",
	"self.spec.etcd.bootstrapWithExistingCluster.members.all(m, m.peerURLs.all(u, u.startsWith('https://')))",
}

// hundredRules has five rules that apply, 45 for Etcds in other namespaces, and 50 for another kind.
func hundredRules(exceptionsOnEach int) string {
	var all, exceptions []string
	for i := range exceptionsOnEach {
		exceptions = append(exceptions, fmt.Sprintf("{name: team-%d, reason: A launch, expires: '2100-01-01T00:00:00Z', "+
			"users: [user-%[1]d], groups: [team-%[1]d], namespaces: [team-%[1]d], names: [orders]}", i))
	}
	for i := range 100 {
		spec := "resource: etcdbackups, expression: self.spec.retention > 1"
		if i < len(applying) {
			spec = fmt.Sprintf("resource: etcds, expression: %q", applying[i])
		} else if i < 50 {
			spec = fmt.Sprintf("resource: etcds, expression: 'false', namespaceSelector: {matchLabels: {team: team-%d}}", i)
		}
		if len(exceptions) > 0 {
			spec += ", exceptions: [" + strings.Join(exceptions, ", ") + "]"
		}
		all = append(all, fmt.Sprintf("{apiVersion: quorate.dev/v1alpha1, kind: AdmissionRule, metadata: {name: rule-%d}, spec: {%s, message: Refused.}}", i, spec))
	}
	return strings.Join(all, "\n---\n")
}

// benchOwnRules alternates between two control planes, because a webhook loads every rule of its
// cluster. They swap roles halfway, which cancels any difference between them.
func benchOwnRules(ctx context.Context, sets [2]ruleSet, out io.Writer) (err error) {
	var worlds []*world.World
	var sides []*side
	for range 2 {
		w, failure := world.Start(ctx, world.Options{Without: []cel.Layer{cel.LayerCRD, cel.LayerVAP}})
		if failure != nil {
			return failure
		}
		defer func() { err = errors.Join(err, w.Stop()) }()
		all, failure := newSides(w)
		if failure != nil {
			return failure
		}
		if err := all[0].prepare(ctx, w); err != nil {
			return err
		}
		worlds, sides = append(worlds, w), append(sides, all[0])
	}
	result := []*side{{Name: sets[0].name}, {Name: sets[1].name}}
	for range 2 {
		for i, set := range sets {
			if err := replaceRules(ctx, worlds[i], sides[i], set.manifest); err != nil {
				return err
			}
		}
		fmt.Fprintln(os.Stderr, "measuring PATCH …")
		if err := measureSides(ctx, sides, patches); err != nil {
			return err
		}
		for i, s := range sides {
			result[i].Micros, s.Micros = append(result[i].Micros, s.Micros...), nil
		}
		slices.Reverse(worlds)
		slices.Reverse(sides)
	}
	return json.NewEncoder(out).Encode(result)
}

// replaceRules returns once the webhook enforces the rules of the manifest, and no others.
func replaceRules(ctx context.Context, w *world.World, s *side, manifest string) error {
	if err := errors.Join(kubectl(ctx, w, "delete", "admissionrules", "--all", "--wait=false"), awaitRules(ctx, s, false)); err != nil {
		return err
	}
	if manifest == "" {
		return nil
	}
	if err := w.Apply(ctx, manifest); err != nil {
		return err
	}
	return errors.Join(kubectl(ctx, w, "wait", "--for=condition=Ready", "admissionrules", "--all", "--timeout=2m"), awaitRules(ctx, s, true))
}

func kubectl(ctx context.Context, w *world.World, args ...string) error {
	result, err := w.Kubectl(ctx, world.Admin, "", args...)
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("kubectl %s: %w: %s", args[0], cluster.ErrRefused, result.Stderr)
	}
	return err
}

// awaitRules waits until the removal of a label is refused, or admitted.
func awaitRules(ctx context.Context, s *side, enforced bool) error {
	return cluster.Until(ctx, "the rules", func(ctx context.Context) error {
		err := s.request(s.person, `{"metadata":{"labels":null}}`).Param("dryRun", "All").Do(ctx).Error()
		if refused := err != nil && strings.Contains(err.Error(), "(rule-1)"); refused != enforced {
			return fmt.Errorf("refused is %t: %w", refused, cmp.Or(err, errAdmitted))
		}
		return nil
	})
}

var errAdmitted = errors.New("the request was admitted")
