package checkpoint_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/tests/s3test/fakes3"
	"github.com/weirstream/weir/tests/virtual"
)

// s3Server serves a bucket in memory, whose listings have pages of two names.
type s3Server struct {
	*httptest.Server
	bucket  *fakes3.Server
	network tcp.Network
	// fault may answer a request in its place; it returns whether it did.
	fault func(w http.ResponseWriter, r *http.Request) bool
}

func newS3Server(t testing.TB) *s3Server {
	s := &s3Server{bucket: fakes3.New(), network: virtual.NetworkOf(t)}
	s.bucket.PageSize = 2
	s.Server = virtual.Serve(t, s)
	return s
}

func (s *s3Server) options() s3store.S3Options {
	return s3store.S3Options{
		Bucket: fakes3.Bucket, Prefix: "some/where", Endpoint: s.URL, Region: "us-east-1",
		Addressing: s3store.AddressPath, Silence: 10 * time.Second, Network: s.network,
		Credentials: s3store.S3Credentials{AccessKey: "key", SecretKey: "secret"},
	}
}

// open returns the store as a job opens it.
func (s *s3Server) open(t testing.TB, o s3store.S3Options) *s3store.S3 {
	t.Helper()
	store, err := checkpoint.Open(t.Context(), checkpoint.Location{S3: &o}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s3 := store.(*s3store.S3)
	t.Cleanup(s3.Close)
	return s3
}

// ServeHTTP answers one request.
func (s *s3Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.fault == nil || !s.fault(w, r) {
		s.bucket.ServeHTTP(w, r)
	}
}
