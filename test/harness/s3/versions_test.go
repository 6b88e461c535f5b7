package s3

import (
	"errors"
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/quorate/quorate/internal/store"
)

// These are the calls of "Recover from old versions" in docs/backup/stores.md.
func TestOldVersionsComeBack(t *testing.T) {
	if !Selected().hasObjectLock {
		t.Skip("the bucket has no Object Lock; run make test-minio")
	}
	ctx, o := t.Context(), server.Options(folder())
	s := open(t, o)
	client := awss3.New(awss3.Options{
		BaseEndpoint: &server.Endpoint, Region: Region, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider(AccessKeyID, SecretAccessKey, ""),
		HTTPClient:  &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: requestTimeout},
	})
	put := func(name, content string) error {
		_, err := s.Put(ctx, name, strings.NewReader(content))
		return err
	}
	deleteVersion := func(key, version *string) error {
		_, err := client.DeleteObject(ctx, &awss3.DeleteObjectInput{Bucket: aws.String(Bucket), Key: key, VersionId: version})
		return err
	}
	names := []string{"deleted", "overwritten", "undeleted"}
	for _, name := range names {
		if err := put(name, "good"); err != nil {
			t.Fatal(err)
		}
	}
	before := listedTimes(t, s)
	if err := errors.Join(s.Delete(ctx, "deleted"), put("overwritten", "bad"), s.Delete(ctx, "undeleted")); err != nil {
		t.Fatal(err)
	}

	for _, name := range names {
		key := aws.String(path.Join(o.Prefix, name))
		all, err := client.ListObjectVersions(ctx, &awss3.ListObjectVersionsInput{Bucket: aws.String(Bucket), Prefix: key})
		if err != nil || len(all.Versions)+len(all.DeleteMarkers) != 2 {
			t.Fatalf("%s: got the versions %+v: %v", name, all, err)
		}
		for _, v := range all.Versions {
			if deleteVersion(key, v.VersionId) == nil {
				t.Fatalf("%s: a locked version was deleted", name)
			}
		}
		isCopied := name != "undeleted"
		if isCopied {
			oldest := path.Join(Bucket, *key) + "?versionId=" + *all.Versions[len(all.Versions)-1].VersionId
			_, err = client.CopyObject(ctx, &awss3.CopyObjectInput{Bucket: aws.String(Bucket), Key: key, CopySource: &oldest})
		} else {
			err = deleteVersion(key, all.DeleteMarkers[0].VersionId)
		}
		content, _, readErr := store.ReadSmall(ctx, s, name)
		if err := errors.Join(err, readErr); err != nil || string(content) != "good" {
			t.Fatalf("%s: got %q: %v", name, content, err)
		}
		// The pruning recognizes an object that was put back by its time.
		if after, isListed := listedTimes(t, s)[name]; !isListed || after.After(before[name]) != isCopied {
			t.Errorf("%s: the listed time was %s, and is %s", name, before[name], after)
		}
	}
}

func listedTimes(t *testing.T, s store.Store) map[string]time.Time {
	t.Helper()
	times := map[string]time.Time{}
	for object, err := range s.List(t.Context(), "") {
		if err != nil {
			t.Fatal(err)
		}
		times[object.Name] = object.Modified
	}
	return times
}
