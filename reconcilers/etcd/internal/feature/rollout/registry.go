package rollout

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/types"
)

// MaxConcurrent is how many Etcds get a verified new agent at a time. A fault that shows late, or only
// in some Etcds, then reaches few of them.
const MaxConcurrent = 4

// change is an image, or a render.TemplateHash, that one Etcd tests for the others. What comes with the
// manager has no namespace. An image from a spec is tested per namespace, because another namespace
// may lack the credentials to pull it.
type change struct{ namespace, image string }

func (c change) String() string { return c.namespace + "/" + c.image }

// claims has the changes that each Etcd is a canary for.
type claims map[types.NamespacedName][]change

// Registry has the claims of this process, which the cache shows only later. The zero value is ready to use.
type Registry struct {
	mutex  sync.Mutex
	claims claims
}

// claim decides on a request, and records the changes that the Etcd becomes a canary for.
func (r *Registry) claim(etcd types.NamespacedName, request rolloutRequest, verified map[string]bool, stored claims) decision {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	maps.Copy(stored, r.claims)
	d := decide(etcd, request, verified, stored)
	if r.claims == nil {
		r.claims = claims{}
	}
	if len(d.claimed) == 0 {
		delete(r.claims, etcd)
	} else {
		r.claims[etcd] = d.claimed
	}
	return d
}

func (r *Registry) claimedBy(etcd types.NamespacedName) []change {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return r.claims[etcd]
}

// Release drops the claims of an Etcd.
func (r *Registry) Release(etcd types.NamespacedName) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	delete(r.claims, etcd)
}

// rolloutRequest describes an Etcd that is to get a template.
type rolloutRequest struct {
	changes []change
	// operatorImages come with the manager, and so reach every Etcd.
	operatorImages []string
	// done is set once all members are ready with the template.
	done bool
	// edited is set in the first reconcile after the spec was changed.
	edited bool
	// allReady is set if all members are ready, so that a failure would be the template's fault.
	allReady bool
	// canBeCanary is set if the Etcd has pods, a node for each, and no obstacle or foreign PDB that
	// forbids a restart. Otherwise it would learn nothing about the image, and no Etcd should wait for it.
	canBeCanary bool
	// unavailable is set if no pod serves and one is down. The template may heal it, and can do no harm.
	unavailable bool
}

// decision says whether an Etcd gets its template now. If image is set, it waits for the Etcds in
// waitsFor, and verified says whether a ready member already runs that image.
type decision struct {
	claimed  []change
	waitsFor []types.NamespacedName
	image    string
	verified bool
}

// decide admits a template whose images a ready member of any Etcd already runs. One healthy Etcd tests
// each other image first. An unhealthy Etcd also goes ahead while there is no canary, because the change
// may heal it, but its failure would prove nothing.
//
// A verified image of the operator goes to MaxConcurrent Etcds at a time. Unhealthy or edited Etcds do
// not wait for that.
func decide(etcd types.NamespacedName, r rolloutRequest, verified map[string]bool, all claims) (d decision) {
	for _, c := range r.changes {
		isVerified, limit := verified[c.image], 1
		if isVerified {
			limit = MaxConcurrent
		}
		mine, others := slices.Contains(all[etcd], c), otherCanaries(all, c, etcd)
		switch {
		case isVerified && (!slices.Contains(r.operatorImages, c.image) || r.done):
		case !mine && len(others) >= limit && !r.unavailable && (!isVerified || r.allReady && !r.edited):
			return decision{waitsFor: others, image: c.image, verified: isVerified}
		case r.canBeCanary && (mine || r.allReady && len(others) < limit):
			d.claimed = append(d.claimed, c)
		}
	}
	return d
}

func otherCanaries(all claims, c change, etcd types.NamespacedName) (others []types.NamespacedName) {
	for other, changes := range all {
		if other != etcd && slices.Contains(changes, c) {
			others = append(others, other)
		}
	}
	slices.SortFunc(others, byString)
	return others
}

func byString[T fmt.Stringer](a, b T) int { return strings.Compare(a.String(), b.String()) }
