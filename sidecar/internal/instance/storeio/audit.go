package storeio

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// maxAuditPause is the longest time between two checks for lost files.
const maxAuditPause = time.Minute

// Loss is the result of a check for lost files.
type Loss struct {
	// Replaced counts the lost files that were uploaded again.
	Replaced int
	// Remaining has an error for each of the others.
	Remaining []error
}

// Note adds a lost file. err is the result of its upload.
func (l *Loss) Note(name string, err error) {
	if err == nil {
		l.Replaced++
		return
	}
	l.Remaining = append(l.Remaining, fmt.Errorf("%s: %w", name, err))
}

// Audit calls check regularly until ctx ends, and reports each loss to the log and through warn.
// check looks for files of the last checkpoint that are missing from the store, and uploads them
// again where it can. The pause between two calls is the interval of partition discovery, or
// maxAuditPause if that is less.
func Audit(ctx context.Context, s *settings.Settings, warn func(string), check func(context.Context) (Loss, error)) {
	var failing seldom.Log
	for sleep.For(ctx, min(cmp.Or(s.Discovery, maxAuditPause), maxAuditPause)) == nil {
		loss, err := check(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			failing.Warn(s.Logger, "cannot check that the files of the last checkpoint exist; trying again", "error", err)
		}

		// The warning is never withdrawn, so its text must still be true once the files are
		// replaced.
		if loss.Replaced+len(loss.Remaining) > 0 {
			warn("the checkpoint store has lost files; the job replaces them, and must not be stopped while its log " +
				"repeats an error about them; find the cause, and check the savepoints in that store")
		}
		if loss.Replaced > 0 {
			s.Logger.Warn("uploaded lost files of the last checkpoint again", "files", loss.Replaced)
		}
		if len(loss.Remaining) > 0 {
			s.Logger.Error("the last checkpoint cannot be restored, because the store has lost files; taking another",
				"files", len(loss.Remaining), "first", loss.Remaining[0])
		}
	}
}

// ErrNoCopy means that a lost file cannot be uploaded again.
var ErrNoCopy = errors.New("the instance has no copy of the file")
