package running

import (
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
)

func TestFailureNamesTheStore(t *testing.T) {
	for flags, at := range map[string]store.Options{
		"azure://backups/prod --azure-endpoint https://blob.example.com":                   {Provider: v1alpha1.ProviderAzure, Endpoint: "https://blob.example.com", Bucket: "backups", Prefix: "prod", AccountKey: "secret"},
		"s3://backups --s3-endpoint https://s3.example.com --s3-host-style --s3-region eu": {Endpoint: "https://s3.example.com", HostStyle: true, Region: "eu", Bucket: "backups"},
	} {
		m := &restore.Marker{}
		m.Snapshot.Name = shot
		r := &run{Job: (&Jobs{}).job(quay, nil, at, &World{}, m)}
		r.marker = m
		want := "It failed. Fix the cause, then resume the restore with: quorate restore talos-offline --bundle BUNDLE.yaml --store " + flags + " --snapshot " + shot + " --node-endpoint ADDRESS"
		if got := r.failure("It failed."); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
