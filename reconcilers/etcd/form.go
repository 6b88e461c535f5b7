package etcd

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"github.com/quorate/quorate/api/v1alpha1"
)

// formAnnotation on a pod template tells in which form this manager makes templates. A
// manager that makes them in another one changes every Etcd, though no image differs, and
// must not restart them all at once.
const formAnnotation = "quorate.dev/template"

const formPrefix = "template:"

// form is a sum over the template of a sample, so that nobody has to remember to change it.
var form = sync.OnceValue(func() string {
	content, err := sampleTemplate()
	if err != nil {
		panic(err) // it is made of constants
	}
	return fmt.Sprintf("%s%x", formPrefix, sha256.Sum256(content))[:len(formPrefix)+16]
})

// sampleTemplate is a template with every part that spec can ask for, and with images that
// no release changes.
func sampleTemplate() ([]byte, error) {
	ref := v1alpha1.LocalRef{Name: "sample"}
	sample := &v1alpha1.Etcd{}
	sample.Name = "sample"
	sample.Status.Version = "1.0.0"
	sample.Spec.Etcd = &v1alpha1.EtcdConfig{
		ClientTLS: &v1alpha1.ClientTLS{ServerSecretRef: ref, ClientSecretRef: ref}, PeerTLS: &v1alpha1.PeerTLS{SecretRef: ref},
	}
	c := (&Reconciler{}).newCycle(sample)
	template, err := c.plainTemplate()
	if err != nil {
		return nil, err
	}
	return json.Marshal(template)
}

// described names an image for people, or the form of the template.
func described(image string) string {
	if strings.HasPrefix(image, formPrefix) {
		return "form of the members' pods"
	}
	return "image " + image
}
