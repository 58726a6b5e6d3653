package upgrade

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
)

// WayBackError refuses to delete the savepoint from before the job's newest upgrade, edit or
// rebuild. weir rollback could not undo that change without it.
type WayBackError struct{ RefusedError }

// Option is the flag that deletes the savepoint anyway.
func (e *WayBackError) Option() string { return "--force" }

// CheckDelete fails if a savepoint of the catalog's job is still needed. It returns a *RefusedError
// for the savepoint of a pending rollback, and a *WayBackError for that of the newest upgrade. The
// function last loads the job's last committed checkpoint, which shows whether a rollback request
// has been carried out. If that function fails, an unexpired request is treated as pending.
func CheckDelete(
	ctx context.Context, catalog *checkpoint.Catalog, name string, last func() (*checkpoint.Manifest, error),
) error {
	// A rollback uses only the savepoints of upgrades, and the automatic ones of edits and
	// rebuilds.
	if !strings.HasPrefix(name, savepointPrefix) && !checkpoint.IsAutomatic(name) {
		return nil
	}
	r, err := catalog.Rollback(ctx)
	if err != nil && !errors.Is(err, checkpoint.ErrUnreadable) { // no coordinator obeys a damaged request
		return err
	}
	// An unexpired request needs its savepoint, unless it is spent: the job has restored one since.
	if r != nil && r.Savepoint == name && time.Now().Before(r.Expires) {
		if m, err := last(); err != nil || !r.Spent(m) {
			return &RefusedError{fmt.Sprintf("a rollback to it is requested until %s: complete the rollback, "+
				"or withdraw it with weir rollback --cancel",
				r.Expires.Format(time.RFC3339))}
		}
	}
	if checkpoint.IsAutomatic(name) {
		return checkDeleteAutomatic(ctx, catalog, name)
	}
	switch u, err := catalog.FindUpgrade(ctx, func(*checkpoint.Upgrade) bool { return true }); {
	case errors.Is(err, checkpoint.ErrUnreadable):
		return &WayBackError{RefusedError{"it may be the way back from the newest upgrade: " + err.Error()}}
	case err != nil:
		return err
	case u != nil && u.Savepoint == name:
		return &WayBackError{
			RefusedError{
				fmt.Sprintf("it is the way back from the newest upgrade, to %s; "+
					"weir rollback cannot undo that upgrade without it", u.To),
			},
		}
	}
	return nil
}

// checkDeleteAutomatic returns a *WayBackError for the newest automatic savepoint.
func checkDeleteAutomatic(ctx context.Context, catalog *checkpoint.Catalog, name string) error {
	names, err := catalog.AutomaticNames(ctx)
	if len(names) > 0 && names[0] == name {
		return &WayBackError{RefusedError{"it has the state from before the newest edit or rebuild; " +
			"weir rollback cannot undo that change without it"}}
	}
	return err
}
