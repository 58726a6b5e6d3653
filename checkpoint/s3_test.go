package checkpoint_test

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/checkpoint/checkpointtest"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/tests/s3test/fakes3"
	"github.com/weirstream/weir/tests/virtual"
)

func TestS3(t *testing.T) {
	checkpointtest.Run(t, func(t *testing.T) checkpoint.Store {
		s := newS3Server(t)
		return s.open(t, s.options())
	})
}

func TestS3KindsOfBuckets(t *testing.T) {
	for _, kind := range []string{"Object Lock", "directory"} {
		t.Run(kind, func(t *testing.T) {
			checkpointtest.Run(t, func(t *testing.T) checkpoint.Store {
				s := newS3Server(t)
				s.bucket.Locked, s.bucket.Directory = kind == "Object Lock", kind == "directory"
				return s.open(t, s.options())
			})
		})
	}
}

// TestS3Faults has each request fail once, in one way and another, before it is answered.
func TestS3Faults(t *testing.T) {
	t.Parallel()
	checkpointtest.Run(t, func(t *testing.T) checkpoint.Store {
		t.Parallel() // each case has its own server, and mostly waits between retries
		s := newS3Server(t)
		store := s.open(t, s.options())
		var mu sync.Mutex
		seen := map[string]int{}
		s.fault = func(w http.ResponseWriter, r *http.Request) bool {
			mu.Lock()
			defer mu.Unlock()
			key := r.Method + r.URL.String() + r.Header.Get("Range")
			seen[key]++
			if seen[key] == 1 {
				kind := fnv.New32()
				fmt.Fprint(kind, key)
				s.fail(w, r, int(kind.Sum32()%5))
			}
			return seen[key] == 1
		}
		return store
	})
}

// fail answers a request in one of the ways in which it can go wrong.
func (s *s3Server) fail(w http.ResponseWriter, r *http.Request, kind int) {
	switch kind % 5 {
	case 0: // a proxy on the way has no server
		w.WriteHeader(http.StatusBadGateway)
	case 1:
		fakes3.Refuse(w, http.StatusServiceUnavailable, "SlowDown")
	case 2: // the connection breaks before the server has seen it
		panic(http.ErrAbortHandler)
	case 3: // or after it was carried out
		s.bucket.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	case 4: // or in the middle of the answer
		answer := httptest.NewRecorder()
		s.bucket.ServeHTTP(answer, r)
		for k, v := range answer.Header() {
			w.Header()[k] = v
		}
		w.Header().Set("Content-Length", fmt.Sprint(answer.Body.Len()))
		w.WriteHeader(answer.Code)
		_, _ = w.Write(answer.Body.Bytes()[:answer.Body.Len()/2])
		panic(http.ErrAbortHandler)
	}
}

// large writes a file that goes in the given number of parts. The last one has 1 MiB.
func large(t *testing.T, parts int) (path string, content []byte) {
	t.Helper()
	content = bytes.Repeat([]byte("0123456789abcdef"), ((parts-1)*16<<20+1<<20)/16)
	path = filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path, content
}

// TestS3Parts uploads a large file; the answer to the last request, which makes the object, is lost.
func TestS3Parts(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newS3Server(t)
		store := s.open(t, s.options())
		path, content := large(t, 3)
		var mu sync.Mutex
		lost, parts := false, 0
		s.fault = func(_ http.ResponseWriter, r *http.Request) bool {
			mu.Lock()
			defer mu.Unlock()
			if r.URL.Query().Has("partNumber") {
				parts++
			}
			if lost || r.Method != http.MethodPost || !r.URL.Query().Has("uploadId") {
				return false
			}
			lost = true
			s.bucket.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		blob, err := store.CreateFrom(t.Context(), "job/large", path)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := store.CreateFrom(t.Context(), "job/large", path); err != nil || parts != 3 || !lost {
			t.Errorf("again: %v, %d parts were sent, want 3 in all", err, parts)
		}
		back := filepath.Join(t.TempDir(), "back")
		if err := store.Fetch(t.Context(), blob, back); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(back); err != nil || !bytes.Equal(got, content) {
			t.Fatalf("fetched %d bytes of %d, or others: %v", len(got), len(content), err)
		}
		content[len(content)-1]++
		if _, err := store.Create(t.Context(), "job/large", content); !errors.Is(err, checkpoint.ErrExists) {
			t.Errorf("other content under a taken name: %v, want ErrExists", err)
		}
		if uploads := len(s.bucket.Uploads()); uploads != 0 {
			t.Errorf("%d uploads are left", uploads)
		}
	})
}

// TestS3ErrorAfterStatus200: the server answers the last request of an upload in parts before it is
// done, and may have to add that it failed.
func TestS3ErrorAfterStatus200(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newS3Server(t)
		store := s.open(t, s.options())
		path, _ := large(t, 3)
		var parts, failed atomic.Int64
		s.fault = func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Has("partNumber") {
				parts.Add(1)
			}
			if r.Method != http.MethodPost || !r.URL.Query().Has("uploadId") {
				return false
			}
			switch failed.Add(1) {
			case 1:
				fakes3.Refuse(w, http.StatusOK, "InternalError")
			case 2: // somebody else has made the object meanwhile
				s.bucket.ServeHTTP(httptest.NewRecorder(), r)
				fakes3.Refuse(w, http.StatusOK, "PreconditionFailed")
			default:
				return false
			}
			return true
		}
		if _, err := store.CreateFrom(t.Context(), "job/large", path); err != nil || parts.Load() != 3 || failed.Load() != 2 {
			t.Errorf("%v, after %d parts and %d tries to complete them, want 3 and 2", err, parts.Load(), failed.Load())
		}
	})
}

// TestS3GivesUpAnUpload whose parts the server does not take: nothing stays of it.
func TestS3GivesUpAnUpload(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newS3Server(t)
		store := s.open(t, s.options())
		path, _ := large(t, 3)
		s.fault = func(w http.ResponseWriter, r *http.Request) bool {
			bad := r.URL.Query().Get("partNumber") == "2"
			if bad {
				fakes3.Refuse(w, http.StatusForbidden, "AccessDenied")
			}
			return bad
		}
		var refused *s3store.S3Error
		if _, err := store.CreateFrom(t.Context(), "job/large", path); !errors.As(err, &refused) || !refused.Refused {
			t.Errorf("a part was refused: %v", err)
		}
		if objects, uploads := len(s.bucket.Objects()), len(s.bucket.Uploads()); objects != 1 || uploads != 0 {
			t.Errorf("%d objects and %d uploads are left, want the marker", objects, uploads)
		}
	})
}

// TestS3WithoutConditions is about servers that ignore If-None-Match, and those that refuse it.
func TestS3WithoutConditions(t *testing.T) {
	for name, refuses := range map[string]bool{"ignored": false, "refused": true} {
		t.Run(name, func(t *testing.T) {
			s := newS3Server(t)
			s.bucket.IgnoresConditions = true
			s.fault = func(w http.ResponseWriter, r *http.Request) bool {
				bad := refuses && r.Header.Get("If-None-Match") != ""
				if bad {
					fakes3.Refuse(w, http.StatusNotImplemented, "NotImplemented")
				}
				return bad
			}
			store := s.open(t, s.options())
			for range 2 {
				if _, err := store.Create(t.Context(), "job/f", []byte("first")); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := store.Create(t.Context(), "job/f", []byte("other")); !errors.Is(err, checkpoint.ErrExists) {
				t.Errorf("other content under a taken name: %v, want ErrExists", err)
			}
		})
	}
}

// TestS3Refusals: what only a person can change is said at the start, once, with the key that decides.
func TestS3Refusals(t *testing.T) {
	for _, c := range []struct {
		status     int
		code, want string
	}{
		{http.StatusForbidden, "InvalidAccessKeyId", "checkpoint.s3.access_key"},
		{http.StatusForbidden, "SignatureDoesNotMatch", "checkpoint.s3.secret_key"},
		{http.StatusForbidden, "AccessDenied", "permissions"},
		{http.StatusForbidden, "RequestTimeTooSkewed", "clocks"},
		{http.StatusNotFound, "NoSuchBucket", "checkpoint.store"},
		{http.StatusBadRequest, "AuthorizationHeaderMalformed", "checkpoint.s3.region"},
		{http.StatusBadRequest, "KMS.NotFoundException", "checkpoint.s3.kms_key"},
	} {
		s, asked := newS3Server(t), 0
		s.fault = func(w http.ResponseWriter, _ *http.Request) bool {
			asked++
			fakes3.Refuse(w, c.status, c.code)
			return true
		}
		refusedAtStart(t, s.options(), c.want)
		if asked != 1 {
			t.Errorf("%s: asked %d times", c.code, asked)
		}
	}
}

func refusedAtStart(t *testing.T, o s3store.S3Options, want string) {
	t.Helper()
	_, err := checkpoint.Open(t.Context(), checkpoint.Location{S3: &o}, slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
		t.Errorf("%v; want one line that names %s", err, want)
	}
}

// TestS3TakesNewKeys from a file that has changed, without a restart.
func TestS3TakesNewKeys(t *testing.T) {
	s := newS3Server(t)
	signed := ""
	s.fault = func(_ http.ResponseWriter, r *http.Request) bool {
		signed = r.Header.Get("Authorization")
		return false
	}
	file := filepath.Join(t.TempDir(), "credentials")
	o := s.options()
	o.Credentials = s3store.S3Credentials{File: file}
	var store checkpoint.Store
	for i, key := range []string{"old", "new"} {
		if err := os.WriteFile(file, []byte("[default]\naws_access_key_id = "+key+"\naws_secret_access_key = b\n"),
			0o600); err != nil {
			t.Fatal(err)
		}
		written := time.Unix(int64(i+1), 0)
		if err := os.Chtimes(file, written, written); err != nil {
			t.Fatal(err)
		}
		if store == nil {
			store = s.open(t, o)
		}
		if _, err := store.List(t.Context(), "job"); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(signed, "Credential="+key+"/") {
			t.Errorf("with the key %s in the file a request is signed %s", key, signed)
		}
	}
}

func TestS3Certificate(t *testing.T) {
	s := newS3Server(t)
	secure := httptest.NewUnstartedServer(s)
	secure.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo)
	secure.StartTLS()
	defer secure.Close()
	o := s.options()
	o.Endpoint = secure.URL
	refusedAtStart(t, o, "checkpoint.s3.ca")
	o.CA = filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(o.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}),
		0o600); err != nil {
		t.Fatal(err)
	}
	s.open(t, o)
}

// TestS3StartsBeforeItsServer: a start waits for a server, and says what it waited for when that does not come.
func TestS3StartsBeforeItsServer(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newS3Server(t)
		tries := 0
		s.fault = func(w http.ResponseWriter, _ *http.Request) bool {
			tries++
			if tries <= 7 { // more than one request is repeated
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			return tries <= 7
		}
		o := s.options()
		s.open(t, o)
		s.Server.Close()
		late := errors.New("too late")
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, late)
		defer cancel()
		_, err := checkpoint.Open(ctx, checkpoint.Location{S3: &o}, slog.New(slog.DiscardHandler))
		if !errors.Is(err, late) || !strings.Contains(err.Error(), "refused") {
			t.Errorf("%v; want that it is too late and the connection refused", err)
		}
	})
}

// TestS3Silence: a server that takes a request and says nothing, or stops in the middle of an answer, is asked again.
func TestS3Silence(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newS3Server(t)
		o := s.options()
		o.Silence = 300 * time.Millisecond
		store := s.open(t, o)
		var mu sync.Mutex
		silent := map[string]bool{}
		s.fault = func(w http.ResponseWriter, r *http.Request) bool {
			mu.Lock()
			first := !silent[r.Method]
			silent[r.Method] = true
			mu.Unlock()
			if !first {
				return false
			}
			_, _ = io.Copy(io.Discard, r.Body) // else the server does not see the client go
			if r.Method == http.MethodGet {
				w.Header().Set("ETag", fakes3.ETag([]byte("content")))
				w.Header().Set("Last-Modified", time.Unix(1e9, 0).UTC().Format(http.TimeFormat))
				w.Header().Set("Content-Length", "7")
				_, _ = w.Write([]byte("con"))
				w.(http.Flusher).Flush()
			}
			<-r.Context().Done()
			return true
		}
		blob, err := store.Create(t.Context(), "job/f", []byte("content"))
		if err != nil {
			t.Fatal(err)
		}
		if err := store.Fetch(t.Context(), blob, filepath.Join(t.TempDir(), "f")); err != nil || len(silent) != 2 {
			t.Errorf("%v after silence at %v", err, silent)
		}
	})
}

func TestS3Encryption(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const kind, key = "X-Amz-Server-Side-Encryption", "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"
		path, _ := large(t, 2)
		for _, c := range []struct {
			encryption s3store.Encryption
			key        string
			want       []string
		}{
			{s3store.EncryptNone, "", []string{"", ""}},
			{s3store.EncryptAES, "", []string{"AES256", ""}},
			{s3store.EncryptKMS, "k1", []string{"aws:kms", "k1"}},
		} {
			s := newS3Server(t)
			o := s.options()
			o.Encryption, o.KMSKey = c.encryption, c.key
			store := s.open(t, o)
			if _, err := store.Create(t.Context(), "job/small", nil); err != nil {
				t.Fatal(err)
			}
			if _, err := store.CreateFrom(t.Context(), "job/large", path); err != nil {
				t.Fatal(err)
			}
			for name, object := range s.bucket.Objects() {
				if got := []string{object.Header.Get(kind), object.Header.Get(key)}; !slices.Equal(got, c.want) {
					t.Errorf("%s: %s is stored with %q, want %q", c.encryption, name, got, c.want)
				}
			}
		}
	})
}

func TestS3SweepsUploads(t *testing.T) {
	s := newS3Server(t)
	store := s.open(t, s.options())
	now := time.Now()
	s.bucket.AddUpload("old", "some/where/job/old", now.Add(-time.Hour))
	s.bucket.AddUpload("young", "some/where/job/young", now)
	s.bucket.AddUpload("other", "some/where/jobs", now.Add(-time.Hour))
	if err := store.Sweep(t.Context(), "job", now.Add(-time.Minute)); err != nil {
		t.Fatal(err)
	}
	if uploads := s.bucket.Uploads(); !slices.Equal(uploads, []string{"other", "young"}) {
		t.Errorf("the uploads %q are left, want the young one and that of someone else", uploads)
	}
}

// TestS3LateSight: a server that refuses a name as taken, and shows only later what is there.
func TestS3LateSight(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newS3Server(t)
		store := s.open(t, s.options())
		if _, err := store.Create(t.Context(), "job/f", []byte("content")); err != nil {
			t.Fatal(err)
		}
		looks := 0
		s.fault = func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method == http.MethodHead {
				looks++
			}
			hidden := r.Method != http.MethodPut && looks <= 2
			if hidden {
				fakes3.Refuse(w, http.StatusNotFound, "NoSuchKey")
			}
			return hidden
		}
		if _, err := store.Create(t.Context(), "job/f", []byte("content")); err != nil || looks != 3 {
			t.Errorf("the same content again: %v after %d looks", err, looks)
		}
	})
}

func TestReadRangeTakesOneRequest(t *testing.T) {
	s := newS3Server(t)
	c := newCatalog(t, s.open(t, s.options()))
	blob, err := c.Put(t.Context(), checkpoint.NewRun(1, "test")+"/file", []byte("abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	var requests atomic.Int64
	s.fault = func(http.ResponseWriter, *http.Request) bool { return requests.Add(1) < 0 }
	got := make([]byte, 4)
	if err := c.ReadRange(t.Context(), blob, got, 2); err != nil || string(got) != "cdef" || requests.Load() != 1 {
		t.Errorf("got %q, %v after %d requests", got, err, requests.Load())
	}
	if err := c.ReadRange(t.Context(), blob, got, 3); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a range beyond the end: %v", err)
	}
	blob.Name += "-collected"
	if err := c.ReadRange(t.Context(), blob, got, 0); !errors.Is(err, checkpoint.ErrNotFound) {
		t.Errorf("a file that is not there: %v", err)
	}
}
