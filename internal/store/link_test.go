package store

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
)

// serveCredentials gives this process a container role, which issues key-1, key-2 and so on with these lifetimes, and then fails.
func serveCredentials(t *testing.T, lifetimes []time.Duration) (endpoint string) {
	var calls atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		n := int(calls.Add(1))
		if n > len(lifetimes) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprintf(w, `{"AccessKeyId":"key-%d","SecretAccessKey":"secret","Token":"token","Expiration":%q}`, n, time.Now().Add(lifetimes[n-1]).Format(time.RFC3339))
	}))
	t.Cleanup(server.Close)
	t.Cleanup(identities.Clear)
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", server.URL)
	return server.URL
}

func TestLinkLastsAsLongAsPossible(t *testing.T) {
	for name, row := range map[string]struct {
		lifetimes []time.Duration
		key       string
		lasts     time.Duration
	}{
		"an access key":            {nil, "static", 2 * time.Hour},
		"enough time is left":      {[]time.Duration{6 * time.Hour, 7 * time.Hour}, "key-1", 2 * time.Hour},
		"little time is left":      {[]time.Duration{3 * time.Minute, time.Hour}, "key-2", time.Hour},
		"new ones outlast it":      {[]time.Duration{3 * time.Minute, 6 * time.Hour}, "key-2", 2 * time.Hour},
		"new ones would end first": {[]time.Duration{time.Hour, 15 * time.Minute}, "key-1", time.Hour},
		"the issuer fails":         {[]time.Duration{time.Hour}, "key-1", time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := New(Options{Endpoint: serveCredentials(t, row.lifetimes), Bucket: "backups", AccessKeyID: "static", SecretAccessKey: "secret", CloudIdentity: row.lifetimes != nil})
			if err != nil {
				t.Fatal(err)
			}
			link, err := LinkTo(t.Context(), s, "a", 2*time.Hour)
			if err != nil || !strings.Contains(link.URL, "X-Amz-Credential="+row.key) || !strings.Contains(link.URL, "X-Amz-Expires=7200") {
				t.Errorf("the link is %s, %v, want one of %s", link.URL, err, row.key)
			}
			if left := time.Until(link.Expires); left > row.lasts || left < row.lasts-time.Minute || link.HasExpired() {
				t.Errorf("the link lasts %s, want %s", left, row.lasts)
			}
		})
	}
}

// The SDK goes on returning expired credentials while their issuer is down.
func TestExpiredCredentialsAreNotUsed(t *testing.T) {
	endpoint := serveCredentials(t, []time.Duration{-time.Minute, -time.Minute})
	s, err := New(Options{Endpoint: endpoint, Bucket: "backups", CloudIdentity: true})
	if err != nil {
		t.Fatal(err)
	}
	if link, err := LinkTo(t.Context(), s, "a", time.Hour); err == nil {
		t.Errorf("got a link that ends at %s, want an error", link.Expires)
	}
	if _, err := s.Stat(t.Context(), "a"); err == nil || !strings.Contains(err.Error(), "could not be renewed") {
		t.Errorf("got %v, want the cause", err)
	} else if strings.Contains(err.Error(), noCloudIdentity) {
		t.Errorf("got %v, although credentials were found", err)
	}
}

func TestCredentialsOfAnInstanceRoleOutlastTheirReportedEnd(t *testing.T) {
	found, err := unexpired(aws.Credentials{Source: ec2rolecreds.ProviderName, CanExpire: true, Expires: time.Now().Add(-time.Minute)}, nil)
	if err != nil || endsBefore(found, time.Now().Add(time.Hour)) {
		t.Errorf("got %+v and the error %v, want credentials that can sign a link", found, err)
	}
}

func TestCredentialsOfAProcessAreUsedWithinTheMargin(t *testing.T) {
	found := aws.Credentials{Source: processcreds.ProviderName, CanExpire: true, Expires: time.Now().Add(-renewBefore / 2)}
	if _, err := unexpired(found, nil); err != nil {
		t.Error(err)
	}
}

func TestLinkOfAnEarlierReleaseHasNoEnd(t *testing.T) {
	link := Link{URL: "link"}
	if content, err := json.Marshal(link); err != nil || string(content) != `{"url":"link"}` || link.HasExpired() {
		t.Errorf("%s, %v, expired: %t", content, err, link.HasExpired())
	}
}
