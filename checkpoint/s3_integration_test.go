//go:build integration

package checkpoint_test

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/checkpoint/checkpointtest"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/tests/s3test"
)

// realS3 returns an empty store on a real server.
func realS3(t *testing.T, url string) *s3store.S3 {
	t.Helper()
	o := realOptions(url)
	o.Prefix = strings.ReplaceAll(t.Name(), "/", ".")
	store, err := checkpoint.Open(t.Context(), checkpoint.Location{S3: &o}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s3 := store.(*s3store.S3)
	t.Cleanup(s3.Close)
	return s3
}

func realOptions(url string) s3store.S3Options {
	return s3store.S3Options{
		Bucket: s3test.Bucket, Endpoint: url, Addressing: s3store.AddressAuto, Silence: 10 * time.Second,
		Credentials: s3store.S3Credentials{AccessKey: s3test.AccessKey, SecretKey: s3test.SecretKey},
	}
}

func TestS3OnARealServer(t *testing.T) {
	server := s3test.Start(t)
	checkpointtest.Run(t, func(t *testing.T) checkpoint.Store { return realS3(t, server.URL) })
	t.Run("large file", func(t *testing.T) { testLargeFile(t, realS3(t, server.URL)) })
	t.Run("refusals", func(t *testing.T) {
		for want, change := range map[string]func(*s3store.S3Options){
			"checkpoint.s3.access_key": func(o *s3store.S3Options) { o.Credentials.AccessKey = "unknown" },
			"checkpoint.s3.secret_key": func(o *s3store.S3Options) { o.Credentials.SecretKey = "wrong" },
			"checkpoint.store":         func(o *s3store.S3Options) { o.Bucket = "none" },
		} {
			o := realOptions(server.URL)
			change(&o)
			refusedAtStart(t, o, want)
		}
	})
	t.Run("unfinished uploads", func(t *testing.T) { testUnfinished(t, server) })
}

// TestS3OnAFailingServer runs the acceptance suite while a tenth of all requests fails or is slow.
func TestS3OnAFailingServer(t *testing.T) {
	server := s3test.Start(t)
	proxy := server.Fail(t, 1, 0.1)
	checkpointtest.Run(t, func(t *testing.T) checkpoint.Store { return realS3(t, proxy.URL) })
	t.Run("large file", func(t *testing.T) { testLargeFile(t, realS3(t, proxy.URL)) })
	t.Log(proxy.Faults())
}

func testLargeFile(t *testing.T, store *s3store.S3) {
	path, content := large(t, 3)
	blob, err := store.CreateFrom(t.Context(), "job/large", path)
	if err != nil {
		t.Fatal(err)
	}
	back := filepath.Join(t.TempDir(), "back")
	if err := store.Fetch(t.Context(), blob, back); err != nil { // which compares the digest
		t.Fatal(err)
	}
	content[0]++
	if _, err := store.Create(t.Context(), "job/large", content); !errors.Is(err, checkpoint.ErrExists) {
		t.Errorf("other content under a taken name: %v, want ErrExists", err)
	}
}

// testUnfinished leaves an upload behind as a process does that is killed.
func testUnfinished(t *testing.T, server *s3test.Server) {
	store := realS3(t, server.URL)
	core, err := minio.NewCore(strings.TrimPrefix(server.URL, "http://"), &minio.Options{
		Creds: credentials.NewStaticV4(s3test.AccessKey, s3test.SecretKey, ""), Region: s3test.Region,
	})
	if err != nil {
		t.Fatal(err)
	}
	key := strings.ReplaceAll(t.Name(), "/", ".") + "/job/left"
	id, err := core.NewMultipartUpload(t.Context(), s3test.Bucket, key, minio.PutObjectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	part := make([]byte, 5<<20)
	if _, err := core.PutObjectPart(t.Context(), s3test.Bucket, key, id, 1, strings.NewReader(string(part)),
		int64(len(part)),
		minio.PutObjectPartOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		before time.Time
		left   bool
	}{{time.Now().Add(-time.Hour), true}, {time.Now().Add(time.Hour), false}} {
		if err := store.Sweep(t.Context(), "job", c.before); err != nil {
			t.Fatal(err)
		}
		if got := uploadedBytes(t, server) > 0; got != c.left {
			t.Errorf("after sweeping what is older than %s: a part is left: %v", c.before, got)
		}
	}
}

// uploadedBytes is the size of all parts that belong to no object yet.
func uploadedBytes(t *testing.T, server *s3test.Server) (size int64) {
	t.Helper()
	err := filepath.WalkDir(server.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.Contains(path, "multipart") {
			return err
		}
		info, err := os.Stat(path)
		if err != nil {
			return fmt.Errorf("look at a part: %w", err)
		}
		size += info.Size()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return size
}
