package storage

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/remote/store/cloud"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/tests/s3test/fakes3"
)

type settings = map[string]string

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func open(t *testing.T, a Access, given settings) *Storage {
	s := New(a)
	t.Cleanup(s.Close)
	s.Configure(func(string) map[string]string { return given })
	return s
}

func jobAt(endpoint string) Access {
	return Access{S3: s3store.S3Options{
		Endpoint: endpoint, Region: "eu-west-1", Encryption: s3store.EncryptKMS, KMSKey: "checkpoints",
		Credentials: s3store.S3Credentials{AccessKey: "job", SecretKey: "secret"},
	}}
}

// readBoth reads a file whole, and its start as that of a large file.
func readBoth(t *testing.T, s *Storage, location string) string {
	t.Helper()
	var whole []byte
	start := make([]byte, 2)
	err := cmp.Or(s.Read(t.Context(), location, func(r io.Reader) (err error) {
		whole, err = io.ReadAll(r)
		return err
	}), s.ReadAt(t.Context(), location, wholeBytes+1, func(r io.ReaderAt) error {
		_, err := r.ReadAt(start, 0)
		return err
	}))
	if err != nil {
		t.Error(err)
	}
	return string(whole) + " " + string(start)
}

func TestTheLoginAndTheEncryptionHaveOneSource(t *testing.T) {
	var mu sync.Mutex
	var seen string
	server := func(name string) string {
		return serve(t, func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			key := regexp.MustCompile(`Credential=(\w+)`).FindStringSubmatch(r.Header.Get("Authorization"))[1]
			const sse = "X-Amz-Server-Side-Encryption"
			seen = strings.Join(strings.Fields(fmt.Sprintln(name, key, r.Header.Get("X-Amz-Security-Token"),
				r.Header.Get(sse), r.Header.Get(sse+"-Aws-Kms-Key-Id"))), " ")
			fakes3.Refuse(w, http.StatusForbidden, "AccessDenied")
		})
	}
	own, other := server("own"), server("other")
	// The environment has the only further login, whatever the machine has.
	t.Setenv("AWS_ACCESS_KEY_ID", "pod")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_SESSION_TOKEN", "")

	const job, catalog = "checkpoint.s3.access_key", "the catalog's s3.access-key-id"
	for _, c := range []struct {
		given        settings
		want, advice string
	}{
		{nil, "own job aws:kms checkpoints", job},
		{settings{iceberg.S3Endpoint: own + "/", iceberg.S3Session: "stray"}, "own job aws:kms checkpoints", job},
		{settings{iceberg.S3SSEType: "s3"}, "own job AES256", job},
		{settings{iceberg.S3SSEType: "kms"}, "own job aws:kms", job},
		{settings{iceberg.S3KeyID: "vended", iceberg.S3Secret: "s", iceberg.S3Session: "t"}, "own vended t", catalog},
		{
			settings{iceberg.S3KeyID: "vended", iceberg.S3Secret: "s", iceberg.S3SSEType: "KMS", iceberg.S3SSEKey: "lake"},
			"own vended aws:kms lake", catalog,
		},
		{settings{iceberg.S3Endpoint: other, iceberg.Region: "eu-west-1"}, "other pod", catalog},
	} {
		err := open(t, jobAt(own), c.given).Put(t.Context(), "s3://weir/t/x", strings.NewReader("x"), 1)
		mu.Lock()
		if seen != c.want || !strings.Contains(fmt.Sprint(err), c.advice) {
			t.Errorf("with %v, the request had %q and gave %v; want %q and %s", c.given, seen, err, c.want, c.advice)
		}
		mu.Unlock()
	}
}

func TestNoFileIsWrittenWithoutTheEncryptionThatTheCatalogAsksFor(t *testing.T) {
	bucket := fakes3.New()
	job := jobAt(serve(t, bucket.ServeHTTP))
	for _, kind := range []string{"dsse-kms", "custom"} {
		s := open(t, job, settings{iceberg.S3SSEType: kind, iceberg.S3SSEKey: "hidden"})
		got := fmt.Sprint(s.Put(t.Context(), "s3://weir/"+kind, strings.NewReader("x"), 1))
		if !strings.Contains(got, kind+`", which Weir cannot request`) || strings.Contains(got, "hidden") {
			t.Errorf("%s gave %s", kind, got)
		}
	}
	if n := len(bucket.Objects()); n != 0 {
		t.Errorf("the bucket has %d objects", n)
	}
}

func TestAnyKeyInS3IsALocation(t *testing.T) {
	bucket := fakes3.New()
	s := open(t, jobAt(serve(t, bucket.ServeHTTP)), nil)
	for _, key := range []string{"t//data/x", "t/./x", "t/a/../x", "/t/x", "t/a=b+c%2F ü?#./x", "root"} {
		bucket.Put(key, []byte(key))
		if got := readBoth(t, s, "S3a://weir/"+key); got != key+" "+key[:2] {
			t.Errorf("%s has %q", key, got)
		}
		err := s.Put(t.Context(), "s3://weir/"+key+"2", strings.NewReader("x"), 1)
		if _, exists := bucket.Objects()[key+"2"]; !exists {
			t.Errorf("%s2 was not written: %v", key, err)
		}
	}
	if names, err := s.List(t.Context(), "s3://weir", "ro", 9); !slices.Equal(names, []string{"root", "root2"}) {
		t.Errorf("the root has %q, %v", names, err)
	}
}

func TestALocationAtAzureKeepsItsDots(t *testing.T) {
	blobs := settings{"/lake/shop=Inc./x": "theirs", "/lake/shop=Inc%2E/x": "wrong", "/lake/db%2E/x": "ours"}
	endpoint := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Ms-Request-Id", "1")
		content, exists := blobs[r.URL.Path]
		if !exists || r.URL.Query().Get("sig") != "vended" {
			w.Header().Set("X-Ms-Error-Code", "BlobNotFound")
			w.WriteHeader(http.StatusNotFound)
			return
		}
		w.Header().Set("ETag", `"1"`)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content))
	})
	var a Access
	a.Cloud.Azure = cloud.AzureAccess{
		Connection: cloud.Connection{Endpoint: endpoint, Silence: time.Minute},
		SASToken:   secret.Password{Literal: "sv=1&sig=job"},
	}
	s := open(t, a, settings{"adls.sas-token": "sv=1&sig=vended"})
	for name, want := range (settings{"shop=Inc./x": "theirs th", "db./x": "ours ou"}) {
		if got := readBoth(t, s, "abfss://lake@account.dfs.core.windows.net/"+name); got != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func TestAVendedTokenReplacesTheLoginAtGoogle(t *testing.T) {
	server := func(name string) string {
		return serve(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Goog-Generation", "1")
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader(name+" "+r.Header.Get("Authorization")))
		})
	}
	var a Access
	a.Cloud.Google = cloud.GoogleAccess{
		Connection: cloud.Connection{Endpoint: server("own"), Silence: time.Minute}, CredentialsFile: os.DevNull,
	}
	for want, given := range map[string]settings{
		"own Bearer vended ow":   {"gcs.oauth2.token": "vended"},
		"other Bearer vended ot": {"gcs.oauth2.token": "vended", "gcs.service.host": server("other")},
	} {
		if got := readBoth(t, open(t, a, given), "gs://lake/t/x"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
