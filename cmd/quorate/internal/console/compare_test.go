package console

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/diff"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/internal/testing/sample"
	"github.com/quorate/quorate/internal/testing/workertest"
)

func TestMain(m *testing.M) { workertest.Main(m) }

// shop is a console with the Etcd orders and its backup hourly.
type shop struct {
	*server
	t      *testing.T
	backup *v1alpha1.EtcdBackup
	bucket store.Store
	key    *snapshot.Key
	// denied keeps the user from reading Secrets.
	denied bool
}

func newShop(t *testing.T) *shop {
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "shop", Name: name} }
	s := &shop{t: t, backup: &v1alpha1.EtcdBackup{ObjectMeta: named("hourly")}}
	s.backup.Spec.EtcdRef.Name, s.backup.Spec.IdentityRef.Name = "orders", "identity"
	s.key, err = snapshot.ParseKey([]byte(identity.String()))
	must(t, err)
	s.bucket, err = store.NewFolder(t.TempDir())
	must(t, err)
	kube := fake.NewClientBuilder().WithScheme(operate.Scheme()).WithObjects(s.backup,
		&corev1.Secret{ObjectMeta: named("identity"), Data: map[string][]byte{v1alpha1.KeyIdentity: []byte(identity.String())}},
		&v1alpha1.Etcd{ObjectMeta: named("orders"), Spec: v1alpha1.EtcdSpec{Replicas: new(int32(1))}, Status: v1alpha1.EtcdStatus{
			ClusterID: "c1", Replicas: 1, Members: []v1alpha1.EtcdMember{{Name: "orders-0", Role: v1alpha1.RoleVoter, Healthy: true}},
		}},
	).WithIndex(&corev1.Event{}, "involvedObject.apiVersion", func(client.Object) []string { return nil }).WithInterceptorFuncs(interceptor.Funcs{
		Get: func(ctx context.Context, kube client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
			if _, isSecret := o.(*corev1.Secret); isSecret && s.denied {
				return apierrors.NewForbidden(corev1.Resource("secrets"), key.Name, errors.New("not allowed"))
			}
			return kube.Get(ctx, key, o, opts...)
		},
	}).Build()
	s.server = newServer(t.Context(), kube, 1, Options{Config: &rest.Config{}, ShowLink: func(string) {}})
	s.openStore = func(context.Context, client.Reader, v1alpha1.Backup) (store.Store, error) { return s.bucket, nil }
	t.Cleanup(s.work.Wait)
	return s
}

// take stores and lists a snapshot with these keys, an hour after the one before. Every second one is compressed.
func (s *shop) take(keys ...string) string {
	at := time.Date(2030, 1, 2, len(s.backup.Status.Snapshots), 0, 0, 0, time.UTC)
	object, sealed := sample.Seal(s.t, sample.Of(s.t, keys...), s.key, at.Hour()%2 == 1)
	m := snapshot.Meta{Name: snapshot.SnapshotName(at), Namespace: "shop", Cluster: "orders", EtcdUID: "1", Size: sealed.Size, PlainSize: sealed.PlainSize, Sum: sealed.Sum, PlainSum: sealed.PlainSum}
	signed, err := m.Sign(s.key)
	must(s.t, err)
	for name, content := range map[string]io.Reader{m.Name: bytes.NewReader(object), snapshot.MetaName(m.Name): bytes.NewReader(signed)} {
		_, err := s.bucket.Put(s.t.Context(), name, content)
		must(s.t, err)
	}
	s.backup.Status.Snapshots = append([]v1alpha1.Snapshot{{Name: m.Name, Time: metav1.NewTime(at)}}, s.backup.Status.Snapshots...)
	s.save()
	return m.Name
}

func (s *shop) save() { must(s.t, s.kube.Update(s.t.Context(), s.backup)) }

const asHTML, asJSON = "text/html", "application/json"

// send is a POST if there is a form. It checks the status and some words, and returns the body and the Location.
func (s *shop) send(accept, path string, form url.Values, status int, words ...string) (body, next string) {
	s.t.Helper()
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	r := httptest.NewRequestWithContext(s.t.Context(), method, "http://localhost:1"+s.authenticator.prefix+path, strings.NewReader(form.Encode()))
	r.Header.Set("Accept", accept)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.AddCookie(&http.Cookie{Name: cookieName, Value: s.authenticator.secret})
	w := httptest.NewRecorder()
	s.handler().ServeHTTP(w, r)
	if body = w.Body.String(); w.Code != status {
		s.t.Fatalf("%s %s: got %d, want %d:\n%s", method, path, w.Code, status, body)
	}
	for _, word := range words {
		if !strings.Contains(body, word) {
			s.t.Errorf("%s %s lacks %q:\n%s", method, path, word, body)
		}
	}
	return body, strings.TrimPrefix(w.Header().Get("Location"), s.authenticator.prefix)
}

// watchScratch returns a function that counts the console's temporary files.
func watchScratch(t *testing.T) func() int {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	return func() int {
		left, err := os.ReadDir(dir)
		must(t, err)
		return len(left)
	}
}

const comparePath = "/etcdbackups/shop/hourly/compare"

func TestComparison(t *testing.T) {
	s, many := newShop(t), []string{"/kept"}
	for i := range maxKeys + 7 {
		many = append(many, fmt.Sprintf("/orders/%03d", i))
	}
	before := s.take(many...)
	after := s.take("/kept", "<script>", "/a\x1b[2J\xff\u202e", "/long/"+strings.Repeat("x", 9000), "/registry/configmaps/shop/menu")
	scratch := watchScratch(t)
	s.send(asHTML, "/etcds/shop/orders", nil, http.StatusOK, comparePath)
	s.send(asHTML, comparePath, nil, http.StatusOK, before+`" selected`, after+`" selected`)

	body, result := s.send(asJSON, comparePath, url.Values{}, http.StatusCreated)
	var got differences
	must(t, json.Unmarshal([]byte(body), &got))
	if got.Total != (diff.Counts{Deleted: maxKeys + 7, Added: 4}) || len(got.Keys[diff.Deleted]) != maxKeys || len(body) > 8000 || scratch() > 0 {
		t.Errorf("%d temporary files are left after %s", scratch(), body)
	}
	page, _ := s.send(asHTML, result, nil, http.StatusOK, "207 deleted, 0 changed, 4 added", "<code>/orders/</code>", "and 7 more", "in namespace shop</th>",
		"&lt;script&gt;", `/a\x1b[2J\xff\u202e`, "(9006 bytes)", "backup diff etcdbackup/hourly", "--snapshot "+before, "--to-snapshot ")
	if strings.Contains(page, "<script>") || strings.Contains(page, "data-live") {
		t.Errorf("the page has a key as markup, or keeps updating:\n%s", page)
	}
	s.send(asJSON, comparePath, url.Values{"from": {after}, "to": {before}, "prefix": {"/orders/00"}}, http.StatusCreated, `"total":{"deleted":0,"changed":0,"added":10}`)
}

func TestComparisonIsRefused(t *testing.T) {
	s := newShop(t)
	before, after := s.take("/a"), s.take("/b")
	scratch := watchScratch(t)
	s.send(asJSON, comparePath, url.Values{"from": {after}}, http.StatusBadRequest, "two different snapshots")
	s.send(asJSON, comparePath, url.Values{"from": {"../x"}}, http.StatusBadGateway, "no trusted snapshot named ../x")
	s.send(asHTML, "/comparisons/none", nil, http.StatusNotFound, "has expired")

	info, err := s.bucket.Stat(t.Context(), after)
	must(t, err)
	_, err = s.bucket.Put(t.Context(), after, bytes.NewReader(make([]byte, info.Size)))
	must(t, err)
	s.send(asJSON, comparePath, url.Values{"from": {before}}, http.StatusBadGateway, "Cannot compare the snapshots: "+after)

	s.denied, s.bucket = true, nil
	s.send(asHTML, comparePath, nil, http.StatusForbidden, "secrets")
	if s.send(asJSON, comparePath, url.Values{}, http.StatusForbidden, "secrets"); scratch() > 0 {
		t.Error("temporary files are left")
	}
}

// Whoever has the backup's identity can sign any size.
func TestComparisonKeepsItsSizeLimit(t *testing.T) {
	const uncompressed, compressed = 0, 1
	for _, c := range []struct {
		snapshot int
		size     int64
		want     string
	}{
		{compressed, maxCompared, "reads at most"},
		{compressed, math.MaxInt64, "reads at most"},
		{compressed, 512, "decompresses to more than the expected 512 bytes"},
		{uncompressed, 512, "larger than its metadata says"},
	} {
		s := newShop(t)
		name := []string{s.take("/a"), s.take("/b")}[c.snapshot]
		data, _, err := store.ReadSmall(t.Context(), s.bucket, snapshot.MetaName(name))
		must(t, err)
		m, err := snapshot.DecodeMeta(data)
		must(t, err)
		m.PlainSize = c.size
		data, err = m.Sign(s.key)
		must(t, err)
		_, err = s.bucket.Put(t.Context(), snapshot.MetaName(name), bytes.NewReader(data))
		must(t, err)
		s.send(asJSON, comparePath, url.Values{}, http.StatusBadGateway, c.want)
	}
}

// silentStore never answers for a snapshot.
type silentStore struct {
	store.Store
	name string
}

func (s silentStore) Get(ctx context.Context, name string) (io.ReadCloser, store.Info, error) {
	if name != s.name {
		return s.Store.Get(ctx, name)
	}
	<-ctx.Done()
	return nil, store.Info{}, ctx.Err()
}

func TestComparisonStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.take("/a")
		s.bucket = silentStore{s.bucket, s.take("/b")}
		scratch := watchScratch(t)
		_, first := s.send(asHTML, comparePath, url.Values{}, http.StatusSeeOther)
		one := scratch()
		for began := time.Now(); time.Since(began) < 2*abandonAfter; {
			s.send(asHTML, first, nil, http.StatusOK, "Comparing the snapshots", "data-awaited")
		}

		_, second := s.send(asHTML, comparePath, url.Values{}, http.StatusSeeOther)
		if s.send(asHTML, first, nil, http.StatusGone, "another one was started"); one == 0 || scratch() != one {
			t.Errorf("one comparison has %d temporary files, and two have %d", one, scratch())
		}
		s.work.Wait()
		s.send(asHTML, second, nil, http.StatusGone, "its page was closed")

		if s.send(asJSON, comparePath, url.Values{}, http.StatusBadGateway, "too little progress"); scratch() > 0 {
			t.Error("temporary files are left")
		}
	})
}

func TestComparisonWithASnapshotInParts(t *testing.T) {
	s, at := newShop(t), time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)
	base := snapshot.Meta{Name: snapshot.SnapshotName(at), Time: at, Namespace: "shop", Cluster: "orders", EtcdUID: "1", EtcdClusterID: "c1", Revision: sample.Revision}
	sample.Put(t, s.bucket, s.key, base)
	parts := recorded.InParts(t, s.bucket, s.key, base, "/a", "/b")
	s.send(asJSON, comparePath, url.Values{"from": {base.Name}, "to": {parts.Name}}, http.StatusCreated, `"total":{"deleted":0,"changed":0,"added":2}`)
}
