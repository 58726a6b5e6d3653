package checkpoint_test

import (
	"bytes"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/tests/s3test/fakes3"
	"github.com/weirstream/weir/tests/virtual"
)

// TestS3RestartsUploadAfterConflict uses a server on which an upload stays unusable once its
// completion has failed with a conflict.
func TestS3RestartsUploadAfterConflict(t *testing.T) {
	content, other := bytes.Repeat([]byte("0123456789abcdef"), 1<<20+1), []byte("written by another instance")
	for _, c := range []struct {
		name   string
		status int
		// conflicts is the number of uploads that fail, uploads the number that must be begun.
		conflicts, uploads int64
		// rivalAt is the upload during whose completion another writer creates the object.
		rivalAt       int64
		unconditional bool
		want          []byte
	}{
		{name: "one conflict", status: 409, conflicts: 1, uploads: 2, want: content},
		{name: "conflict after status 200", status: 200, conflicts: 1, uploads: 2, want: content},
		{name: "the other writer wins", status: 409, conflicts: 1, rivalAt: 1, uploads: 1, want: other},
		{
			name: "the other writer wins without conditions", status: 409, conflicts: 1, rivalAt: 1, uploads: 1,
			unconditional: true, want: other,
		},
		{name: "the other writer wins during the restart", status: 409, conflicts: 1, rivalAt: 2, uploads: 2, want: other},
		{name: "endless conflicts", status: 409, conflicts: 100, uploads: 3},
	} {
		virtual.Subtest(t, c.name, func(t *testing.T) {
			const key = "some/where/job/large"
			s := newS3Server(t)
			s.bucket.IgnoresConditions = c.unconditional
			store := s.open(t, s.options())
			var uploads atomic.Int64
			s.fault = func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method != http.MethodPost {
					return false
				}
				if r.URL.Query().Has("uploads") {
					uploads.Add(1)
					return false
				}
				if uploads.Load() == c.rivalAt {
					s.bucket.Put(key, other)
				}
				if uploads.Load() > c.conflicts {
					return false
				}
				fakes3.Refuse(w, c.status, "ConditionalRequestConflict")
				return true
			}
			_, err := store.Create(t.Context(), "job/large", content)
			var failure *s3store.S3Error
			if retryable := errors.As(err, &failure) && !failure.Refused; retryable != (c.want == nil) ||
				errors.Is(err, checkpoint.ErrExists) != (c.rivalAt > 0) || (err == nil) != bytes.Equal(c.want, content) {
				t.Errorf("Create: %v", err)
			}
			if open := len(s.bucket.Uploads()); open != 0 || uploads.Load() != c.uploads {
				t.Errorf("%d uploads begun, want %d; %d left open", uploads.Load(), c.uploads, open)
			}
			if got := s.bucket.Objects()[key].Content; !bytes.Equal(got, c.want) {
				t.Errorf("the object has %d bytes, want %d", len(got), len(c.want))
			}
		})
	}
}
