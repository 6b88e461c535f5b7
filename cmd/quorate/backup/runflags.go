package backup

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/external"
	"github.com/quorate/quorate/internal/backup/standalone"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/snapshot"
)

// runOptions are the flags of quorate backup run.
type runOptions struct {
	name, writer, identity, scratch, metricsAddress string
	once, overridesRetention                        bool

	recipients []string
	minFree    freeSpace
	etcd       external.Flags
	store      cli.StoreFlags
	policy     backup.Policy
	keep       v1alpha1.KeepPolicy
	continuous v1alpha1.ContinuousBackup
}

// ignoredFlags are accepted, so that a command line can be copied from etcdctl.
var ignoredFlags = []string{"dial-timeout", "command-timeout", "keepalive-time", "keepalive-timeout"}

func (o *runOptions) addFlags(flags *pflag.FlagSet) {
	flags.SortFlags = false
	flags.StringVar(&o.name, "name", "", "Name of the backup, such as the node's name. It must stay the same across restarts. Required.")
	flags.StringVar(&o.writer, "writer", "", "ID under which the command finds its own history in the store. Never use one ID for two etcds. "+
		"Defaults to one that follows from the host name, the machine ID and --endpoints.")
	flags.StringVar(&o.identity, "identity", "", "File with the age identity that encrypts and signs; see quorate backup keygen. Required.")
	flags.StringSliceVar(&o.recipients, "recipient", nil, "Further age recipient that can decrypt the snapshots. May be repeated.")
	flags.StringVar((*string)(&o.policy.Compression), "compression", string(v1alpha1.CompressionZstd),
		"How to compress snapshots and recorded changes: zstd or none.")
	flags.BoolVar(&o.once, "once", false, "Take one verified snapshot, prune, and exit.")

	flags.StringSliceVar(&o.etcd.Endpoints, "endpoints", []string{"127.0.0.1:2379"}, "Client URLs of etcd.")
	flags.StringVar(&o.etcd.CACert, "cacert", "", "File with the CA bundle that verifies etcd's certificate.")
	flags.StringVar(&o.etcd.Cert, "cert", "", "File with the client certificate.")
	flags.StringVar(&o.etcd.Key, "key", "", "File with the client certificate's key.")
	flags.StringVar(&o.etcd.User, "user", "", "etcd user with the role root, as NAME or NAME:PASSWORD.")
	flags.StringVar(&o.etcd.Password, "password", "", "Password of --user. Prefer ETCDCTL_PASSWORD, which other users cannot read.")
	flags.BoolVar(&o.etcd.InsecureSkipTLSVerify, "insecure-skip-tls-verify", false, "Accept any certificate from etcd.")
	for _, name := range ignoredFlags {
		flags.Duration(name, 0, "Has no effect.")
		flags.Lookup(name).Hidden = true
	}

	flags.StringVar(&o.policy.Schedule, "schedule", "@hourly", "When to take snapshots: five cron fields in UTC, @hourly, @daily or @weekly.")
	flags.Int32Var(&o.policy.Retention, "retention", 48, "Number of the newest snapshots to keep.")
	flags.Int32Var(&o.keep.Daily, "keep-daily", 0, "Also keep the last snapshot of this many days. "+
		"Without any --keep flag or lifecycle rule, 7 daily and 4 weekly snapshots are kept.")
	flags.Int32Var(&o.keep.Weekly, "keep-weekly", 0, "Also keep the last snapshot of this many weeks.")
	flags.Int32Var(&o.keep.Monthly, "keep-monthly", 0, "Also keep the last snapshot of this many months.")
	flags.DurationVar(&o.continuous.Interval.Duration, "interval", v1alpha1.DefaultContinuousInterval,
		"How often to upload the recorded changes, from 5s to 10m. 0 records nothing.")
	flags.DurationVar(&o.continuous.Window.Duration, "window", v1alpha1.DefaultContinuousWindow, "How long every moment stays restorable.")
	flags.BoolVar(&o.overridesRetention, "override-retention", false,
		"Also prune what this writer has stored with another --schedule, --retention, --keep flag or --window.")
	flags.Int32Var(&o.policy.LifecycleExpirationDays, "lifecycle-expiration-days", 0,
		"Age at which a lifecycle rule of the bucket deletes objects. The command then deletes nothing.")

	o.store.AddFlags(flags, "A directory must exist. Required.")
	flags.StringVar((*string)(&o.store.Encryption), "s3-server-side-encryption", "", "Server-side encryption to request: AES256 or aws:kms.")
	flags.StringVar(&o.store.KMSKeyID, "s3-kms-key-id", "", "ID, alias or ARN of the KMS key. Implies --s3-server-side-encryption aws:kms.")
	flags.StringVar(&o.scratch, "scratch", "", "Directory for unencrypted temporary files. Defaults to the system's temporary directory.")
	flags.Func("min-free", "The `space` to leave free on the disks of --store and --scratch, such as 2GiB or 20%. "+
		"Defaults to 10%, and at most 5GiB.", o.minFree.parse)
	flags.StringVar(&o.metricsAddress, "metrics-address", "", "Address at which to serve Prometheus metrics, such as :9479.")
}

// backupName allows every host name, and nothing that is special in a file name.
var backupName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,199}$`)

// config checks the flags, and reads the files that they name.
func (o *runOptions) config(flags *pflag.FlagSet) (c standalone.Config, err error) {
	switch {
	case !backupName.MatchString(o.name):
		return c, errors.New("--name is required: pass a name of letters, digits, dots and dashes that never changes, such as the node's")
	case o.identity == "":
		return c, errors.New("--identity is required: pass the file with the backup's key, or create one with quorate backup keygen FILE")
	}
	if err := cmp.Or(o.store.Check(), o.checkPolicy(flags), applyEtcdctlVariables(flags)); err != nil {
		return c, err
	}
	c = standalone.Config{Name: o.name, Writer: o.writer, Policy: o.policy, OverridesRetention: o.overridesRetention, Location: o.store.Location}
	var keep *v1alpha1.KeepPolicy
	if slices.ContainsFunc([]string{"keep-daily", "keep-weekly", "keep-monthly"}, flags.Changed) {
		keep = &o.keep
	}
	c.Policy.SetKeep(keep)
	if !o.once && o.continuous.Interval.Duration > 0 {
		c.Policy.Continuous = &o.continuous
	}
	identity, err := new(offlineOptions).readKeyFile(o.identity)
	if err == nil {
		c.Key, err = snapshot.ParseKey(identity)
	}
	if err != nil {
		return c, fmt.Errorf("--identity: %w", err)
	}
	if c.Key, err = c.Key.WithRecipients("--recipient", o.recipients...); err != nil {
		return c, err
	}
	if o.etcd.Password == "" {
		o.etcd.User, o.etcd.Password, _ = strings.Cut(o.etcd.User, ":")
	}
	c.Endpoints, c.Credentials, err = o.etcd.Load()
	if err == nil && c.Writer == "" {
		c.Writer, err = defaultWriter(c.Endpoints)
	}
	return c, err
}

// defaultWriter uses both IDs of the machine, because clones share a machine ID, and many hosts are named localhost.
// A change of the formula would make every backup begin a new history.
func defaultWriter(endpoints []string) (string, error) {
	host, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("read the host name: %w; pass --writer", err)
	}
	machineID, _ := os.ReadFile("/etc/machine-id") // Most containers and other systems than Linux have none.
	sum := sha256.Sum256(fmt.Appendf(nil, "quorate.dev/writer %s %s", machineID, slices.Sorted(slices.Values(endpoints))))
	return fmt.Sprintf("%s-%x", host, sum[:6]), nil
}

// checkPolicy applies the limits of an ExternalEtcdBackup's fields.
func (o *runOptions) checkPolicy(flags *pflag.FlagSet) error {
	for _, name := range []string{"schedule", "interval", "window", "metrics-address"} {
		// With a lifecycle rule, the schedule says how often cron runs the command.
		if o.once && flags.Changed(name) && (name != "schedule" || o.policy.LifecycleExpirationDays == 0) {
			return fmt.Errorf("--%s cannot be combined with --once", name)
		}
	}
	switch interval, window := o.continuous.Interval.Duration, o.continuous.Window.Duration; {
	case !o.policy.Compresses() && o.policy.Compression != v1alpha1.CompressionNone:
		return errors.New("--compression must be zstd or none")
	case o.policy.LifecycleExpirationDays != 0 && o.store.Settings() == nil:
		return errors.New("--lifecycle-expiration-days needs a bucket, because nothing would prune a directory")
	case interval == 0 && flags.Changed("window"):
		return errors.New("--window cannot be combined with --interval 0, which records nothing")
	case interval == 0:
	case interval < 5*time.Second || interval > 10*time.Minute:
		return errors.New("--interval must be from 5s to 10m, or 0 to record nothing")
	case window < interval || window > 20_000*interval:
		return errors.New("--window must be 1 to 20,000 times --interval")
	}
	checkRange := func(name string, value, least, most int32) error {
		if value < least || value > most {
			return fmt.Errorf("--%s must be from %d to %d", name, least, most)
		}
		return nil
	}
	if _, err := snapshot.Due(o.policy.Schedule, time.Now()); err != nil {
		return fmt.Errorf("--schedule %w", err)
	}
	return cmp.Or(
		checkRange("retention", o.policy.Retention, 1, backup.MaxListed),
		checkRange("keep-daily", o.keep.Daily, 0, 300),
		checkRange("keep-weekly", o.keep.Weekly, 0, 300),
		checkRange("keep-monthly", o.keep.Monthly, 0, 300),
		checkRange("lifecycle-expiration-days", o.policy.LifecycleExpirationDays, 0, 3660))
}

// applyEtcdctlVariables sets the connection flags that were not passed.
func applyEtcdctlVariables(flags *pflag.FlagSet) error {
	for _, name := range []string{"endpoints", "cacert", "cert", "key", "user", "password", "insecure-skip-tls-verify"} {
		variable := "ETCDCTL_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
		if value := os.Getenv(variable); value != "" && !flags.Changed(name) {
			if err := flags.Set(name, value); err != nil {
				return fmt.Errorf("%s: %w", variable, err)
			}
		}
	}
	if os.Getenv("ETCDCTL_DISCOVERY_SRV") != "" && !flags.Changed("endpoints") { // The default may be another cluster.
		return errors.New("ETCDCTL_DISCOVERY_SRV is not supported; pass --endpoints")
	}
	return nil
}

// maxDefaultFree lets etcd defragment a database of its default quota, and write its WAL.
const maxDefaultFree = 5 << 30

// freeSpace is the value of --min-free.
type freeSpace struct {
	isSet          bool
	bytes, percent uint64
}

func (f *freeSpace) parse(text string) (err error) {
	*f = freeSpace{isSet: true}
	if number, isPercent := strings.CutSuffix(text, "%"); isPercent {
		f.percent, err = strconv.ParseUint(number, 10, 64)
	} else {
		f.bytes, err = humanize.ParseBytes(text)
	}
	// A bare 20 is meant as a percentage, and 1,5GiB would be read as 15GiB.
	isAmbiguous := 0 < f.bytes && f.bytes < 1000 || strings.Contains(text, ",")
	if err != nil || isAmbiguous || f.percent >= 100 || f.bytes > 1<<60 {
		return errors.New("expected a size such as 2GiB, a percentage such as 20%, or 0")
	}
	return nil
}

// bytesIn fails unless dir is a directory.
func (f *freeSpace) bytesIn(dir string) (int64, error) {
	if info, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) || err == nil && !info.IsDir() {
		return 0, fmt.Errorf("there is no directory %s", dir)
	}
	_, total, err := disk.Space(dir)
	switch {
	case err != nil:
		return 0, fmt.Errorf("check the free space in %s: %w", dir, err)
	case !f.isSet:
		return int64(min(total/10, maxDefaultFree)), nil
	}
	return int64(f.bytes + total/100*f.percent), nil
}
