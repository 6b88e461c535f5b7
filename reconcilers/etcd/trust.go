package etcd

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// trustAnnotation restarts the members when their authorities change. etcd reads certificates anew
// for each connection, but the authorities only when it starts.
const trustAnnotation = "quorate.dev/trusted"

// trust reads what the members are to trust. While a Secret cannot be read, the template keeps what it has.
func (c *etcdCycle) trust(ctx context.Context) error {
	var parts []string
	for _, v := range c.secretVolumes() {
		if !v.etcd {
			continue
		}
		secret := &corev1.Secret{}
		if err := c.Live.Get(ctx, client.ObjectKey{Namespace: c.etcd.Namespace, Name: or(v.authority, v.secret)}, secret); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("read the authorities: %w", err)
		}
		names := authoritiesIn(secret.Data[corev1.ServiceAccountRootCAKey])
		if names == "" {
			if c.set != nil {
				c.authorities = c.set.Spec.Template.Annotations[trustAnnotation]
			}
			return nil
		}
		parts = append(parts, strings.TrimSuffix(v.name, "-tls")+": "+names)
	}
	c.authorities = strings.Join(parts, "; ")
	return nil
}

// maxAuthorities is how many of one file are named.
const maxAuthorities = 5

// authoritiesIn names the certificates of a file, whatever their order and its line endings.
func authoritiesIn(file []byte) string {
	var names []string
	for block, rest := pem.Decode(file); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			names = append(names, fmt.Sprintf("%.64s (%.4x)", cert.Subject.CommonName, sha256.Sum256(cert.Raw)))
		}
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > maxAuthorities {
		return fmt.Sprintf("%d authorities (%.4x)", len(names), sha256.Sum256([]byte(strings.Join(names, ""))))
	}
	return strings.Join(names, ", ")
}

// trusted records the authorities once every member serves with them.
func (c *etcdCycle) trusted() {
	behind := func(p corev1.Pod) bool { return !ready(&p) || p.Annotations[trustAnnotation] != c.authorities }
	if c.replicas() > 0 && len(c.pods) >= c.replicas() && !slices.ContainsFunc(c.pods, behind) {
		c.etcd.Status.Trusted = c.authorities
	}
}
