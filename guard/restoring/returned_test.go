package restoring

import (
	"slices"
	"testing"
)

const (
	absent = "SnapshotWithoutBackup: The snapshot does not contain TalosEtcdBackup nightly of cluster prod in namespace default. " +
		"Without it, the controllers could not find the restore marker and complete the restore. " +
		"Choose a snapshot taken after the TalosEtcdBackup was created. " +
		"Alternatively, restore offline and recreate the TalosEtcdBackup with its current spec once the Kubernetes API is available: " + recoverCommand
	noSecret = "SnapshotWithoutCredentials: The snapshot does not contain Secret default/keys, which holds the object store credentials of backup nightly in the " +
		"snapshot. Without it, the controllers could not find the restore marker and complete the restore. " +
		"Choose a snapshot taken after the Secret was created. Alternatively, restore offline and create the Secret once the Kubernetes API is available: " + recoverCommand
	unread = "The spec of backup nightly in the snapshot could not be read, possibly because objects are encrypted at rest. " +
		"The controllers use that spec to find the restore marker. If spec.objectStore has changed since the snapshot, set it to its current value once the " +
		"Kubernetes API is available."
)

// another is what is said of a store that differs in these settings.
func another(changed string) string {
	return "BackupInAnotherStore: In the snapshot, backup nightly points to a different object store: " + changed + ". The controllers would search that store for the restore marker and could not complete the restore. " +
		"Choose a snapshot taken after the change, or revert spec.objectStore if the previous settings reach the same objects. " +
		"Alternatively, restore offline and set spec.objectStore to its current value once the Kubernetes API is available: " + recoverCommand
}

// What the rewind brings back has to lead to the marker. What cannot be read is a doubt,
// and no refusal.
//
// covers: C-9
func TestReturned(t *testing.T) {
	here := StoreSettings{Endpoint: "https://s3.example.com", Region: "us-east-1", Bucket: "backups", Prefix: "prod"}
	at := func(change func(*StoreSettings)) *Returned {
		there := here
		change(&there)
		return &Returned{Store: &there, Secret: "keys"}
	}
	for _, tt := range []struct {
		name   string
		found  *Returned
		blocks []string
		doubts []string
	}{
		{"nobody has looked", nil, nil, nil},
		{"the same", at(func(*StoreSettings) {}), nil, nil},
		{"the region left out", at(func(s *StoreSettings) { s.Region = "" }), nil, nil},
		{"a slash behind the endpoint", at(func(s *StoreSettings) { s.Endpoint += "/" }), nil, nil},
		{"another bucket", at(func(s *StoreSettings) { s.Bucket = "old" }), []string{another("the bucket is backups now and was old in the snapshot")}, nil},
		{"another endpoint", at(func(s *StoreSettings) { s.Endpoint = "http://s3.example.com" }),
			[]string{another("the endpoint is https://s3.example.com now and was http://s3.example.com in the snapshot")}, nil},
		{"another region", at(func(s *StoreSettings) { s.Region = "eu-1" }), []string{another("the region is us-east-1 now and was eu-1 in the snapshot")}, nil},
		{"no prefix", at(func(s *StoreSettings) { s.Prefix = "" }), []string{another("the prefix is prod now and was unset in the snapshot")}, nil},
		{"all of it", at(func(s *StoreSettings) { *s = StoreSettings{Region: "eu-1", Bucket: "old"} }),
			[]string{another("the endpoint is https://s3.example.com now and was unset in the snapshot, the region is us-east-1 now and was eu-1 in the snapshot, the bucket is backups now and was old in the snapshot, the prefix is prod now and was unset in the snapshot")}, nil},
		{"absent", &Returned{Absent: true}, []string{absent}, nil},
		{"unreadable", &Returned{}, nil, []string{unread}},
		{"without its Secret", &Returned{Store: &here, Secret: "keys", NoSecret: true}, []string{noSecret}, nil},
		{"another bucket, without its Secret", &Returned{Store: &StoreSettings{Endpoint: here.Endpoint, Bucket: "old", Prefix: "prod"}, Secret: "keys", NoSecret: true},
			[]string{another("the bucket is backups now and was old in the snapshot"), noSecret}, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := possibleProspect()
			p.Namespace, p.Store, p.Returned = "default", here, tt.found
			var got []string
			for _, b := range Blocked(p) {
				got = append(got, string(b.Reason)+": "+b.Message)
			}
			if !slices.Equal(got, tt.blocks) {
				t.Errorf("got  %q\nwant %q", got, tt.blocks)
			}
			if got := Doubts(p); !slices.Equal(got, tt.doubts) {
				t.Errorf("doubts: got  %q\nwant %q", got, tt.doubts)
			}
		})
	}
}
