package backup

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/internal/snapshot"
)

// skipHashCheck is named after etcdutl's flag. It applies only to the user's files, because nothing else proves the origin of a
// snapshot in a store. import lacks the flag, because it would sign the damaged data as verified.
const skipHashCheck = "skip-hash-check"

const wrongChecksumWarning = "Warning: the file's checksum is wrong, so keys may be missing or have wrong values, " +
	"and etcd may not start on this data."

func addSkipHashCheckFlag(cmd *cobra.Command) {
	cmd.Flags().Bool(skipHashCheck, false, "Accept a local snapshot file whose checksum is wrong. Keys may be missing or have wrong values.")
}

func skipsHashCheck(cmd *cobra.Command) bool {
	skips, _ := cmd.Flags().GetBool(skipHashCheck) // A command without the flag skips nothing.
	return skips
}

// explainChecksum adds the ways to go on to the error about a user's file.
func explainChecksum(err error) error {
	if errors.Is(err, snapshot.ErrChecksum) {
		return fmt.Errorf("%w; copy the file again, or if no intact copy exists, pass --%s", err, skipHashCheck)
	}
	return err
}
