package storeio

import (
	"context"
	"log/slog"
	"time"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
)

// downloadTimeout is how long a download is retried while the checkpoint store fails.
const downloadTimeout = 2 * time.Minute

// retryingFiles retries reads from the checkpoint store. A restore that failed on one file would
// have to download all the others again.
type retryingFiles struct {
	Files
	logger  *slog.Logger
	failing *seldom.Log
}

// RetryDownloads returns files whose Download retries while the store is unavailable.
func RetryDownloads(files Files, logger *slog.Logger) Files {
	return retryingFiles{files, logger, new(seldom.Log)}
}

// Download implements statestore.Fetcher. It retries while the server of the store is unavailable,
// until downloadTimeout has passed or ctx ends.
func (p retryingFiles) Download(ctx context.Context, blob record.Blob, path string) error {
	began := time.Now()
	delay := backoff.Delay{Min: storePauseMin, Max: storePauseMax}
	for {
		err := p.Files.Download(ctx, blob, path)
		if !failure.StoreUnavailable(err) || time.Since(began) > downloadTimeout || delay.Sleep(ctx) != nil {
			return err
		}
		p.failing.Warn(p.logger, "a download from the checkpoint store failed during the restore; retrying",
			"file", blob.Name, "error", err)
	}
}
