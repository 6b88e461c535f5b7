package store

import "testing"

func TestRegionCannotChooseTheHostOfTheTokenService(t *testing.T) {
	for region, want := range map[string]string{"eu-central-1": "eu-central-1", "mine.s3": "us-east-1", "example.com/": "us-east-1"} {
		if got := identityRegion(region); got != want {
			t.Errorf("%q gives %q, want %q", region, got, want)
		}
	}
}
