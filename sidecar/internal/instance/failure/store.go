package failure

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/cloudstore"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/statestore"
)

// StoreError says what could not be written to the checkpoint store.
type StoreError struct {
	// Path is the directory or URL of the store. What names the data that was not written.
	Path, What string
	// State is the path of state.dir if the write failed there, and "" if it failed in the store.
	State string
	// Tries counts the failed tries to write the data, and Since is when they began.
	Tries int
	Since time.Time
	// Last is the error of the last try.
	Last error
}

// Error names what was to be written and where, how often it was tried, and the fix if one is known.
func (e *StoreError) Error() string {
	tried := ""
	if e.Tries > 1 {
		tried = fmt.Sprintf(" in %d tries since %s", e.Tries, e.Since.Format(time.TimeOnly))
	}
	place := "written to the checkpoint store " + e.Path
	if e.State != "" {
		place = "written in state.dir, " + e.State
	}
	return fmt.Sprintf("%s could not be %s%s: %v%s", e.What, place, tried, e.Last, storeHint(e.Last))
}

// Unwrap returns the error of the last try.
func (e *StoreError) Unwrap() error { return e.Last }

// Final reports whether the write must not be retried, even by a new attempt. Either it would fail
// the same way, or an fsync has failed and the contents of the files are unknown. IsFinal then
// keeps the job from starting another attempt.
func (e *StoreError) Final() bool {
	return storeRefused(e.Last) || errors.Is(e.Last, fs.ErrPermission) ||
		errors.Is(e.Last, checkpoint.ErrSync) || errors.Is(e.Last, statestore.ErrSync) ||
		errors.Is(e.Last, statestore.ErrInlineLimit) || errors.Is(e.Last, checkpoint.ErrTooLarge)
}

// OfStoreServer reports whether err comes from the bucket or the Kafka topic of a store.
func OfStoreServer(err error) bool {
	return errors.As(err, new(*s3store.S3Error)) || errors.As(err, new(*kafkastore.Error)) ||
		errors.As(err, new(*cloudstore.Error))
}

// StoreUnavailable reports whether the server of a store has failed, and a retry may succeed.
func StoreUnavailable(err error) bool { return OfStoreServer(err) && !storeRefused(err) }

// storeRefused reports whether the storage service or the Kafka broker of a store has rejected a
// request in a way that a retry cannot fix.
func storeRefused(err error) bool {
	var bucket *s3store.S3Error
	var topic *kafkastore.Error
	var cloud *cloudstore.Error
	return errors.As(err, &bucket) && bucket.Refused || errors.As(err, &topic) && topic.Refused ||
		errors.As(err, &cloud) && cloud.Refused
}

// LacksSpace reports whether a full disk has caused err.
func LacksSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, statestore.ErrNoSpace)
}

// storeHint returns advice for the administrator to append to the text of err, or "" if it has
// none.
func storeHint(err error) string {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return "; give the user of this process write permission there"
	case LacksSpace(err):
		return "; free some space there"
	case errors.Is(err, checkpoint.ErrSync), errors.Is(err, statestore.ErrSync):
		return "; fsync failed, so the disk may lose data: replace it before the next start"
	}
	return osprocess.FileLimitHint(err)
}

// WrapDirectory adds the configuration key of an unusable directory to err, and the fix if known.
func WrapDirectory(key string, err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%s: %w; give the user of this process write permission, or choose another directory", key, err)
	}
	return fmt.Errorf("%s: %w", key, err)
}
