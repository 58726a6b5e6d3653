package reads

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/view"
)

// This file answers the state requests of the HTTP API: it renders rows as JSON, and classifies
// errors.

// Lookup implements admin.StateReader.
func (r *Reader) Lookup(ctx context.Context, operator, key string) (text []byte, err error) {
	err = r.read(ctx, func(v *view.View) error {
		row, err := v.Get(ctx, operator, key)
		if err == nil {
			text = row.AppendJSON(nil)
		}
		return err
	})
	return text, stateError(err)
}

// LookupKeys implements admin.KeysReader.
func (r *Reader) LookupKeys(ctx context.Context, operator string, keys []string) (text []byte, err error) {
	err = r.read(ctx, func(v *view.View) (err error) {
		text, err = keysReply(ctx, v, operator, keys)
		return err
	})
	return text, stateError(err)
}

// keysReply returns {"checkpoint":N,"taken":TIME,"operator":NAME,"entries":[ROW or null,...]}.
// If an entry is null, the key may have had the wrong form, so "keyed_by":TEXT follows the entries.
func keysReply(ctx context.Context, v *view.View, operator string, keys []string) ([]byte, error) {
	end, described := "]}", false
	text := fmt.Appendf(nil, `{"checkpoint":%d,"taken":%q,"operator":`, v.Checkpoint,
		v.Taken.UTC().Format(time.RFC3339Nano))
	text = append(lazyjson.AppendQuoted(text, []byte(operator)), `,"entries":[`...)
	// done counts the answered keys, so it is the index of the key at which GetEach fails.
	done := 0
	err := v.GetEach(ctx, operator, keys, func(i int, row *view.Row) error {
		done++
		if i > 0 {
			text = append(text, ',')
		}
		if row == nil {
			text = append(text, "null"...)
		} else {
			text = row.AppendJSON(text)
		}
		if row == nil && !described {
			end, described = fmt.Sprintf(`],"keyed_by":%s}`, lazyjson.AppendQuoted(nil, []byte(v.KeyedBy(operator)))), true
		}
		if len(text)+len(end) >= admin.MaxStateReplyBytes {
			return fmt.Errorf("%w: the reply exceeds %d MiB at keys[%d]; ask for fewer keys at a time",
				view.ErrTooLarge, admin.MaxStateReplyBytes>>20, i)
		}
		return nil
	})
	if key := (*view.KeyError)(nil); errors.As(err, &key) {
		err = fmt.Errorf("keys[%d]: %w", done, err)
	}
	if err != nil {
		return nil, err
	}
	return append(text, end...), nil
}

// stateError converts the error of a lookup to an admin.StateError, whose Reason tells the HTTP API
// how to answer. It returns an error of unknown kind unchanged.
func stateError(err error) error {
	var operator *view.OperatorError
	var key *view.KeyError
	var absent *view.AbsentError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &operator):
		return &admin.StateError{Reason: admin.UnknownOperator, Text: err.Error()}
	case errors.As(err, &key):
		return &admin.StateError{Reason: admin.BadKey, Text: err.Error()}
	case errors.As(err, &absent):
		refusal := &admin.StateError{Reason: admin.NoEntry, Text: err.Error()}
		return &admin.NoEntryError{
			StateError: refusal, Checkpoint: int64(absent.From.Checkpoint), Taken: absent.From.Taken.UTC(),
		}
	case errors.Is(err, view.ErrTooLarge):
		return &admin.StateError{Reason: admin.TooLarge, Text: err.Error()}
	case temporary(err):
		return &admin.StateError{
			Reason: admin.Unavailable, Text: "cannot read committed state just now, retry the request: " + err.Error(),
		}
	}
	return err
}

// temporary reports whether the same lookup may succeed later.
func temporary(err error) bool {
	for _, cause := range []error{
		errClosed, errWaiting, view.ErrBackfilling, checkpoint.ErrNotFound, context.DeadlineExceeded, context.Canceled,
	} {
		if errors.Is(err, cause) {
			return true
		}
	}
	return failure.StoreUnavailable(err)
}
