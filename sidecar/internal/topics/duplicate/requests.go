package duplicate

import (
	"context"
	"errors"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/progress"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/txsink"
)

var errNoResponse = errors.New("the check for another instance got no response within kafka.start_timeout")

// ask makes a request with a deadline. Requests to the brokers are retried until their context
// ends, so without the deadline a check would hang for the length of an outage, and report nothing.
func ask[T any](ctx context.Context, s *settings.Settings, request func(context.Context) (T, error)) (T, error) {
	ctx, cancel := progress.WithTimeout(ctx, s.Timeouts.Start, errNoResponse)
	defer cancel()
	return request(ctx)
}

func (d *Detector) takenOver(ctx context.Context, txns *txsink.Transactions) (
	txsink.Takeover, []txsink.TransactionState, error,
) {
	ctx, cancel := progress.WithTimeout(ctx, d.opts.Settings.Timeouts.Start, errNoResponse)
	defer cancel()
	return txns.TakenOver(ctx)
}

func (d *Detector) manifest(ctx context.Context, location string) (*checkpoint.Manifest, error) {
	return ask(ctx, d.opts.Settings, func(ctx context.Context) (*checkpoint.Manifest, error) {
		return d.opts.Catalog.Read(ctx, location, "")
	})
}
