package preflight

import (
	"reflect"
	"slices"
	"testing"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/snapshot"
)

// A backup is found in a snapshot by its namespace, name and cluster. Where it cannot be
// said that it is not there, it is not absent.
func TestWithInspection(t *testing.T) {
	nightly := restoring.Prospect{Namespace: "default", Backup: "nightly", BackupOf: "prod"}
	of := func(cluster string) *snapshot.BackupSpec {
		return &snapshot.BackupSpec{Cluster: cluster, Provider: "S3", Endpoint: "https://s3.example.com", Region: "eu-1", Bucket: "backups", Prefix: "prod", Secret: "keys"}
	}
	others := []snapshot.Backup{{Namespace: "other", Name: "nightly", Spec: of("prod")}, {Namespace: "default", Name: "hourly", Spec: of("prod")}}
	with := func(spec *snapshot.BackupSpec) snapshot.Inspection {
		return snapshot.Inspection{Backups: append(slices.Clone(others), snapshot.Backup{Namespace: "default", Name: "nightly", Spec: spec})}
	}
	for _, tt := range []struct {
		name  string
		found snapshot.Inspection
		want  restoring.Returned
	}{
		{"there", with(of("prod")), restoring.Returned{
			Store: &restoring.StoreSettings{Provider: "S3", Endpoint: "https://s3.example.com", Region: "eu-1", Bucket: "backups", Prefix: "prod"}, Secret: "keys", NoSecret: true}},
		{"others alone", snapshot.Inspection{Backups: others}, restoring.Returned{Absent: true}},
		{"of another cluster", with(of("pier")), restoring.Returned{Absent: true}},
		{"unreadable", with(nil), restoring.Returned{}},
		{"perhaps left out", snapshot.Inspection{Backups: others, MoreBackups: 1}, restoring.Returned{}},
	} {
		if got := withInspection(nightly, tt.found); !reflect.DeepEqual(*got.Returned, tt.want) {
			t.Errorf("%s: got %+v, want %+v", tt.name, *got.Returned, tt.want)
		}
	}
}
