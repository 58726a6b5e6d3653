package checkpoint_test

import (
	"crypto/md5"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/tests/virtual"
)

// s3Server is as much of an S3 server as a store needs, in memory, with one bucket, "weir". It does
// not check signatures; the integration tests have a real server.
type s3Server struct {
	*httptest.Server
	network tcp.Network
	// deaf makes it ignore If-None-Match, as some servers do.
	deaf bool
	// fault may answer a request in its place; it returns whether it did.
	fault func(w http.ResponseWriter, r *http.Request) bool
	mu    struct {
		sync.Mutex
		objects map[string]s3Object
		uploads map[string]*s3Upload
	}
}

type s3Object struct {
	content []byte
	header  http.Header // x-amz-meta-… and encryption
}

type s3Upload struct {
	key    string
	begun  time.Time
	header http.Header
	parts  map[int][]byte
}

func newS3Server(t testing.TB) *s3Server {
	s := &s3Server{network: virtual.NetworkOf(t)}
	s.mu.objects, s.mu.uploads = map[string]s3Object{}, map[string]*s3Upload{}
	s.Server = virtual.Serve(t, s)
	return s
}

func (s *s3Server) options() checkpoint.S3Options {
	return checkpoint.S3Options{
		Bucket: "weir", Prefix: "some/where", Endpoint: s.URL, Region: "us-east-1", Addressing: checkpoint.AddressPath,
		Silence: 10 * time.Second, Network: s.network,
		Credentials: checkpoint.S3Credentials{AccessKey: "key", SecretKey: "secret"},
	}
}

// open returns the store as a job opens it.
func (s *s3Server) open(t testing.TB, o checkpoint.S3Options) *checkpoint.S3 {
	t.Helper()
	store, err := checkpoint.Open(t.Context(), checkpoint.Location{S3: &o}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s3 := store.(*checkpoint.S3)
	t.Cleanup(s3.Close)
	return s3
}

// ServeHTTP answers one request.
func (s *s3Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.fault == nil || !s.fault(w, r) {
		s.serve(w, r)
	}
}

func (s *s3Server) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	if sum := sha256.Sum256(body); len(body) > 0 && r.Header.Get("X-Amz-Content-Sha256") != hex.EncodeToString(sum[:]) {
		refuse(w, http.StatusBadRequest, "XAmzContentSHA256Mismatch")
		return
	}
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	if bucket != "weir" {
		refuse(w, http.StatusNotFound, "NoSuchBucket")
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q := r.URL.Query()
	switch {
	case key == "" && q.Has("uploads"):
		s.listUploads(w, q.Get("prefix"))
	case key == "":
		s.list(w, q.Get("prefix"), q.Get("continuation-token"))
	case q.Has("uploads") || q.Has("uploadId"):
		s.multipart(w, r, key, body)
	default:
		s.object(w, r, key, body)
	}
}

func (s *s3Server) object(w http.ResponseWriter, r *http.Request, key string, body []byte) {
	switch r.Method {
	case http.MethodPut:
		s.put(w, r, key, s3Object{body, kept(r.Header)})
	case http.MethodDelete:
		delete(s.mu.objects, key)
		w.WriteHeader(http.StatusNoContent)
	default:
		o, ok := s.mu.objects[key]
		if !ok {
			refuse(w, http.StatusNotFound, "NoSuchKey")
			return
		}
		for k, v := range o.header {
			w.Header()[k] = v
		}
		w.Header().Set("ETag", etag(o.content))
		http.ServeContent(w, r, "", time.Unix(1e9, 0), strings.NewReader(string(o.content)))
	}
}

func (s *s3Server) put(w http.ResponseWriter, r *http.Request, key string, o s3Object) bool {
	if _, taken := s.mu.objects[key]; taken && !s.deaf && r.Header.Get("If-None-Match") == "*" {
		refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
		return false
	}
	s.mu.objects[key] = o
	w.Header().Set("ETag", etag(o.content))
	return true
}

func (s *s3Server) multipart(w http.ResponseWriter, r *http.Request, key string, body []byte) {
	q := r.URL.Query()
	id := q.Get("uploadId")
	u := s.mu.uploads[id]
	switch {
	case id == "":
		id = fmt.Sprint("upload-", len(s.mu.uploads))
		s.mu.uploads[id] = &s3Upload{key, time.Now(), kept(r.Header), map[int][]byte{}}
		answer(w, "<InitiateMultipartUploadResult><UploadId>%s</UploadId></InitiateMultipartUploadResult>", id)
	case u == nil:
		refuse(w, http.StatusNotFound, "NoSuchUpload")
	case r.Method == http.MethodPut:
		n, _ := strconv.Atoi(q.Get("partNumber"))
		u.parts[n] = body
		w.Header().Set("ETag", etag(body))
	case r.Method == http.MethodDelete:
		delete(s.mu.uploads, id)
		w.WriteHeader(http.StatusNoContent)
	default:
		var whole []byte
		for n := 1; n <= len(u.parts); n++ {
			whole = append(whole, u.parts[n]...)
		}
		if s.put(w, r, key, s3Object{whole, u.header}) {
			delete(s.mu.uploads, id)
			answer(w, "<CompleteMultipartUploadResult><Bucket>weir</Bucket><Key>%s</Key></CompleteMultipartUploadResult>", key)
		}
	}
}

// list answers with pages of two names.
func (s *s3Server) list(w http.ResponseWriter, prefix, after string) {
	var keys []string
	for k := range s.mu.objects {
		if strings.HasPrefix(k, prefix) && k > after {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	var b strings.Builder
	if len(keys) > 2 {
		keys = keys[:2]
		fmt.Fprintf(&b, "<IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>", keys[1])
	}
	for _, k := range keys {
		fmt.Fprintf(&b, "<Contents><Key>%s</Key></Contents>", k)
	}
	answer(w, "<ListBucketResult>%s</ListBucketResult>", b.String())
}

func (s *s3Server) listUploads(w http.ResponseWriter, prefix string) {
	var b strings.Builder
	for id, u := range s.mu.uploads {
		if strings.HasPrefix(u.key, prefix) {
			fmt.Fprintf(&b, "<Upload><Key>%s</Key><UploadId>%s</UploadId><Initiated>%s</Initiated></Upload>",
				u.key, id, u.begun.UTC().Format(time.RFC3339))
		}
	}
	answer(w, "<ListMultipartUploadsResult>%s</ListMultipartUploadsResult>", b.String())
}

// left returns the keys of the objects, and the number of uploads that are neither completed nor aborted.
func (s *s3Server) left() (keys []string, uploads int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k := range s.mu.objects {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys, len(s.mu.uploads)
}

func kept(h http.Header) http.Header {
	keep := http.Header{}
	for k, v := range h {
		if strings.HasPrefix(k, "X-Amz-Meta-") || strings.HasPrefix(k, "X-Amz-Server-Side-Encryption") {
			keep[k] = v
		}
	}
	return keep
}

func etag(content []byte) string { return fmt.Sprintf("%q", hex.EncodeToString(md5Sum(content))) }

func md5Sum(content []byte) []byte {
	sum := md5.Sum(content)
	return sum[:]
}

func answer(w io.Writer, format string, args ...any) {
	fmt.Fprintf(w, xml.Header+format, args...)
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	answer(w, "<Error><Code>%s</Code><Message>as the test wants it</Message></Error>", code)
}
