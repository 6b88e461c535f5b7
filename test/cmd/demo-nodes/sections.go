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
			Title: "Install", Line: "A cluster of five nodes, and one command.",
			Steps: []script.Step{
				{Name: "install", Command: "kubectl apply -k " + folder, Want: says("deployment.apps/quorate-manager created")},
				{Name: "it runs", Command: "kubectl -n quorate-system rollout status deployment/quorate-manager", Want: says("successfully rolled out")},
			},
		},
		{
			Title: "A first Etcd", Line: "No certificates, no zones, no other setting.",
			Steps: []script.Step{
				{Name: "create", Command: "kubectl apply -f -", Input: manifest(version, 3), Want: says("orders created")},
				{
					Name: "three members in containers, each on a node of its own", Before: []script.Action{s.healthy(3)},
					Command: "kubectl get pods -o wide", Want: says("orders-0", "orders-1", "orders-2"),
				},
			},
		},
		{
			Title: "More members, and fewer", Line: "An edit of a number. What would cross a change on its way is refused.",
			Steps: []script.Step{
				{Name: "grow", Before: []script.Action{s.writes()}, Command: "kubectl scale etcd orders --replicas=5", Want: says("scaled")},
				{
					Name: "not back before they have joined", Before: []script.Action{s.changing()},
					Command: "kubectl scale etcd orders --replicas=3", Want: refused("scale-in-blocked"),
				},
				{Name: "five members", Before: []script.Action{s.healthy(5)}, Command: "kubectl get etcd orders", Want: says(quorate(5))},
				{Name: "shrink", Command: "kubectl scale etcd orders --replicas=3", Want: says("scaled")},
				{
					Name: "not up again before they have left", Before: []script.Action{s.changing()},
					Command: "kubectl apply -f -", Input: manifest(version, 5), Want: refused("scale-out-blocked"),
				},
				{Name: "two volumes are gone", Before: []script.Action{s.healthy(3)}, Command: "kubectl get pvc", Want: says("data-orders-0", "data-orders-2")},
			},
		},
		{
			Title: "A node is lost", Line: "Two of three members are a quorum.",
			Steps: []script.Step{
				{Name: "the status says what is wrong", Before: []script.Action{s.powerFails()}, Command: "kubectl get etcd orders", Want: says(quorate(3), "False")},
				{
					Name: "healed", Before: []script.Action{s.powerReturns(), s.healthy(3), s.complete()},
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
