package casefile

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/standin"
)

// deep lists the fields that merge onto the defaults; the value says whether
// null stays in the merged map.
var deep = map[string]bool{"old": false, "new": false, "live": false, "user": false, "facts": false, "namespaceLabels": false, "patch": true}

func mergeCase(defaults, own map[string]any) map[string]any {
	merged := maps.Clone(defaults)
	if merged == nil {
		merged = map[string]any{}
	}
	// A case's file replaces the default object, and either kind of message replaces the other.
	for field, replaced := range map[string]string{"oldFile": "old", "newFile": "new", "message": "messageContains", "messageContains": "message"} {
		if own[field] != nil {
			delete(merged, replaced)
		}
	}
	for field, value := range own {
		keepNull, isDeep := deep[field]
		switch {
		case value == nil:
			delete(merged, field)
		case isDeep:
			merged[field] = overlay(merged[field], value, keepNull)
		default:
			merged[field] = value
		}
	}
	return merged
}

func buildCase(form caseForm, defaults, own map[string]any, src manifestfile.Source, file *File) (*Case, error) {
	merged := mergeCase(defaults, own)
	c := &Case{
		Name: form.Name, At: src.Position(src.Own), Fires: form.Fires == nil || *form.Fires, Source: src,
		Operation:   cel.Operation(manifestfile.Text(merged["operation"])),
		Subresource: manifestfile.Text(merged["subresource"]),
		Resource:    manifestfile.Text(merged["resource"]),
		Controller:  merged["controller"] == true,
		DryRun:      merged["dryRun"] == true,
		Raw:         merged["raw"] == true,
		Warnings:    texts(merged["warnings"]),
		Allow:       grants(merged["allow"]),
		User:        DefaultUser,
	}
	c.Old, _ = merged["old"].(map[string]any)
	c.New, _ = merged["new"].(map[string]any)
	c.Patch, _ = merged["patch"].(map[string]any)
	c.Options, _ = merged["options"].(map[string]any)
	c.Live, _ = merged["live"].(map[string]any)
	reservations, _ := merged["reservations"].([]any)
	for _, item := range reservations {
		fields, _ := item.(map[string]any)
		c.Reservations = append(c.Reservations, cel.Reservation{Member: manifestfile.Text(fields["member"]), Description: manifestfile.Text(fields["description"])})
	}
	if user, ok := merged["user"].(map[string]any); ok {
		setUser(c, user)
	}
	var err error
	c.Expect, err = readExpect(merged, file.Rule, src)
	if annotations, ok := merged["auditAnnotations"].(map[string]any); ok {
		c.AuditAnnotations = map[string]string{}
		for key, value := range annotations {
			c.AuditAnnotations[key] = manifestfile.Text(value)
		}
	}
	return c, errors.Join(checkCase(c, file.Kind == standin.PolicyKind), err, c.readCluster(merged))
}

// setUser replaces the parts of the default user that the case names.
func setUser(c *Case, user map[string]any) {
	if name := manifestfile.Text(user["name"]); name != "" {
		c.User.Username = name
	}
	if groups := texts(user["groups"]); groups != nil {
		c.User.Groups = groups
	}
	c.User.UID = manifestfile.Text(user["uid"])
	extra, _ := user["extra"].(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(extra)) {
		if c.User.Extra == nil {
			c.User.Extra = map[string]authenticationv1.ExtraValue{}
		}
		c.User.Extra[key] = texts(extra[key])
	}
}

// checkCase lets the case of a policy have any subresource, and the operation CONNECT.
func checkCase(c *Case, ofPolicy bool) error {
	var problems []error
	if c.Name == "" {
		problems = append(problems, c.Source.Errorf(c.At, "name: a case needs a name"))
	}
	if !ofPolicy && !slices.Contains(cel.Subresources(), c.Subresource) {
		problems = append(problems, c.Source.Errorf(c.Source.At("subresource"),
			"subresource: %q is unknown; must be status, scale or resize", c.Subresource))
	}
	if !ofPolicy && c.AuditAnnotations != nil {
		problems = append(problems, c.Source.Errorf(c.Source.At("auditAnnotations"), "auditAnnotations: can be set only in the case of a policy"))
	}
	if problem := operationProblem(c); problem != "" && !(ofPolicy && c.Operation == Connect && c.New != nil) {
		problems = append(problems, c.Source.Errorf(c.Source.At("operation"), "%s", problem))
	} else {
		c.Operation = operationOf(c)
	}
	if _, user := manifestfile.Child(c.Source.Own, "user"); user != nil && c.Controller {
		problems = append(problems, c.Source.Errorf(c.Source.At("user"), "user: cannot be set together with controller: true"))
	}
	return errors.Join(problems...)
}

// Connect is the operation of kubectl exec, attach and port-forward.
const Connect cel.Operation = "CONNECT"

func operationProblem(c *Case) string {
	changed := c.New != nil || c.Patch != nil
	switch c.Operation {
	case "":
		switch {
		case c.Old != nil && !changed:
			return "operation: the case has only old; add new or patch, or set operation: DELETE"
		case c.Old == nil && c.New == nil:
			return "old: the case has no object"
		}
	case cel.Create:
		if c.Old == nil && c.New == nil {
			return "operation: CREATE needs new, or old to take the object from"
		}
	case cel.Update:
		if c.Old == nil || !changed {
			return "operation: UPDATE needs old, and new or patch"
		}
	case cel.Delete:
		if c.Old == nil {
			return "operation: DELETE needs old"
		}
	default:
		return fmt.Sprintf("operation: %q is unknown; must be CREATE, UPDATE or DELETE", c.Operation)
	}
	return ""
}

func operationOf(c *Case) cel.Operation {
	switch {
	case c.Operation != "":
		return c.Operation
	case c.Old != nil:
		return cel.Update
	}
	return cel.Create
}

// overlay merges a case's value onto the default's. Maps merge deeply, all else
// replaces. A null in top removes the field, or stays where keepNull is set: a
// JSON merge patch needs it.
func overlay(base, top any, keepNull bool) any {
	topMap, ok := top.(map[string]any)
	if !ok {
		return top
	}
	baseMap, _ := base.(map[string]any)
	merged := make(map[string]any, len(baseMap)+len(topMap))
	maps.Copy(merged, baseMap)
	for key, value := range topMap {
		if value == nil && !keepNull {
			delete(merged, key)
			continue
		}
		merged[key] = overlay(merged[key], value, keepNull)
	}
	return merged
}

// mergePatch applies a JSON merge patch (RFC 7396) to a copy of the object.
func mergePatch(object, patch map[string]any) map[string]any {
	merged, _ := overlay(runtime.DeepCopyJSON(object), patch, false).(map[string]any)
	return runtime.DeepCopyJSON(merged)
}

// DefaultNow is the variable now in a case that does not set it.
var DefaultNow = time.Date(2030, time.January, 1, 12, 0, 0, 0, time.UTC)

// factsForm is a case's facts as they are written.
type factsForm struct {
	Voters             int64    `json:"voters"`
	HealthyVoters      int64    `json:"healthyVoters"`
	Operations         []string `json:"operations"`
	LastVerifiedBackup any      `json:"lastVerifiedBackup"`
}

// readCluster reads the fields of a case that describe the cluster.
func (c *Case) readCluster(merged map[string]any) error {
	facts, _ := merged["facts"].(map[string]any)
	c.Facts.Voters, _ = facts["voters"].(int64)
	c.Facts.HealthyVoters, _ = facts["healthyVoters"].(int64)
	c.Facts.Operations = texts(facts["operations"])
	c.NamespaceLabels = map[string]string{}
	labels, _ := merged["namespaceLabels"].(map[string]any)
	for key, value := range labels {
		c.NamespaceLabels[key] = fmt.Sprint(value)
	}
	if params, ok := merged["params"].([]any); ok {
		c.Params = []map[string]any{}
		for _, param := range params {
			object, _ := param.(map[string]any)
			c.Params = append(c.Params, object)
		}
	}
	return errors.Join(c.readTime(&c.Now, merged["now"], "now"), c.readTime(&c.Facts.LastVerifiedBackup, facts["lastVerifiedBackup"], "facts", "lastVerifiedBackup"))
}

func (c *Case) readTime(into *time.Time, value any, path ...string) (err error) {
	if value == nil {
		return nil
	}
	if *into, err = time.Parse(time.RFC3339, manifestfile.Text(value)); err != nil {
		return c.Source.Errorf(c.Source.At(path...), "%s: must be a time such as 2030-01-01T12:00:00Z", Joined(path))
	}
	return nil
}
