// Package terminal formats the status of clusters as text.
package terminal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate/report"
)

// Width is the most columns that the screen of one cluster takes.
const Width = 100

// labelWidth is the width of the column that names the facts.
const labelWidth = 10

// Screen describes one cluster. The problems come last, where they stay visible on a small terminal.
func Screen(c report.Cluster, manager report.Manager, width int) string {
	rows := screen.Wrap(sanitize(fmt.Sprintf("%s %s/%s: %s", c.Kind, c.Namespace, c.Name, c.Label)), "  ", width)
	fact := func(label string, steps ...v1alpha1.ProblemStep) {
		for _, step := range steps {
			for _, row := range wrapStep(step, width-labelWidth) {
				rows, label = append(rows, fmt.Sprintf("%-*s%s", labelWidth, label, row)), ""
			}
		}
	}
	fact("Manager:", manager.Step)
	fact("Quorum:", conditions.Do(describeQuorum(c))...)
	fact("Protects:", conditions.Do(c.Protection)...)
	fact("Connect:", conditions.Do(describeConnection(c.Connection))...)
	fact("Database:", conditions.Do(describeSpace(c.Space))...)
	fact("Restore:", conditions.Do(describeLoss(c))...)
	fact("Running:", c.Work...)
	if len(c.MemberStates) > 0 {
		rows = append(rows, "", memberTable(c.MemberStates, c.HasPods()))
	}
	return strings.Join(slices.Concat(rows, overrideRows(c, width), problemRows(c, width)), "\n") + "\n"
}

func describeQuorum(c report.Cluster) string {
	switch {
	case c.ExternalEtcd != "":
		return "See ExternalEtcd " + c.ExternalEtcd + "."
	case c.IsExternal:
		return "Quorate only backs up this cluster, and does not report its members."
	case c.MayFail != nil:
		return fmt.Sprintf("Healthy voters: %d of %d. Voter failures tolerated: %d.", c.Count.Healthy, c.Count.Voters, *c.MayFail)
	case c.Quorate == metav1.ConditionUnknown:
		return "Unknown."
	case c.IsStopped(), c.Quorate == metav1.ConditionTrue:
		return c.Why
	case c.Count.Voters == 0:
		return "None. etcd has not reported any members."
	}
	return fmt.Sprintf("Too few voters respond to the manager. Voters needed: %d of %d.", c.Count.Quorum, c.Count.Voters)
}

func describeConnection(c *v1alpha1.Connection) string {
	switch {
	case c == nil:
		return ""
	case c.SecretName != "":
		return fmt.Sprintf("%s, with the certificates in Secret %s.", c.Endpoint, c.SecretName)
	case strings.HasPrefix(string(c.Endpoint), "https://"):
		return fmt.Sprintf("%s, with your own certificates.", c.Endpoint)
	}
	return fmt.Sprintf("%s, without TLS.", c.Endpoint)
}

func describeSpace(s report.Space) string {
	if s.Size == 0 {
		return ""
	}
	text := format.Bytes(s.Size)
	if s.Quota > 0 {
		text += fmt.Sprintf(" of %s (%d%%)", format.Bytes(s.Quota), 100*s.Size/s.Quota)
	}
	if s.InUse > 0 {
		text += ", " + format.Bytes(s.InUse) + " in use"
	}
	return text + "."
}

func describeLoss(c report.Cluster) string {
	if p := c.RestorePoint; !p.Time.IsZero() {
		loses := "Would lose"
		if p.NeedsLatest {
			loses = "With --latest, would lose"
		}
		return fmt.Sprintf("%s the writes of the last %s (after %s, backup %s).", loses, age(p.Time), p.Time.Format(time.RFC3339), p.Backup)
	}
	return whyNoRestorePoint(c) + "."
}

func whyNoRestorePoint(c report.Cluster) string {
	switch {
	case len(c.Backups) == 0:
		return c.NoBackup
	case slices.ContainsFunc(c.Backups, func(b report.Backup) bool { return len(b.Newest) > 0 }):
		return "Unknown"
	}
	return "No snapshot"
}

func age(t time.Time) string { return report.FormatDuration(report.Now().Sub(t)) }

func memberTable(members []report.MemberState, withPods bool) string {
	rows := [][]string{{"MEMBER", "STATE", "ROLE", "VERSION", "DATABASE", "POD"}}
	for _, m := range members {
		role, size := string(m.Role), ""
		if m.IsLeader {
			role = "leader"
		}
		if m.DatabaseSize > 0 {
			size = format.Bytes(m.DatabaseSize)
		}
		rows = append(rows, []string{cmp.Or(m.Name, string(m.ID)), m.State, role, string(m.Version), size, m.Pod})
	}
	if !withPods {
		for i, row := range rows {
			rows[i] = row[:len(row)-1]
		}
	}
	return table(rows)
}

// maxNote is the width of a cluster's first problem or activity in the list.
const maxNote = 40

// List has one line for each cluster.
func List(clusters []report.Cluster, withNamespaces bool) string {
	rows := [][]string{{"NAMESPACE", "NAME", "KIND", "STATE", "TOLERATES", "RESTORE LOSES", "NOTE"}}
	for _, c := range clusters {
		tolerates, loses := "", whyNoRestorePoint(c)
		if c.MayFail != nil {
			tolerates = fmt.Sprint(*c.MayFail)
		}
		if !c.RestorePoint.Time.IsZero() {
			loses = age(c.RestorePoint.Time)
		}
		rows = append(rows, []string{c.Namespace, c.Name, c.Kind, c.Label, tolerates, loses, noteOf(c)})
	}
	if !withNamespaces {
		for i := range rows {
			rows[i] = rows[i][1:]
		}
	}
	return table(rows) + "\n"
}

func noteOf(c report.Cluster) string {
	var notes []string
	if len(c.Problems) > 0 {
		notes = append(notes, format.Count(len(c.Problems), "problem: ", "problems: ")+format.Abbreviate(c.Problems[0].Title, maxNote))
	} else if len(c.Running) > 0 {
		notes = append(notes, format.Abbreviate(c.Running[0], maxNote))
	}
	if gap := c.ProtectionGap(); gap != "" && (len(c.Problems) == 0 || c.Problems[0].Title != gap) {
		notes = append(notes, gap)
	}
	if len(c.Overrides) > 0 {
		notes = append(notes, format.Count(len(c.Overrides), "override", "overrides"))
	}
	return strings.Join(notes, "; ")
}

func table(rows [][]string) string {
	var out strings.Builder
	t := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	for _, cells := range rows {
		for i, cell := range cells {
			cells[i] = cmp.Or(sanitize(cell), "-")
		}
		fmt.Fprintln(t, strings.Join(cells, "\t"))
	}
	_ = t.Flush() // A strings.Builder never fails.
	return strings.TrimSuffix(out.String(), "\n")
}
