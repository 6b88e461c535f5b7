package standalone

import "strings"

// Reword turns a message for the user of a backup resource into one that names the command's flags.
// TestNoMessageNamesASpec fails if a shared message names a field that the table lacks.
func Reword(message string) string { return wording.Replace(message) }

var wording = strings.NewReplacer(Rewordings...)

// Rewordings has pairs of a phrase and its replacement. Each phrase is before those that it begins with.
var Rewordings = []string{
	"the credentials (spec.objectStore.credentialsRef) and their permissions", "the permissions of the directory or of the credentials",
	"spec.objectStore.serverSideEncryption (--s3-server-side-encryption)", "--s3-server-side-encryption",
	"spec.objectStore.region (--s3-region)", "--s3-region",
	"spec.objectStore.hostStyle (--s3-host-style)", "--s3-host-style",
	"endpoint, region and hostStyle in spec.objectStore", "--s3-endpoint, --s3-region and --s3-host-style",
	"endpoint and provider in spec.objectStore", "--azure-endpoint",
	"spec.objectStore.endpoint", "--s3-endpoint or --azure-endpoint",
	"spec.objectStore.bucket", "--store",
	"spec.objectStore and", "--store and",
	"spec.lifecycleExpirationDays", "--lifecycle-expiration-days",
	"spec.continuous.window", "--window",
	"spec.retention", "--retention",
	"spec.keep", "the --keep flags",
	"spec.schedule", "--schedule",
	"spec.recipients", "--recipient",
	"update an ExternalEtcdBackup's credentials, or let an Etcd's spec.etcd.auth manage authentication", "or correct --user and --password",
	"add its CA to the credentials Secret as ca.crt", "pass its CA with --s3-ca or --azure-ca",
	"to the Secret, below the current identity", "to the file of --identity, below the current identity",
	"no credentials Secret is set, and ", "",
	"create one with age-keygen", "create one with quorate backup keygen",
	"delete the backup or give it another prefix", "stop the backup or give it another --store",
	"the object stores of this namespace's backups, and the manager's disk", "the store, and the disk of --scratch",
	"the recordings of this namespace are", "the waiting changes are",
	" on the manager's node, or move the manager to a node with a larger disk", ", or choose another --scratch",
	"the clocks of the manager's nodes", "this machine's clock",
	"or shorten the retention; ", "shorten the retention and pass --override-retention, or delete an earlier history with " +
		"quorate backup delete --history. Snapshots that were put back stay for a week. ",
	"the cluster's DNS", "DNS",
	"firewall or NetworkPolicy", "firewall",
	"the condition Ready says", "the log says",
	"The condition Ready says", "The log says",
	"the manager", "the command",
	"The manager", "The command",
}
