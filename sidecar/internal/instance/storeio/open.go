package storeio

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/progress"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/statestore"
)

var errSlowStore = errors.New("the checkpoint store did not respond within kafka.start_timeout")

// Open opens the job's part of the checkpoint store. It fails if kafka.start_timeout passes without
// progress. A store in a Kafka topic is read when it is opened, which may take longer than that as
// long as data keeps arriving.
func Open(ctx context.Context, s *settings.Settings) (*checkpoint.Catalog, error) {
	ctx, cancel := progress.WithTimeout(ctx, s.Timeouts.Start, errSlowStore)
	defer cancel()
	store, err := checkpoint.Open(ctx, s.Checkpoint.Store, s.Logger)
	if err != nil {
		return nil, storeError(err)
	}
	if topic, ok := store.(*kafkastore.Store); ok {
		for _, warning := range topic.Report().Warnings {
			s.Logger.Warn(warning)
		}
	}

	catalog, err := checkpoint.NewCatalog(store, s.Job)
	if err != nil {
		return nil, err
	}
	catalog.FindOtherJobsBeside(s.Checkpoint.Store)
	if s.Savepoints.Store != nil {
		err = catalog.FindScheduledIn(*s.Savepoints.Store)
	}
	return catalog, err
}

// storeError adds the name of the setting to an error from opening the store. An error that needs
// an administrator is returned as it is, unless it comes from the store's server. Any other error
// is reported as a problem of the store's directory.
func storeError(err error) error {
	if failure.OfStoreServer(err) {
		return fmt.Errorf("checkpoint.store: %w", err)
	}
	if failure.NeedsIntervention(err) {
		return err
	}
	return failure.WrapDirectory("checkpoint.store", err)
}

// Files is the part of the checkpoint store that keyed state uses.
type Files interface {
	statestore.Uploader
	statestore.Fetcher
	// Discard removes a file that no checkpoint refers to.
	Discard(context.Context, record.Blob) error
}

// CleanupTimeout bounds the removal of leftover files, which also runs after a context has ended.
const CleanupTimeout = 10 * time.Second
