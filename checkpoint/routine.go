package checkpoint

import (
	"regexp"
	"slices"
)

// UpgradePrefix begins the name of a savepoint that an upgrade has taken.
const UpgradePrefix = "upgrade-"

// upgradeName matches the names that weir upgrade gives, and those that a job gives before it
// converts its plan. A user's savepoint may have the same prefix.
var upgradeName = regexp.MustCompile(`^` + UpgradePrefix + `(\d{8}-\d{6}-[a-z2-7]{4}|checkpoint-\d+-[0-9a-f]{8})$`)

// IsOfUpgrade reports whether name has the form of a savepoint that an upgrade has taken.
func IsOfUpgrade(name string) bool { return upgradeName.MatchString(name) }

// IsRoutine reports whether a savepoint is one that Weir took by itself, on a schedule or before a
// change. It is normal that Kafka eventually deletes the input from which such a savepoint would
// resume. The newest scheduled savepoint is not routine, because it is the job's backup. The
// parameter all has the names of the job's savepoints.
func IsRoutine(name string, all []string) bool {
	if IsScheduled(name) {
		return slices.ContainsFunc(all, func(other string) bool { return IsScheduled(other) && other > name })
	}
	return IsAutomatic(name) || IsOfUpgrade(name)
}
