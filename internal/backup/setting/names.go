// Package setting names the settings of a backup in messages, as the fields of a resource or as the flags of a command.
package setting

// Retrying says that a problem may pass by itself.
const Retrying = "Quorate retries automatically."

// Names are the parts of a message that differ between a backup resource and a command.
type Names struct {
	// Process runs the backup, and Status is where it reports a failure. Both follow "the".
	Process, Status string
	// Retrying is empty for a command that makes one attempt.
	Retrying string
	// These name settings.
	Store, Schedule, Retention, Keep, Window, LifecycleDays, Identities string
	// These follow "Check".
	Permissions, Clocks, Scratch string
	// These are remedies: for a full store, for a login that etcd denies, and for a copy that writes into the same prefix.
	ShortenRetention, FixLogin, SeparateCopy string

	// These name settings of the object store.
	Bucket, Endpoint, Region, HostStyle, Encryption string
	// S3Address and AzureAddress are all settings that decide which server gets a request.
	S3Address, AzureAddress string
	// AddCA is what makes a CA trusted. Blocked is what may drop a request.
	DNS, AddCA, Blocked string
}

// Spec has the Names for a backup resource.
var Spec = Names{
	Process: "manager", Status: "condition Ready", Retrying: Retrying,
	Store: "spec.objectStore", Schedule: "spec.schedule", Retention: "spec.retention", Keep: "spec.keep", Window: "spec.continuous.window",
	LifecycleDays: "spec.lifecycleExpirationDays", Identities: "the Secret",
	Permissions:      "the credentials (spec.objectStore.credentialsRef) and their permissions",
	Clocks:           "the clocks of the manager's nodes",
	Scratch:          "the object stores of this namespace's backups, and the manager's disk",
	ShortenRetention: "or shorten the retention",
	FixLogin:         "update an ExternalEtcdBackup's credentials, or let an Etcd's spec.etcd.auth manage authentication",
	SeparateCopy:     "delete the backup or give it another prefix",

	Bucket: "spec.objectStore.bucket", Endpoint: "spec.objectStore.endpoint",
	Region: "spec.objectStore.region (--s3-region)", HostStyle: "spec.objectStore.hostStyle (--s3-host-style)",
	Encryption: "spec.objectStore.serverSideEncryption (--s3-server-side-encryption)",
	S3Address:  "endpoint, region and hostStyle in spec.objectStore", AzureAddress: "endpoint and provider in spec.objectStore",
	DNS: "the cluster's DNS", AddCA: "add its CA to the credentials Secret as ca.crt",
	Blocked: "firewall or NetworkPolicy blocks the manager",
}

// Flags has the Names for quorate backup run, and for the other commands that have --store.
var Flags = Names{
	Process: "command", Status: "log", Retrying: Retrying,
	Store: "--store", Schedule: "--schedule", Retention: "--retention", Keep: "the --keep flags", Window: "--window",
	LifecycleDays: "--lifecycle-expiration-days", Identities: "the file of --identity",
	Permissions: "the permissions of the directory or of the credentials",
	Clocks:      "this machine's clock",
	Scratch:     "the store, and the disk of --scratch",
	ShortenRetention: "shorten the retention and pass --override-retention, or delete an earlier history with " +
		"quorate backup delete --history. Snapshots that were put back stay for a week.",
	FixLogin:     "or correct --user and --password",
	SeparateCopy: "stop the backup or give it another --store",

	Bucket: "--store", Endpoint: "--s3-endpoint or --azure-endpoint",
	Region: "--s3-region", HostStyle: "--s3-host-style", Encryption: "--s3-server-side-encryption",
	S3Address: "--s3-endpoint, --s3-region and --s3-host-style", AzureAddress: "--azure-endpoint",
	DNS: "DNS", AddCA: "pass its CA with --s3-ca or --azure-ca", Blocked: "firewall blocks the command",
}
