package s3

import (
	"errors"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/storetest"
)

// The contract, against a server that is another process.
func TestContract(t *testing.T) {
	contract := storetest.Contract
	if Selected().IgnoresConditions {
		contract = storetest.ContractWithoutConditions
	}
	contract(t, func(t *testing.T) store.Store { return open(t, server.Options(folder())) })
}

func TestConditionOfAnUpload(t *testing.T) {
	s, vendor := open(t, server.Options(folder())), Selected()
	for size, isIgnored := range map[int]bool{
		storetest.ShortUpload: vendor.IgnoresConditions,
		storetest.LongUpload:  vendor.IgnoresConditions || vendor.mayIgnoreMultipartCondition,
	} {
		isKept := storetest.KeepsAFasterUpload(t, s, size)
		t.Logf("the store applies the condition to %d bytes: %t", size, isKept)
		if !isKept && !isIgnored {
			t.Errorf("an upload of %d bytes has replaced another writer's object", size)
		}
	}
}

func TestSettings(t *testing.T) {
	good := server.Options(folder())
	for _, c := range []struct {
		name string
		edit func(*store.Options)
		is   error
		want string
	}{
		{"no bucket", func(o *store.Options) { o.Bucket = "" }, store.ErrSettings, "invalid object store settings: no bucket is set"},
		{"no key", func(o *store.Options) { o.AccessKeyID = "" }, store.ErrSettings, "invalid object store settings: access key ID or secret access key is empty"},
		{"an endpoint that is no URL", func(o *store.Options) { o.Endpoint = "s3.example.com" }, store.ErrSettings,
			"invalid object store settings: endpoint s3.example.com is not a URL that begins with http:// or https://"},
		{"a CA that is none", func(o *store.Options) { o.CA = []byte("x") }, store.ErrSettings, "invalid object store settings: the CA is not a PEM certificate"},
		{"another bucket", func(o *store.Options) { o.Bucket = "elsewhere" }, store.ErrSettings,
			"stat object a: invalid object store settings: bucket elsewhere does not exist; create it or correct the bucket name"},
		{"an unknown key", func(o *store.Options) { o.AccessKeyID = "nobody" }, store.ErrSettings,
			"stat object a: invalid object store settings: the store responded with HTTP 404 XAdminUserNotFound: No user exists with the provided access key ID."},
		{"a wrong key", func(o *store.Options) { o.SecretAccessKey = "wrong" }, store.ErrDenied, "stat object a: access denied: SignatureDoesNotMatch: The request signature we calculated does not match the signature you provided. Check your key and signing method."},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := good
			c.edit(&o)
			s, err := store.New(o)
			if err == nil {
				_, err = s.Stat(t.Context(), "a")
			}
			if !errors.Is(err, c.is) || errors.Is(err, store.ErrNotFound) || err.Error() != c.want {
				t.Errorf("said %v, want %s", err, c.want)
			}
		})
	}
}

// A bucket that is missing is not an empty one: a marker would be overlooked.
func TestMissingBucketIsNoAbsence(t *testing.T) {
	o := server.Options(folder())
	o.Bucket = "elsewhere"
	s := open(t, o)
	_, _, get := s.Get(t.Context(), "a")
	_, put := s.Put(t.Context(), "a", strings.NewReader("x"))
	_, create := s.Create(t.Context(), "a", nil)
	for what, err := range map[string]error{"get": get, "put": put, "create": create, "delete": s.Delete(t.Context(), "a"), "remove": s.Remove(t.Context(), "a", "v"), "probe": s.Probe(t.Context())} {
		if !errors.Is(err, store.ErrSettings) || errors.Is(err, store.ErrNotFound) {
			t.Errorf("%s: %v", what, err)
		}
	}
	for _, err := range s.List(t.Context(), "") {
		if !errors.Is(err, store.ErrSettings) {
			t.Errorf("list: %v", err)
		}
	}
}

// What lies in a folder of the bucket is not seen from another one, nor from above.
func TestFoldersAreApart(t *testing.T) {
	inner := server.Options(folder())
	outer := inner
	outer.Prefix = strings.TrimSuffix(inner.Prefix, inner.Prefix[strings.LastIndex(inner.Prefix, "/"):])
	beside := inner
	beside.Prefix += "0"
	if _, err := open(t, inner).Put(t.Context(), "a", strings.NewReader("x")); err != nil {
		t.Fatal(err)
	}
	for _, o := range []store.Options{outer, beside} {
		for info, err := range open(t, o).List(t.Context(), "") {
			t.Errorf("from %s: %s, %v", o.Prefix, info.Name, err)
		}
	}
}
