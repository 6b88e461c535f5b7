package store

import (
	"strings"
	"testing"
	"time"
)

func TestRegionCannotChooseTheHostOfTheTokenService(t *testing.T) {
	for region, want := range map[string]string{"eu-central-1": "eu-central-1", "mine.s3": "us-east-1", "example.com/": "us-east-1"} {
		if got := identityRegion(region); got != want {
			t.Errorf("%q gives %q, want %q", region, got, want)
		}
	}
}

// Signing a link shows the endpoint without a request.
func TestDualStackEndpoint(t *testing.T) {
	for _, row := range []struct{ variable, endpoint, want string }{
		{"", "", "https://backups.s3.us-east-1.amazonaws.com/a?"},
		{"true", "", "https://backups.s3.dualstack.us-east-1.amazonaws.com/a?"},
		{"true", "https://s3.example.com", "https://s3.example.com/backups/a?"},
	} {
		t.Setenv("AWS_USE_DUALSTACK_ENDPOINT", row.variable)
		s, err := New(Options{Endpoint: row.endpoint, Bucket: "backups", AccessKeyID: "id", SecretAccessKey: "key"})
		if err != nil {
			t.Fatal(err)
		}
		if link, err := LinkTo(t.Context(), s, "a", time.Hour); err != nil || !strings.HasPrefix(link.URL, row.want) {
			t.Errorf("%+v: got %s, %v", row, link.URL, err)
		}
	}
}
