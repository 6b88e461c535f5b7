package snapshot

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"testing"

	"filippo.io/age"
	"go.yaml.in/yaml/v3"
)

// bundleText is a bundle with nothing in it but what a key follows from.
const bundleText = "cluster: {id: aWQ=, secret: c2VjcmV0}\nsecrets: {secretboxencryptionsecret: Ym94}\n"

// The key follows from the bundle alone, and stays the same over versions: backups are
// read by it.
func TestTheKeyStaysTheSame(t *testing.T) {
	k, err := DeriveKey([]byte(bundleText))
	must(t, err)
	if want := "age126flrvs7fvmwyrcsp4lzpravlp88638nr0jn7ud2wnx40fscsylsmetk64"; k.Recipient() != want {
		t.Errorf("got %s, want %s", k.Recipient(), want)
	}
	if want := fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(k.Recipient()))); k.Fingerprint() != want {
		t.Errorf("got %s, want %s", k.Fingerprint(), want)
	}
	old, err := DeriveKey([]byte(strings.Replace(bundleText, "secretboxencryptionsecret", "aescbcencryptionsecret", 1)))
	must(t, err)
	if old.Fingerprint() != k.Fingerprint() {
		t.Error("the secret of an older bundle makes another key")
	}
}

func TestEachFieldMakesAnotherKey(t *testing.T) {
	seen := map[string]string{}
	for _, text := range []string{
		bundleText, strings.Replace(bundleText, "aWQ=", "aWR", 1), strings.Replace(bundleText, "c2VjcmV0", "c2VjcmV1", 1), strings.Replace(bundleText, "Ym94", "Ym95", 1),
		"cluster: {id: aWQ=c2, secret: VjcmV0}\nsecrets: {secretboxencryptionsecret: Ym94}\n",
	} {
		k, err := DeriveKey([]byte(text))
		must(t, err)
		if other, again := seen[k.Fingerprint()]; again {
			t.Errorf("%s and %s make one key", text, other)
		}
		seen[k.Fingerprint()] = text
	}
}

func TestBadBundles(t *testing.T) {
	for _, tt := range []struct{ name, data, want string }{
		{"nothing", " \n", "the bundle is empty"},
		{"an alias", "cluster: {secret: *SECRET}", "the bundle is not in the format of talosctl gen secrets"},
		{"no YAML", "cluster: [\n", "the bundle is not valid YAML: yaml: line 1: did not find expected node content"},
		{"a text", "c2VjcmV0", "the bundle is not in the format of talosctl gen secrets"},
		{"no cluster ID", strings.Replace(bundleText, "id: aWQ=,", "", 1), "cluster.id is missing"},
		{"no secret", strings.Replace(bundleText, ", secret: c2VjcmV0", "", 1), "cluster.secret is missing"},
		{"no secret of secretbox", strings.Replace(bundleText, "secretbox", "other", 1), "secrets.secretboxencryptionsecret is missing" + missingSecretRemedy},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := DeriveKey([]byte(tt.data))
			if want := "the secrets bundle cannot be used: " + tt.want; !errors.Is(err, ErrBundle) || err.Error() != want {
				t.Errorf("got %v, want %s", err, want)
			}
		})
	}
}

// Nothing that prints a key prints its secret half.
func TestTheSecretIsNotPrinted(t *testing.T) {
	k := keyFor(t)
	secret := k.identity.String()
	for _, format := range []string{"%v", "%+v", "%#v", "%s", "%q"} {
		if text := fmt.Sprintf(format, k); strings.Contains(text, secret) || !strings.Contains(text, k.Fingerprint()) {
			t.Errorf("%s prints %s", format, text)
		}
	}
}

func TestAnotherKey(t *testing.T) {
	object, _ := sealed(t, summedOf(t, 4096), keyFor(t))
	other, err := DeriveKey([]byte(bundleText))
	must(t, err)
	want := "open the snapshot: the snapshot is encrypted with a different key"
	if _, err := Verify(bytes.NewReader(object), other); !errors.Is(err, ErrKey) || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	want = "the snapshot is encrypted with a different key: no key was given"
	if _, err := Open(bytes.NewReader(object), nil); !errors.Is(err, ErrKey) || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

// Whoever writes an object chooses the work factor of its passphrase, and 30 would take a terabyte of memory.
//
// covers: C-37
func TestObjectWithAPassphraseIsRefusedWithoutWork(t *testing.T) {
	to, err := age.NewScryptRecipient("correct")
	must(t, err)
	to.SetWorkFactor(10)
	object := bytes.Replace(encrypted(t, summedOf(t, 4096), to), []byte(" 10\n"), []byte(" 30\n"), 1)
	if _, err := Verify(bytes.NewReader(object), keyFor(t)); !errors.Is(err, ErrKey) {
		t.Errorf("got %v, want %v", err, ErrKey)
	}
}

// changedBundle has the certificate of one authority in the place of another's.
func changedBundle(t *testing.T, change func(certs map[string]any)) []byte {
	t.Helper()
	var tree map[string]any
	must(t, yaml.Unmarshal(bundleOf(t), &tree))
	change(tree["certs"].(map[string]any))
	data, err := yaml.Marshal(tree)
	must(t, err)
	return data
}

func TestAuthorities(t *testing.T) {
	then, err := Authorities(bundleOf(t))
	must(t, err)
	if then.Etcd == "" || then.K8s == "" || then.OS == "" || then.Etcd == then.K8s || then.K8s == then.OS {
		t.Errorf("got %+v", then)
	}
	now, err := Authorities(changedBundle(t, func(certs map[string]any) { certs["k8s"] = certs["etcd"] }))
	must(t, err)
	if now.K8s == then.K8s || now.Etcd != then.Etcd || now.OS != then.OS {
		t.Errorf("got %+v, want only another k8s than in %+v", now, then)
	}
	for _, tt := range []struct {
		crt  any
		want string
	}{
		{"", "certs.k8s.crt is missing"}, {"?", "certs.k8s.crt is not base64"}, {"c2VjcmV0", "certs.k8s.crt is not a PEM certificate"},
	} {
		_, err := Authorities(changedBundle(t, func(certs map[string]any) { certs["k8s"] = map[string]any{"crt": tt.crt} }))
		if want := "the secrets bundle cannot be used: " + tt.want; !errors.Is(err, ErrBundle) || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestBundleThatGainedASecret(t *testing.T) {
	before, err := DeriveKey([]byte(strings.Replace(bundleText, "secretboxencryptionsecret", "aescbcencryptionsecret", 1)))
	must(t, err)
	after, err := DeriveKey([]byte(strings.Replace(bundleText, "Ym94", "bmV3, aescbcencryptionsecret: Ym94", 1)))
	must(t, err)
	older, _ := sealed(t, summedOf(t, 4096), before)
	_, err = Open(bytes.NewReader(older), after)
	must(t, err)
	must(t, after.CheckSignature([]byte(signedObject(t, before))))
	must(t, before.CheckSignature([]byte(signedObject(t, after.Earliest()))))
	if was := before.Fingerprint(); after.Fingerprint() == was || after.FingerprintFor(was) != was || after.FingerprintFor("another") != after.Fingerprint() {
		t.Errorf("the keys are %s and %s", before, after)
	}
}
