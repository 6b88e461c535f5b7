package restoring

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestProviderTellsStoresApart(t *testing.T) {
	type at = StoreSettings
	for _, c := range []struct {
		now, then at
		want      string
	}{
		{at{Provider: v1alpha1.ProviderS3}, at{}, ""},
		{at{Provider: v1alpha1.ProviderAzure}, at{Provider: v1alpha1.ProviderAzure, Region: "eu-1"}, ""},
		{at{Provider: v1alpha1.ProviderAzure}, at{}, "the provider is Azure now and was S3 in the snapshot"},
	} {
		if got := strings.Join(c.now.changed(c.then), ", "); got != c.want {
			t.Errorf("%+v and %+v: %q", c.now, c.then, got)
		}
	}
}

func TestRecoveryFromAzure(t *testing.T) {
	got := Recovery{Store: "azure://backups/prod", Endpoint: "https://account.example.com", Region: "us-east-1", HostStyle: true}.Command()
	if !strings.Contains(got, " --store azure://backups/prod --azure-endpoint https://account.example.com --snapshot ") {
		t.Error(got)
	}
}
