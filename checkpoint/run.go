package checkpoint

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/weirstream/weir/record"
)

// InstanceIDLength is the number of letters and digits in the id of an instance.
const InstanceIDLength = 12

// NewRun returns a unique name for a run, which is one attempt in one process. Two processes with
// the same attempt number get different names. attempt must exceed that of every checkpoint that
// the run restores. instance is the ID of the instance, and has InstanceIDLength lowercase letters
// and digits.
func NewRun(attempt record.Attempt, instance string) string {
	return fmt.Sprintf("%06d.%s%s", attempt, instance, strings.ToLower(rand.Text()[:12]))
}

// RunInstance returns the instance ID that was passed to NewRun. It returns "" if run is malformed,
// or too short to contain an ID.
func RunInstance(run string) string {
	parts := runForm.FindStringSubmatch(run)
	if parts == nil || len(parts[2]) <= InstanceIDLength {
		return ""
	}
	return parts[2][:InstanceIDLength]
}

// runForm matches the name of a run. Its first group is the attempt. The second is the ID of the
// instance followed by random characters.
var runForm = regexp.MustCompile(`^([0-9]{6,18})\.([a-z0-9]+)$`)

// CompareRuns orders runs by attempt, oldest first. The name breaks a tie, so that two competing
// instances with the same attempt agree on which run is the newest.
func CompareRuns(a, b string) int {
	first, _ := RunAttempt(a)
	second, _ := RunAttempt(b)
	return cmp.Or(cmp.Compare(first, second), cmp.Compare(a, b))
}

// RunAttempt returns the attempt of a run that NewRun named.
func RunAttempt(run string) (attempt record.Attempt, ok bool) {
	parts := runForm.FindStringSubmatch(run)
	if parts == nil {
		return 0, false
	}
	n, err := strconv.ParseInt(parts[1], 10, 64)
	return record.Attempt(n), err == nil && n > 0
}
