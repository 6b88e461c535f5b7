package cluster

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Unprotect is the merge patch that allows the deletion of an Etcd and of its namespace.
const Unprotect = `{"spec":{"deletionProtection":false}}`

// KubectlFunc runs kubectl in some cluster.
type KubectlFunc func(ctx context.Context, stdin string, args ...string) (Result, error)

var liftingCommand = regexp.MustCompile(`first run: kubectl ((?:patch|annotate) .*) \((?:deletion-protection|dependency-kept)\)`)

// maxRefusals is more than any test has Etcds in one namespace, whose refusal names one of them at a time.
const maxRefusals = 50

// DeleteAnyway runs kubectl as a user does who means a deletion. After a refusal by deletion-protection, or for a backup's key, it runs the
// commands that the refusal gives, and tries again. It returns the first result without such a refusal.
func DeleteAnyway(ctx context.Context, kubectl KubectlFunc, args ...string) (Result, error) {
	result, err := kubectl(ctx, "", args...)
	for range maxRefusals {
		commands := liftingCommand.FindAllStringSubmatch(result.Stderr, -1)
		if err != nil || len(commands) == 0 {
			break
		}
		for _, command := range commands {
			lifted, err := kubectl(ctx, "", strings.Fields(strings.ReplaceAll(command[1], "'", ""))...)
			if err != nil {
				return lifted, err
			}
			// The API server's cache can still have an Etcd that is gone.
			if lifted.Code != 0 && !strings.Contains(lifted.Stderr, "(NotFound)") {
				return lifted, fmt.Errorf("kubectl %s: %w: %s", command[1], ErrRefused, lifted.Stderr)
			}
		}
		// The refused attempt has deleted the other objects that it named.
		result, err = kubectl(ctx, "", slices.Concat(args, []string{"--ignore-not-found"})...)
	}
	return result, err
}
