package s3

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/storetest"
)

func TestSignedLinks(t *testing.T) {
	o := server.Options(folder())
	s := open(t, o)
	if err := s.CheckLink(t.Context(), "a"); err != nil {
		t.Errorf("check a link before the first object: %v", err)
	}
	putAndDownload(t, s, 100)
	o.SecretAccessKey = "wrong"
	if err := open(t, o).CheckLink(t.Context(), "absent"); !errors.Is(err, store.ErrRefused) {
		t.Errorf("check a link with a wrong signature: %v, want %v", err, store.ErrRefused)
	}
}

// putAndDownload writes the object "a", and reads it through a signed link.
func putAndDownload(t *testing.T, s store.Store, size int) {
	t.Helper()
	content := bytes.Repeat([]byte("x"), size)
	if _, err := s.Put(t.Context(), "a", bytes.NewReader(content)); err != nil {
		t.Fatal(err)
	}
	link, err := store.LinkTo(t.Context(), s, "a", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	body, err := link.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer body.Close()
	if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, content) {
		t.Errorf("read %d of %d bytes: %v", len(got), size, err)
	}
}

// SeaweedFS lists uploads without the time at which they began.
func TestSweepKeepsARunningUpload(t *testing.T) {
	p, o := proxy(t, false), server.Options(folder())
	sweeper := open(t, o)
	p.Set(func(r *http.Request) Fault {
		if isComplete(r) {
			if err := sweeper.Sweep(t.Context(), time.Now().Add(-time.Hour)); err != nil {
				t.Error(err)
			}
		}
		return Fault{}
	})
	o.Endpoint = p.URL
	putAndDownload(t, open(t, o), 9<<20)
}

// This shows that Object Lock is in effect for the other tests.
func TestObjectsAreLocked(t *testing.T) {
	if !Selected().hasObjectLock {
		t.Skip("the bucket has no Object Lock; run make test-minio")
	}
	o := server.Options(folder())
	s, object := open(t, o), path.Join(Bucket, o.Prefix, "a")
	putAndDownload(t, s, 100)
	header, err := server.request(t.Context(), http.MethodHead, object, "", nil)
	if err := errors.Join(err, s.Delete(t.Context(), "a")); err != nil {
		t.Fatal(err)
	}
	version := object + "?versionId=" + header.Get("X-Amz-Version-Id")
	if _, err := server.request(t.Context(), http.MethodDelete, version, "", nil); err == nil {
		t.Error("a locked version was deleted")
	}
	if _, err := server.request(t.Context(), http.MethodGet, version, "", nil); err != nil {
		t.Errorf("read the locked version: %v", err)
	}
}

// In a bucket with Object Lock, Ceph 16 ignores If-None-Match and fails every If-Match. A Ceph that
// passes the probe has to keep the whole contract.
func TestCephWithObjectLock(t *testing.T) {
	if os.Getenv(storeVariable) != "ceph" {
		t.Skip("run make test-ceph")
	}
	if err := server.createBucket(t.Context(), "locked", true); err != nil {
		t.Fatal(err)
	}
	locked := func(t *testing.T) store.Store {
		o := server.Options(folder())
		o.Bucket = "locked"
		return open(t, o)
	}
	if locked(t).Probe(t.Context()) == nil {
		storetest.Contract(t, locked)
	} else {
		storetest.ContractWithoutConditions(t, locked)
	}
}

// requireEncryption returns options with temporary credentials whose policy refuses a write without encryption.
// A bucket policy would not bind MinIO's root user.
func requireEncryption(t *testing.T) store.Options {
	t.Helper()
	const policy = `{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::*"},
		{"Effect": "Deny", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::*", "Condition": {"Null": {"s3:x-amz-server-side-encryption": "true"}}}]}`
	root := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
		return aws.Credentials{AccessKeyID: AccessKeyID, SecretAccessKey: SecretAccessKey}, nil
	})
	ctx, cancel := context.WithTimeout(t.Context(), requestTimeout)
	defer cancel()
	role, err := sts.New(sts.Options{BaseEndpoint: &server.Endpoint, Region: Region, Credentials: root}).AssumeRole(ctx, &sts.AssumeRoleInput{
		RoleArn: aws.String("arn:aws:iam:::role/test"), RoleSessionName: aws.String("test"), Policy: aws.String(policy),
	})
	if err != nil {
		t.Fatal(err)
	}
	o, c := server.Options(folder()), role.Credentials
	o.AccessKeyID, o.SecretAccessKey, o.SessionToken = *c.AccessKeyId, *c.SecretAccessKey, *c.SessionToken
	return o
}

func TestEncryptionByTheStore(t *testing.T) {
	if !Selected().hasKMS {
		t.Skip("the store has no KMS; run make test-minio")
	}
	restricted := requireEncryption(t)
	if _, err := open(t, restricted).Put(t.Context(), "a", strings.NewReader("x")); !errors.Is(err, store.ErrDenied) {
		t.Errorf("put without encryption: %v, want %v", err, store.ErrDenied)
	}
	for _, c := range []struct {
		kind      v1alpha1.ServerSideEncryption
		key, want string
	}{{v1alpha1.EncryptionAES256, "", "AES256"}, {"", kmsKey, "aws:kms"}} {
		t.Run(c.want, func(t *testing.T) {
			encrypting := func(t *testing.T, o store.Options) store.Store {
				o.ServerSideEncryption, o.KMSKeyID = c.kind, c.key
				return open(t, o)
			}
			o := restricted
			o.Prefix = folder()
			s := encrypting(t, o)
			wantEncrypted := func(what string, err error) {
				header, headErr := server.request(t.Context(), http.MethodHead, path.Join(Bucket, o.Prefix, "a"), "", nil)
				kind, key := header.Get("X-Amz-Server-Side-Encryption"), header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id")
				if err := errors.Join(err, headErr); err != nil || kind != c.want || !strings.HasSuffix(key, c.key) {
					t.Errorf("%s: the object is encrypted with %q and the key %q: %v", what, kind, key, err)
				}
			}
			version, err := s.Create(t.Context(), "a", []byte("one"))
			wantEncrypted("create", err)
			_, err = s.Replace(t.Context(), "a", []byte("two"), version)
			wantEncrypted("replace", err)
			putAndDownload(t, s, 100)
			wantEncrypted("put", nil)
			// MinIO also applies the policy to each part, for which the S3 API has no encryption header.
			putAndDownload(t, s, 9<<20)
			wantEncrypted("put in parts", nil)
			// The ETag of an encrypted object need not be the MD5 of its content.
			storetest.Contract(t, func(t *testing.T) store.Store { return encrypting(t, server.Options(folder())) })
		})
	}
}
