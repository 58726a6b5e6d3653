package storeio

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
)

// outage is a checkpoint store that fails for so long.
type outage struct {
	Files
	until time.Time
	err   error
	tries int
}

func (o *outage) Download(context.Context, record.Blob, string) error {
	o.tries++
	if time.Now().After(o.until) {
		return nil
	}
	return o.err
}

func TestARestoreOutlivesAnOutageOfTheStore(t *testing.T) {
	for name, c := range map[string]struct {
		lasts  time.Duration
		err    error
		fails  bool
		atOnce bool
	}{
		"a minute":             {time.Minute, &s3store.S3Error{Cause: errors.New("503")}, false, false},
		"an hour":              {time.Hour, &s3store.S3Error{Cause: errors.New("503")}, true, false},
		"a right that is gone": {time.Minute, &s3store.S3Error{Refused: true, Cause: errors.New("403")}, true, true},
		"a file that is gone":  {time.Minute, &checkpoint.CorruptError{File: "a"}, true, true},
		"none":                 {-time.Second, nil, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := &outage{until: time.Now().Add(c.lasts), err: c.err}
				err := retryingFiles{store, slog.New(slog.DiscardHandler), new(seldom.Log)}.Download(t.Context(),
					record.Blob{Name: "a"}, "")
				if (err != nil) != c.fails || (store.tries == 1) != c.atOnce {
					t.Errorf("%v after %d tries", err, store.tries)
				}
			})
		})
	}
}
