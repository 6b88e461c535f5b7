package keyring_test

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/store"
)

// What a person forgot is named, with the remedy.
func TestFromBackup(t *testing.T) {
	b := &v1alpha1.TalosEtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: "hourly"}, Spec: v1alpha1.TalosEtcdBackupSpec{
		ObjectStore: v1alpha1.ObjectStore{Endpoint: "https://s3.example.com", Region: "eu-central-1", Bucket: "backups", Prefix: "a/b", CredentialsRef: v1alpha1.LocalRef{Name: "keys"}},
	}}
	for _, c := range []struct {
		name string
		data map[string][]byte
		want string
	}{
		{"no Secret", nil, "invalid object store settings: Secret factory/keys not found; create it with the keys accessKeyID and secretAccessKey"},
		{"no ID", map[string][]byte{"secretAccessKey": []byte("x")}, "invalid object store settings: Secret factory/keys has no key accessKeyID; add the store's credentials to the Secret"},
		{"no key", map[string][]byte{"accessKeyID": []byte("x"), "secretAccessKey": {}}, "invalid object store settings: Secret factory/keys has no key secretAccessKey; add the store's credentials to the Secret"},
		{"no certificate", map[string][]byte{"accessKeyID": []byte("x"), "secretAccessKey": []byte("y"), "ca.crt": []byte("z")},
			"backup factory/hourly: invalid object store settings: the CA is not a PEM certificate"},
		{"UTF-16", map[string][]byte{"accessKeyID": []byte("\xff\xfex\x00"), "secretAccessKey": []byte("y")}, ""},
		{"UTF-16 without a mark", map[string][]byte{"accessKeyID": []byte("x\x00"), "secretAccessKey": []byte("y")},
			"invalid object store settings: the key accessKeyID of Secret factory/keys has multiple lines or is UTF-16; store only the value, in UTF-8"},
		{"all", map[string][]byte{"accessKeyID": []byte("x"), "secretAccessKey": []byte("y")}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			api := fake.NewClientBuilder()
			if c.data != nil {
				api.WithObjects(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: "keys"}, Data: c.data})
			}
			s, err := keyring.Lender(nil).FromBackup(t.Context(), api.Build(), b)
			if c.want == "" {
				if s == nil || err != nil {
					t.Errorf("said %v", err)
				}
				return
			}
			if !errors.Is(err, store.ErrSettings) || err.Error() != c.want {
				t.Errorf("said %v, want %s", err, c.want)
			}
		})
	}
}

func TestIdentityIsLentAsListed(t *testing.T) {
	lends, err := keyring.Lends([]string{"factory=s3://backups/factory", "mill=https://s3.example.com/backups/"})
	if err != nil {
		t.Fatal(err)
	}
	type at = v1alpha1.ObjectStore
	for _, c := range []struct {
		namespace string
		at        at
		lent      bool
	}{
		{"factory", at{Bucket: "backups", Prefix: "factory"}, true},
		{"factory", at{Bucket: "backups", Prefix: "factory/hourly"}, true},
		{"factory", at{Bucket: "backups", Prefix: "factory-2"}, false},
		{"factory", at{Bucket: "backups", Prefix: "factory/../mill"}, false},
		{"factory", at{Bucket: "backups"}, false},
		{"factory", at{Bucket: "payroll", Prefix: "factory"}, false},
		{"factory", at{Endpoint: "https://mine.example.com", Bucket: "backups", Prefix: "factory"}, false},
		{"mill", at{Bucket: "backups", Prefix: "factory"}, false},
		{"mill", at{Endpoint: "https://s3.example.com/", Bucket: "backups", Prefix: "any"}, true},
		{"mill", at{Endpoint: "https://s3.example.com", Bucket: "backups", Prefix: "payroll", HostStyle: true}, false},
		{"mill", at{Endpoint: "http://s3.example.com", Bucket: "backups"}, false},
	} {
		b := &v1alpha1.TalosEtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace}, Spec: v1alpha1.TalosEtcdBackupSpec{ObjectStore: c.at}}
		if o, err := lends.BackupOptions(t.Context(), nil, b); o.CloudIdentity != c.lent || errors.Is(err, store.ErrSettings) == c.lent {
			t.Errorf("%s, %+v: lent %t, %v", c.namespace, c.at, o.CloudIdentity, err)
		}
		if _, err := keyring.Lender(nil).BackupOptions(t.Context(), nil, b); err == nil {
			t.Errorf("%s, %+v: lent without a list", c.namespace, c.at)
		}
		if err := keyring.Personal(b); (err == nil) != (c.at.Endpoint == "") {
			t.Errorf("%+v, by a person: %v", c.at, err)
		}
	}
	for _, entry := range []string{"factory", "factory=backups", "=s3://backups", "factory=https://s3.example.com", "factory=gs://backups/a"} {
		if _, err := keyring.Lends([]string{entry}); err == nil {
			t.Errorf("%s is taken", entry)
		}
	}
}

func TestAzureIdentityIsLentAsListed(t *testing.T) {
	const endpoint = "https://account.example.com"
	lends, err := keyring.Lends([]string{
		"factory=azure+" + endpoint + "/backups/factory", "mill=" + endpoint + "/backups", "mill=s3://backups",
	})
	if err != nil {
		t.Fatal(err)
	}
	type at = v1alpha1.ObjectStore
	for _, c := range []struct {
		name, namespace string
		edit            func(*at)
		lent            bool
	}{
		{"as listed", "factory", func(*at) {}, true},
		{"a folder within", "factory", func(a *at) { a.Endpoint, a.Prefix = endpoint+"/", "factory/hourly" }, true},
		{"another account", "factory", func(a *at) { a.Endpoint = "https://other.example.com" }, false},
		{"a longer host", "factory", func(a *at) { a.Endpoint += ".example.org" }, false},
		{"a container in the endpoint", "factory", func(a *at) { a.Endpoint += "/payroll" }, false},
		{"without TLS", "factory", func(a *at) { a.Endpoint = "http://account.example.com" }, false},
		{"another container", "factory", func(a *at) { a.Bucket = "payroll" }, false},
		{"the folder above", "factory", func(a *at) { a.Prefix += "/../mill" }, false},
		{"S3 by an entry for Azure", "factory", func(a *at) { a.Provider = "" }, false},
		{"Azure by an entry for S3", "mill", func(*at) {}, false},
		{"Azure by an entry for AWS", "mill", func(a *at) { a.Endpoint = "" }, false},
		{"S3 by name", "mill", func(a *at) { a.Provider = v1alpha1.ProviderS3 }, true},
	} {
		b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace}}
		b.Spec.ObjectStore = at{Provider: v1alpha1.ProviderAzure, Endpoint: endpoint, Bucket: "backups", Prefix: "factory"}
		c.edit(&b.Spec.ObjectStore)
		if err := lends(b); (err == nil) != c.lent {
			t.Errorf("%s: %v", c.name, err)
		}
		if keyring.Personal(b) == nil {
			t.Errorf("%s: a person's credentials are lent", c.name)
		}
	}
	for _, entry := range []string{
		"factory=azure://backups/factory", "factory=azure+http://account.example.com/backups", "factory=azure+" + endpoint,
	} {
		if _, err := keyring.Lends([]string{entry}); err == nil {
			t.Errorf("%s is accepted", entry)
		}
	}
}
