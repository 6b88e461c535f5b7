package restoring

import (
	"fmt"
	"strings"
)

// recovering has the target start etcd from the snapshot. It ends in step, when etcd
// itself proves it. Until the request is out, all that wiping wants must still be so.
func (t *turn) recovering() {
	target := t.node(t.Target)
	if t.BootstrapAt != nil {
		t.awaitRecovery(target, t.seen.Nodes[t.Target])
	}
	if t.BootstrapAt == nil && t.Failure == "" && t.empty() {
		t.bring(t.seen.Nodes[t.Target])
	}
}

func (t *turn) bring(seen Seen) {
	if t.UploadBoot != seen.BootID {
		t.ask(ActUpload, t.Target, "")
		return
	}
	t.BootstrapAt, t.BootstrapBoot, t.BootstrapOK = &t.now, seen.BootID, false
	t.ask(ActBootstrap, t.Target, "")
}

// awaitRecovery waits for etcd after the request, and takes the request back where it
// is lost, by a reboot or otherwise.
func (t *turn) awaitRecovery(target *Node, seen Seen) {
	since := t.now.Sub(*t.BootstrapAt)
	if at := t.PreparingAt; at != nil && at.After(*t.BootstrapAt) {
		since = t.now.Sub(*at) // the grace begins when Talos has etcd run, or has given up
	}
	switch {
	case seen.Mute != "":
		t.wait(t.Target + ", the recovery target, is unreachable: " + seen.Mute)
	case seen.Unread != "":
		t.wait(t.Target + " cannot be checked for etcd data: " + seen.Unread)
	case t.BootstrapOK && seen.BootID == t.BootstrapBoot && seen.Service.preparing():
		t.PreparingAt = &t.now
		t.wait(fmt.Sprintf("%s is preparing to recover etcd (%s)", t.Target, strings.TrimSuffix(seen.Service.State+": "+seen.Service.Says, ": ")))
	case seen.Data && since < t.l.Grace:
		t.wait("etcd on " + t.Target + " has data, but its recovery is not verified yet" + ill(seen))
	case seen.serves():
		t.unasked(seen)
	case seen.Data && seen.unwitnessed():
		t.unwitnessed(seen)
	case seen.Data:
		t.anew(target, seen)
	case seen.BootID != t.BootstrapBoot, since >= t.l.Grace:
		t.BootstrapAt, t.UploadBoot = nil, ""
	case !t.BootstrapOK && since >= t.l.Doubt:
		t.BootstrapAt = nil
	default:
		t.wait(t.Target + " is recovering etcd from the snapshot")
	}
}

// anew wipes the target again: it has data and no etcd that is the recovered one, as
// after a snapshot whose hash did not match. Its etcd or its machine API has said so: an
// etcd that cannot be reached may be the recovered one.
func (t *turn) anew(target *Node, seen Seen) {
	if t.TargetWipes >= t.l.TargetWipes {
		t.Failure = fmt.Sprintf("%s has etcd data but is not running the recovered etcd%s, even after %d more wipes.", t.Target, ill(seen), t.TargetWipes)
		return
	}
	t.TargetWipes++
	t.BootstrapAt, t.UploadBoot = nil, ""
	t.resetAgain(target, "it has data but is not running the recovered etcd"+ill(seen))
}

func ill(seen Seen) string {
	switch {
	case seen.Etcd != nil:
		return fmt.Sprintf(" (etcd responds at revision %d)", seen.Etcd.Revision)
	case seen.Ill == "":
		return ""
	case seen.Service != nil:
		return ": " + seen.Ill + "; " + seen.Service.String()
	case seen.Unheard != "":
		return ": " + seen.Ill + "; " + seen.Unheard
	}
	return ": " + seen.Ill
}
