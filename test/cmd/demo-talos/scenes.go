package main

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/test/harness/talosfleet"
	"github.com/quorate/quorate/test/harness/world/script"
)

// scenes are the demonstration, in order.
func scenes(f *talosfleet.Fleet) []scene {
	return []scene{declared(f), refusals, replacement(f), removal, rejoined(f), grown(f)}
}

func says(texts ...string) script.Want { return script.Want{Says: texts} }

// refused is the answer of a command that these rules turn away.
func refused(rules []string, texts ...string) script.Want {
	return script.Want{Refused: true, Rules: rules, Says: texts}
}

func declared(f *talosfleet.Fleet) scene {
	return scene{
		title: "Three control plane nodes",
		line:  "Three Talos machines each run an etcd member. Declare and approve them as TalosMachines.",
		beats: []beat{
			apply{
				name:  "create the cluster and its machines",
				after: happens{"an administrator stores the Talos secrets bundle in the Secret factory-talos-secrets, under the key bundle", func(ctx context.Context) error { return f.Client.Create(ctx, f.Secret()) }},
				objects: func() []client.Object {
					return append([]client.Object{f.TalosCluster(3)}, machines(f, "cp-1", "cp-2", "cp-3")...)
				},
			},
			ready,
			types{Name: "list the machines", Command: "kubectl get talosmachines -o wide", Want: says("cp-1", "cp-2", "cp-3")},
			types{Name: "deploy an application with one pod per node", As: script.Admin, Command: "kubectl apply -f -", Input: web, Want: says("deployment.apps/web created")},
			types{Name: "the application is running", As: script.Admin, Command: "kubectl rollout status deployment/web --timeout=60s", Want: says("successfully rolled out")},
			lists{"initial members", []string{"cp-1", "cp-2", "cp-3"}},
		},
	}
}

// ready is the end of what is on its way.
var ready = types{
	Name: "the cluster is ready", Command: "kubectl wait taloscluster/factory --for=condition=Ready --timeout=100s", Want: says("condition met"),
}

const (
	deletes   = "kubectl delete talosmachine cp-3"
	annotates = "kubectl annotate talosmachine cp-3 quorate.dev/allow-delete=true"
)

var refusals = scene{
	title: "Unsafe deletions are refused",
	line:  "Deleting a TalosMachine removes its etcd member. The deletion must be confirmed with an annotation, and must be safe for the cluster.",
	beats: []beat{
		types{
			Name: "without the annotation", Command: deletes,
			Want: refused([]string{"machine-delete-below-count", "machine-delete-wants-annotation"},
				"Deleting machine cp-3 is refused", "run "+annotates+" and delete again"),
		},
		types{Name: "add the annotation", Command: annotates, Want: says("cp-3 annotated")},
		types{
			Name: "below the declared count", Command: deletes,
			Want: refused([]string{"machine-delete-below-count"}, "2 approved control plane nodes would remain, and cluster factory requires 3",
				"Approve a replacement control plane node first, or lower spec.controlPlane.count (to 1, 3 or 5)"),
		},
	},
}

func replacement(f *talosfleet.Fleet) scene {
	return scene{
		title: "Add a replacement first",
		line:  "A fourth machine joins etcd and is approved. One machine can now be deleted without falling below the declared count.",
		beats: []beat{
			apply{
				name:    "approve the fourth machine",
				after:   happens{"machine cp-4 is installed and boots", func(ctx context.Context) error { _, err := f.Add(ctx, "cp-4", false); return err }},
				objects: func() []client.Object { return machines(f, "cp-4") },
			},
			types{Name: "cp-4 is a voter", Command: "kubectl wait talosmachine/cp-4 --for=condition=Ready --timeout=60s", Want: says("condition met")},
			types{
				Name: "the status reports the extra node", Command: `kubectl get taloscluster factory -o 'jsonpath={.status.conditions[?(@.type=="Ready")].message}'`,
				Settles: true, Want: says("Approved control plane nodes: 4, but spec.controlPlane.count is 3", "Delete a TalosMachine that is not needed"),
			},
			lists{"four members", []string{"cp-1", "cp-2", "cp-3", "cp-4"}},
		},
	}
}

const eventColumns = "-o custom-columns=TYPE:.type,REASON:.reason,MESSAGE:.message"

var removal = scene{
	title: "Delete a machine",
	line:  "The deletion first waits for storage to be evacuated, if that was requested. Then the Node is drained, the machine leaves etcd, and the TalosMachine is removed.",
	beats: []beat{
		types{Name: "hold the deletion until storage has moved", Command: "kubectl annotate talosmachine cp-3 evacuate.quorate.dev/storage=moving", Want: says("cp-3 annotated")},
		types{Name: "delete cp-3", Command: deletes + " --wait=false", Want: says(`"cp-3" deleted`)},
		types{
			Name: "the deletion waits for the evacuation", Want: says("condition met"),
			Command: `kubectl wait talosmachine/cp-3 '--for=jsonpath={.status.conditions[?(@.type=="Removal")].reason}=Evacuating' --timeout=60s`,
		},
		lists{"the members are unchanged", []string{"cp-1", "cp-2", "cp-3", "cp-4"}},
		types{Name: "storage has moved", Command: "kubectl annotate talosmachine cp-3 evacuate.quorate.dev/storage-", Want: says("cp-3 annotated")},
		types{Name: "the deletion completes", Command: "kubectl wait talosmachine/cp-3 --for=delete --timeout=100s", Want: says("condition met")},
		types{Name: "the TalosMachine no longer exists", Command: "kubectl get talosmachine cp-3", Want: refused(nil, "NotFound")},
		lists{"members after the deletion", []string{"cp-1", "cp-2", "cp-4"}},
		asked{"cp-3 left etcd gracefully", []string{"cp-3 EtcdLeaveCluster"}},
		types{
			Name: "show the events", As: script.Admin, Settles: true,
			Command: "kubectl get events --field-selector involvedObject.kind=TalosMachine,involvedObject.name=cp-3 --sort-by=.metadata.creationTimestamp " + eventColumns,
			Want: script.Want{
				Rules: []string{"machine-delete-below-count", "machine-delete-wants-annotation"}, // The earlier refusals have Events too.
				Says: []string{
					"RequestRefused", "RemovalApproved", "Node cp-3 is drained", "NodeStillHasClusterCredentials",
					"cp-3 (Node cp-3) was removed from etcd. The machine still holds the cluster's credentials", "Reset the node or power it off",
				},
			},
		},
		types{Name: "no pods remain on cp-3", As: script.Admin, Command: "kubectl get pods --field-selector spec.nodeName=cp-3", Want: says("No resources found")},
		types{Name: "the application is fully available", As: script.Admin, Command: "kubectl rollout status deployment/web --timeout=60s", Want: says("successfully rolled out")},
		types{Name: "the Node is cordoned", As: script.Admin, Command: "kubectl get node cp-3", Want: says("SchedulingDisabled")},
		ready,
	},
}

func rejoined(f *talosfleet.Fleet) scene {
	return scene{
		title: "A removed machine is rebooted instead of reset",
		line:  "A Talos control plane node joins etcd automatically when it boots. Quorate finds it in status.removedMembers and removes it again.",
		beats: []beat{
			rejoins{machine: "cp-3", reboot: happens{"machine cp-3 is rebooted", func(ctx context.Context) error { return f.Talos.Node("cp-3").Reboot(ctx) }}},
			lists{"cp-3 is removed again", []string{"cp-1", "cp-2", "cp-4"}},
			types{
				Name: "show the events", As: script.Admin, Settles: true,
				Command: "kubectl get events --field-selector involvedObject.kind=TalosCluster,reason=MemberRejoined " + eventColumns,
				Want:    says("Warning", "rejoined after it was removed, and Quorate will remove it again. Reset or power off its node"),
			},
			types{
				Name: "both removals are recorded", Settles: true,
				Command: `kubectl get taloscluster factory -o 'jsonpath={range .status.removedMembers[*]}{.name} {.id} {.state}{"\n"}{end}'`,
				Want:    says("cp-3", "confirmed"),
			},
		},
	}
}

func grown(f *talosfleet.Fleet) scene {
	return scene{
		title: "Grow the control plane",
		line:  "After it is wiped, cp-3 can join as a new machine. A fifth machine joins too.",
		beats: []beat{
			types{Name: "raise the count to five", Command: `kubectl patch taloscluster/factory --type=merge -p '{"spec":{"controlPlane":{"count":5}}}'`, Want: says("patched")},
			types{Name: "two nodes are missing", Command: "kubectl wait taloscluster/factory --for=condition=Ready=false --timeout=60s", Want: says("condition met")},
			apply{
				name: "approve both machines",
				after: happens{"machine cp-3 is wiped and reinstalled, machine cp-5 is installed, and both boot", func(ctx context.Context) error {
					if err := f.Reinstall("cp-3"); err != nil {
						return err
					}
					_, err := f.Add(ctx, "cp-5", false)
					return err
				}},
				objects: func() []client.Object { return machines(f, "cp-3", "cp-5") },
			},
			types{Name: "uncordon cp-3", As: script.Admin, Command: "kubectl uncordon cp-3", Want: says("uncordoned")},
			ready,
			lists{"final members", []string{"cp-1", "cp-2", "cp-3", "cp-4", "cp-5"}},
			types{Name: "show the cluster", Command: "kubectl get taloscluster factory", Want: says("True")},
		},
	}
}
