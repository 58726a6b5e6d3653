package sidecar_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// guardedBucket is the S3 bucket "bucket". It refuses to delete objects until mayDelete is set.
type guardedBucket struct {
	objects   sync.Map
	mayDelete atomic.Bool
}

func (b *guardedBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	refuse := func(status int, code string) { http.Error(w, "<Error><Code>"+code+"</Code></Error>", status) }
	key, query := strings.TrimPrefix(r.URL.Path, "/bucket/"), r.URL.Query()
	stored, exists := b.objects.Load(key)
	w.Header().Set("ETag", `"1"`)
	switch {
	case query.Has("uploads"):
		fmt.Fprint(w, "<ListMultipartUploadsResult/>")
	case query.Has("list-type"):
		fmt.Fprint(w, "<ListBucketResult>")
		for name := range b.objects.Range {
			if strings.HasPrefix(name.(string), query.Get("prefix")) {
				fmt.Fprintf(w, "<Contents><Key>%s</Key></Contents>", name)
			}
		}
		fmt.Fprint(w, "</ListBucketResult>")
	case r.Method == http.MethodDelete && !b.mayDelete.Load():
		refuse(http.StatusForbidden, "AccessDenied")
	case r.Method == http.MethodDelete:
		b.objects.Delete(key)
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodPut && exists && r.Header.Get("If-None-Match") != "":
		refuse(http.StatusPreconditionFailed, "PreconditionFailed")
	case r.Method == http.MethodPut:
		body, _ := io.ReadAll(r.Body)
		b.objects.Store(key, body)
	case exists:
		http.ServeContent(w, r, "", time.Now(), bytes.NewReader(stored.([]byte)))
	default:
		refuse(http.StatusNotFound, "NoSuchKey")
	}
}

func TestAFailingCleanupShowsUntilItWorks(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var bucket guardedBucket
		server := virtual.Serve(t, &bucket)
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		b.settings.Checkpoint.Store = checkpoint.Location{S3: &s3store.S3Options{
			Bucket: "bucket", Endpoint: server.URL, Region: "test-1", Silence: time.Minute, Network: virtual.NetworkOf(t),
			Credentials: s3store.S3Credentials{AccessKey: "key", SecretKey: "secret"},
		}}
		b.start()
		for _, failing := range []bool{true, false} {
			b.e.Until(fmt.Sprint("the cleanup fails: ", failing), func(context.Context) error {
				s := b.job.Status()
				warned := strings.Contains(fmt.Sprint(s.Warnings), "old checkpoints cannot be deleted")
				if warned != failing || s.Store.CleanupFailingSince.IsZero() == failing ||
					strings.Contains(s.Store.CleanupError, "denied") != failing {
					return fmt.Errorf("store %+v, warnings %q", s.Store, s.Warnings)
				}
				return nil
			})
			b.produce(10)
			b.awaitCopies()
			bucket.mayDelete.Store(true)
		}
		b.stop()
		b.check()
	})
}

func TestAVersionedBucketIsListedSeldom(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var bucket guardedBucket
		var manifests, listings atomic.Int64
		bucket.mayDelete.Store(true)
		server := virtual.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Amz-Version-Id", "1")
			_, below, listed := strings.Cut(r.URL.Query().Get("prefix"), "/")
			switch {
			case r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/manifest.json"):
				manifests.Add(1)
			case listed && below == "" && r.URL.Query().Has("list-type") && manifests.Load() > 0:
				listings.Add(1)
			}
			bucket.ServeHTTP(w, r)
		}))
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		b.settings.Checkpoint.Store = checkpoint.Location{S3: &s3store.S3Options{
			Bucket: "bucket", Endpoint: server.URL, Region: "test-1", Silence: time.Minute, Network: virtual.NetworkOf(t),
			Credentials: s3store.S3Credentials{AccessKey: "key", SecretKey: "secret"},
		}}

		began := time.Now()
		b.start()
		b.e.Until("30 checkpoints and a collection", func(context.Context) error {
			if manifests.Load() < 30 || listings.Load() == 0 {
				return fmt.Errorf("%d checkpoints and %d listings", manifests.Load(), listings.Load())
			}
			return nil
		})
		b.stop()
		if most := 1 + int64(time.Since(began)/(30*time.Second)); listings.Load() > most {
			t.Errorf("the job was listed %d times, want at most %d", listings.Load(), most)
		}
	})
}
