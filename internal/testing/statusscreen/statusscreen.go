// Package statusscreen checks the output of quorate status NAME.
package statusscreen

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate/report"
	"github.com/quorate/quorate/internal/operate/report/terminal"
)

// Of returns what quorate status prints for the first cluster of an inventory.
func Of(in report.Inventory) string {
	manager := report.Manager{State: report.ManagerRunning, Step: v1alpha1.ProblemStep{Text: "Running."}}
	return terminal.Screen(report.StatusOf(&in, manager).Clusters[0], manager, terminal.Width)
}

// OfTalos is Of for an object of a TalosCluster that reports nothing itself.
func OfTalos(o client.Object) string {
	var in report.Inventory
	var cluster v1alpha1.LocalRef
	switch o := o.(type) {
	case *v1alpha1.TalosMachine:
		in.Machines.Items, cluster = append(in.Machines.Items, *o), o.Spec.ClusterRef
	case *v1alpha1.TalosEtcdBackup:
		in.Backups.Items, cluster = append(in.Backups.Items, *o), o.Spec.ClusterRef
	case *v1alpha1.TalosOperation:
		in.Operations.Items, cluster = append(in.Operations.Items, *o), o.Spec.ClusterRef
	}
	in.Clusters.Items = []v1alpha1.TalosCluster{{
		ObjectMeta: metav1.ObjectMeta{Namespace: o.GetNamespace(), Name: cluster.Name},
		Status:     v1alpha1.TalosClusterStatus{Conditions: []metav1.Condition{{Type: v1alpha1.ConditionQuorate, Status: metav1.ConditionTrue}}},
	}}
	return Of(in)
}

// Check fails the test unless the output has at most 30 lines of 100 columns, reaches each problem's first step within three
// lines, has the texts wherever its lines break, and has a command with the given beginning on lines of its own.
// It returns that command as a shell reads it.
func Check(t testing.TB, output, beginning string, texts ...string) (command string) {
	t.Helper()
	lines := strings.Split(strings.TrimSuffix(output, "\n"), "\n")
	t.Logf("the status has %d lines:\n%s", len(lines), output)
	if len(lines) > 30 || slices.ContainsFunc(lines, func(line string) bool { return utf8.RuneCountInString(line) > 100 }) {
		t.Error("the status does not fit into 30 lines of 100 columns")
	}
	for paragraph := range strings.SplitSeq(output, "\n\n") {
		lead, _, _ := strings.Cut(strings.TrimSpace(paragraph), "\n  1. ")
		lead, _, _ = strings.Cut(lead, "\nAdd --") // This note on stderr is for the whole screen, and follows the last problem.
		if strings.HasPrefix(lead, "Problem: ") && strings.Count(lead, "\n") >= 3 {
			t.Errorf("a problem takes more than three lines before its first step:\n%s", lead)
		}
	}
	for _, text := range texts {
		if !strings.Contains(words(pasted(output)), words(text)) {
			t.Errorf("the status lacks %q", text)
		}
	}
	for _, command := range Commands(output) {
		if strings.HasPrefix(command, beginning) {
			return command
		}
	}
	t.Errorf("the status has no command that begins with %q", beginning)
	return ""
}

// commandLine matches the indentation of a command, which differs from that of a step's continued text.
var commandLine = regexp.MustCompile(`(?m)^( {4}| {7,})(kubectl|quorate|talosctl|etcdctl) .*`)

// Commands returns the commands that have lines of their own, as a shell reads them.
func Commands(output string) (commands []string) {
	for _, line := range commandLine.FindAllString(pasted(output), -1) {
		commands = append(commands, screen.Line(line))
	}
	return commands
}

func pasted(output string) string { return strings.ReplaceAll(output, "\\\n", "") }

// words drops the punctuation that changes when a command is taken out of its sentence.
func words(text string) string {
	return screen.Line(strings.NewReplacer("(", "", ")", "", ":", "", ".", "", ",", "").Replace(text))
}
