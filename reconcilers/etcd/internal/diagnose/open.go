package diagnose

import (
	"encoding/json"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// fields are a part of a merge patch.
type fields = map[string]any

func patchSettings(n render.Names, settings fields) string {
	patch, _ := json.Marshal(fields{"spec": fields{"etcd": settings}}) // These values always encode.
	return shell.Command("kubectl", "patch", "-n", n.Etcd.Namespace, "etcd/"+n.Etcd.Name, "--type=merge", "-p", string(patch))
}

// Open is zero unless the spec admits unauthenticated clients or peers without spec.etcd.insecure.
func Open(n render.Names) (p v1alpha1.Problem) {
	settings := n.Settings()
	hasPasswords := settings.Auth != nil && !settings.Auth.Disabled
	ignoresCertificates := settings.ClientCertificates == v1alpha1.ClientCertificatesIgnored
	var ports []string
	closing, tls, text := fields{}, fields{}, "To close it, which restarts the members one at a time, run"
	if !hasPasswords && (settings.ClientTLS == nil || ignoresCertificates) {
		ports = append(ports, "client port")
		text = "To close it, which restarts the members and makes every client need a certificate, run"
		if ignoresCertificates {
			closing["clientCertificates"] = v1alpha1.ClientCertificatesRequired
		}
		if settings.ClientTLS == nil {
			tls["clients"] = true
		}
	}
	if !render.WantsPeerTLS(n) {
		ports, tls["peers"] = append(ports, "peer port"), true
		if settings.TLS == nil && tls["clients"] == nil {
			tls["clients"] = false
		}
	}
	if len(ports) == 0 || settings.Insecure {
		return p
	}
	if len(tls) > 0 {
		closing["tls"] = tls
	}
	p.Cause = "Any pod can read and overwrite every key through the " + strings.Join(ports, " and the ") + "."
	p.Steps = append(conditions.Run(text, patchSettings(n, closing)),
		conditions.Run("To keep it open, run", patchSettings(n, fields{"insecure": true}))...)
	return p
}

// UndecidedTLS is for a spec that names no TLS, and data whose earlier protocols are mixed, or nil if they are unknown.
func UndecidedTLS(n render.Names, earlier *agent.Protocols) v1alpha1.Problem {
	open, detail := fields{"insecure": true}, "The snapshot does not record whether its clients used TLS."
	if earlier != nil {
		open["tls"] = fields{"clients": earlier.ClientTLS, "peers": earlier.PeerTLS}
		if detail = "The earlier members used TLS only for their clients."; earlier.PeerTLS {
			detail = "The earlier members used TLS only between each other."
		}
	}
	closing := conditions.Run("To close it, so that every client needs a certificate, run", patchSettings(n, fields{"tls": fields{}}))
	return v1alpha1.Problem{
		Cause: "No member starts until the spec says whether this Etcd uses TLS.", Detail: detail,
		Steps: append(closing, conditions.Run("To keep it open, run", patchSettings(n, open))...),
	}
}
