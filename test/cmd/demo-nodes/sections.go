//go:build linux

package main

import (
	"fmt"

	"github.com/quorate/quorate/test/harness/world/script"
)

// sections are what is shown. Each action before a command must come true, or it ends there.
func (s *stage) sections(version string) []script.Section {
	sections := []script.Section{
		{
			Title: "Install", Line: "One command installs Quorate on a five-node cluster.",
			Steps: []script.Step{
				{Name: "install", Command: "kubectl apply -k " + folder, Want: says("deployment.apps/quorate-manager created")},
				{Name: "the manager is running", Command: "kubectl -n quorate-system rollout status deployment/quorate-manager", Want: says("successfully rolled out")},
			},
		},
		{
			Title: "A first Etcd", Line: "A minimal Etcd needs no certificates, zones or other settings.",
			Steps: []script.Step{
				{Name: "create", Command: "kubectl apply -f -", Input: manifest(version, 3), Want: says("orders created")},
				{
					Name: "three members, each on its own node", Before: []script.Action{s.healthy(3)},
					Command: "kubectl get pods -o wide", Want: says("orders-0", "orders-1", "orders-2"),
				},
			},
		},
		{
			Title: "Scale out and in", Line: "Change spec.replicas to resize the cluster. A change that conflicts with one in progress is refused.",
			Steps: []script.Step{
				{Name: "scale out", Before: []script.Action{s.writes()}, Command: "kubectl scale etcd orders --replicas=5", Want: says("scaled")},
				{
					Name: "scale in while members are joining", Before: []script.Action{s.changing()},
					Command: "kubectl scale etcd orders --replicas=3", Want: refused("scale-in-blocked"),
				},
				{Name: "five members", Before: []script.Action{s.healthy(5)}, Command: "kubectl get etcd orders", Want: says(quorate(5))},
				{Name: "scale in", Command: "kubectl scale etcd orders --replicas=3", Want: says("scaled")},
				{
					Name: "scale out while members are leaving", Before: []script.Action{s.changing()},
					Command: "kubectl apply -f -", Input: manifest(version, 5), Want: refused("scale-out-blocked"),
				},
				{Name: "the removed members' PVCs are deleted", Before: []script.Action{s.healthy(3)}, Command: "kubectl get pvc", Want: says("data-orders-0", "data-orders-2")},
			},
		},
		{
			Title: "A node fails", Line: "The cluster keeps quorum with two of three members.",
			Steps: []script.Step{
				{Name: "the status reports the failure", Before: []script.Action{s.powerFails()}, Command: "kubectl get etcd orders", Want: says(quorate(3), "False")},
				{
					Name: "the cluster has recovered", Before: []script.Action{s.powerReturns(), s.healthy(3), s.complete()},
					Command: "kubectl get etcd orders", Want: says(quorate(3)),
				},
			},
		},
	}
	if *recovery {
		sections = append(sections[:2], s.recovery()...)
	}
	for _, section := range sections {
		for i := range section.Steps {
			section.Steps[i].As = script.Admin
		}
	}
	return sections
}

// quorate is what the table of Etcds says of one with a quorum: so many members wanted, so many there.
func quorate(members int) string {
	return fmt.Sprintf("orders   %d         %d         True", members, members)
}

func says(words ...string) script.Want { return script.Want{Says: words} }

func refused(rule string) script.Want { return script.Want{Refused: true, Rules: []string{rule}} }
