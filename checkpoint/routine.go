package checkpoint

import (
	"slices"
	"strings"
)

// UpgradePrefix begins the name of a savepoint that an upgrade has taken.
const UpgradePrefix = "upgrade-"

// IsRoutine reports whether Weir took a savepoint by itself and expects it to outlive its input. The
// newest scheduled savepoint is not routine, because it is the job's backup. all has the names of
// the job's savepoints.
func IsRoutine(name string, all []string) bool {
	if IsScheduled(name) {
		return slices.ContainsFunc(all, func(other string) bool { return IsScheduled(other) && other > name })
	}
	return IsAutomatic(name) || strings.HasPrefix(name, UpgradePrefix)
}
