package store_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/store"
)

const accountKey = "c2VjcmV0"

func azureOptions(endpoint string) store.Options {
	return store.Options{Provider: v1alpha1.ProviderAzure, Endpoint: endpoint, Bucket: "backups", Prefix: "prod", AccountName: "account", AccountKey: accountKey, Backoff: time.Millisecond}
}

func mustOpen(t *testing.T, o store.Options) store.Store {
	t.Helper()
	s, err := store.New(o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func serve(t *testing.T, handler http.HandlerFunc) store.Options {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return azureOptions(server.URL)
}

func listError(t *testing.T, s store.Store) (last error) {
	for _, last = range s.List(t.Context(), "") {
	}
	return last
}

func TestAzureSettings(t *testing.T) {
	const notURL = "the endpoint must be the URL of the storage account, such as https://ACCOUNT.blob.core.windows.net, without credentials"
	const dotted = "a folder in the prefix ends with a dot, which Azure does not support"
	for _, c := range []struct {
		edit func(*store.Options)
		want string
	}{
		{func(o *store.Options) { o.Endpoint = "" }, notURL},
		{func(o *store.Options) { o.Endpoint += "?sig=secret" }, notURL},
		{func(o *store.Options) { o.Bucket = "" }, "no container is set"},
		{func(o *store.Options) { o.Prefix = `a\b` }, "the prefix contains a backslash, which Azure would store as a slash"},
		{func(o *store.Options) { o.Prefix = "prod." }, dotted},
		{func(o *store.Options) { o.Prefix = "a/../b" }, dotted},
		{func(o *store.Options) { o.AccountName = "" }, "account name or account key is empty"},
		{func(o *store.Options) { o.AccountKey = "AccountKey=secret;" }, "the account key is not base64; use an access key of the storage account, not a connection string or a SAS"},
		{func(o *store.Options) { o.CloudIdentity, o.Endpoint = true, "http://account.example.com" }, "workload identity requires an https endpoint"},
		{func(o *store.Options) { o.Provider = "Tape" }, "provider Tape is not supported by this version of Quorate"},
	} {
		o := azureOptions("https://account.example.com")
		c.edit(&o)
		if _, err := store.New(o); !errors.Is(err, store.ErrSettings) || err.Error() != "invalid object store settings: "+c.want {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
}

func TestAzureFromBackup(t *testing.T) {
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "factory"}, Spec: v1alpha1.EtcdBackupSpec{ObjectStore: v1alpha1.ObjectStore{
		Provider: v1alpha1.ProviderAzure, Endpoint: "https://account.example.com", Bucket: "backups", Prefix: "prod", CredentialsRef: v1alpha1.LocalRef{Name: "keys"},
	}}}
	api := fake.NewClientBuilder()
	_, err := keyring.Lender(nil).FromBackup(t.Context(), api.Build(), b)
	if err == nil || !strings.HasSuffix(err.Error(), "with the keys accountName and accountKey") {
		t.Errorf("without a Secret: %v", err)
	}
	api = fake.NewClientBuilder().WithObjects(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: "keys"}, Data: map[string][]byte{"accountName": []byte("account\n"), "accountKey": []byte(accountKey + "\n")},
	})
	o, err := keyring.Lender(nil).BackupOptions(t.Context(), api.Build(), b)
	if err != nil {
		t.Fatal(err)
	}
	// A restore's folder keeps the options, and its marker is signed for the place, whichever credentials reach it.
	var kept store.Options
	data, err := json.Marshal(o)
	if err := errors.Join(err, json.Unmarshal(data, &kept)); err != nil {
		t.Fatal(err)
	}
	o.CloudIdentity, o.AccountName, o.AccountKey, o.Endpoint = true, "", "", "https://Account.example.com"
	for _, o := range []store.Options{kept, o} {
		if got := mustOpen(t, o).Place(); got != "azure://backups@account/prod/" {
			t.Errorf("the place is %s", got)
		}
	}
}

// Without the provider, the backup must fail before it has a client.
func TestAzureSecretWithoutProvider(t *testing.T) {
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "factory"}, Spec: v1alpha1.EtcdBackupSpec{ObjectStore: v1alpha1.ObjectStore{
		Endpoint: "https://account.example.com", Bucket: "backups", CredentialsRef: v1alpha1.LocalRef{Name: "keys"},
	}}}
	api := fake.NewClientBuilder().WithObjects(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: "keys"}, Data: map[string][]byte{"accountName": []byte("account"), "accountKey": []byte(accountKey)},
	})
	_, err := keyring.Lender(nil).FromBackup(t.Context(), api.Build(), b)
	if !errors.Is(err, store.ErrSettings) || !strings.HasSuffix(err.Error(), "set spec.objectStore.provider to Azure") {
		t.Error(err)
	}
}

// A tenant chooses the server, so it may respond with anything.
func TestAzureOddResponses(t *testing.T) {
	for _, c := range []struct {
		name, code, body string
		status, requests int
		is               error
	}{
		{name: "a web server", status: 200, body: "<html></html>", requests: 1, is: store.ErrSettings},
		{name: "no body", status: 200, requests: 1, is: store.ErrSettings},
		{name: "an empty entry", status: 200, body: `<R><Blobs><Blob><Name Encoded="true"/><Metadata>x</Metadata></Blob></Blobs></R>`, requests: 1, is: store.ErrSettings},
		{name: "endless pages", status: 200, body: "<R><Blobs/><NextMarker>more</NextMarker></R>", requests: 1000, is: store.ErrSettings},
		{name: "a huge page", status: 200, body: strings.Repeat(" ", 2<<20), requests: 4, is: store.ErrUnreachable},
		{name: "a bare 404", status: 404, requests: 1, is: store.ErrSettings},
		{name: "a container in the endpoint", status: 400, code: "InvalidUri", requests: 1, is: store.ErrSettings},
		{name: "a redirect", status: 307, requests: 1, is: store.ErrSettings},
		{name: "busy", status: 503, code: "ServerBusy", requests: 4, is: store.ErrUnreachable},
		{name: "an echo", status: 403, code: "sig=secret", body: "<Error><Message>secret</Message></Error>", requests: 1, is: store.ErrDenied},
		{name: "another refusal", status: 409, code: "BlobArchived", requests: 1, is: store.ErrRefused},
	} {
		t.Run(c.name, func(t *testing.T) {
			var requests atomic.Int64
			err := listError(t, mustOpen(t, serve(t, func(w http.ResponseWriter, _ *http.Request) {
				requests.Add(1)
				w.Header().Set("Location", "/elsewhere")
				w.Header().Set("X-Ms-Error-Code", c.code)
				w.WriteHeader(c.status)
				fmt.Fprint(w, c.body)
			})))
			if !errors.Is(err, c.is) || int(requests.Load()) != c.requests || strings.Contains(err.Error(), "secret") {
				t.Errorf("%v, after %d requests", err, requests.Load())
			}
		})
	}
}

func TestAzureSilentServer(t *testing.T) {
	o := serve(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	o.Timeout, o.Attempts = 200*time.Millisecond, 1
	if _, err := mustOpen(t, o).Stat(t.Context(), "a"); !errors.Is(err, store.ErrUnreachable) || !strings.HasPrefix(store.Cause(err), "the request timed out") {
		t.Error(err)
	}
}

// This server ignores conditions, and sends a header on which the SDK panics.
func TestAzureDownloadNeverMixesVersions(t *testing.T) {
	s := mustOpen(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Ms-Or-For-Nothing", "x")
		if r.Header.Get("X-Ms-Range") == "" {
			w.Header().Set("ETag", `"old"`)
			w.Header().Set("Content-Length", "6")
			fmt.Fprint(w, "old")
			return
		}
		w.Header().Set("ETag", `"new"`)
		w.WriteHeader(http.StatusPartialContent)
		fmt.Fprint(w, "new")
	}))
	if data, _, err := store.ReadSmall(t.Context(), s, "a"); !errors.Is(err, store.ErrChanged) {
		t.Errorf("read %q: %v", data, err)
	}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

func TestPutAllocatesLittle(t *testing.T) {
	o := serve(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.Header.Get("X-Ms-Version") != "" {
			w.WriteHeader(http.StatusCreated)
		}
	})
	azure, s3 := mustOpen(t, o), mustOpen(t, store.Options{Endpoint: o.Endpoint, Bucket: "backups", AccessKeyID: "id", SecretAccessKey: "key"})
	for _, c := range []struct {
		s           store.Store
		size, limit int64
	}{{azure, 1000, 1 << 20}, {s3, 1000, 1 << 20}, {azure, 64 << 20, 12 << 20}} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		info, err := c.s.Put(t.Context(), "a", io.LimitReader(zeros{}, c.size))
		runtime.ReadMemStats(&after)
		if used := int64(after.TotalAlloc - before.TotalAlloc); err != nil || info.Size != c.size || used > c.limit {
			t.Errorf("%s: put %d of %d bytes with %d of memory: %v", c.s.Place(), info.Size, c.size, used, err)
		}
	}
}
