package icesink

import (
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/iceberg/icebergtest"
	"github.com/weirstream/weir/internal/remote/iceberg/maintain"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/tests/s3test/fakes3"
)

// hosted is a lake with another maker's catalog, whose files are on an S3 server. The job has a key
// for that server, and encrypts its checkpoints there.
type hosted struct {
	*lake
	profile icebergtest.Profile
	bucket  *fakes3.Server
	// connect is an argument for start.
	connect func(*Options)
}

func newHosted(t *testing.T, profile string) *hosted {
	h := &hosted{lake: newLake(t), bucket: fakes3.New()}
	// A client that has lost its keys must not look for those of the machine.
	t.Setenv("AWS_ACCESS_KEY_ID", "stray")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	server := httptest.NewServer(http.HandlerFunc(h.serveBucket))
	t.Cleanup(server.Close)
	all := icebergtest.Profiles(server.URL)
	h.profile = all[slices.IndexFunc(all, func(p icebergtest.Profile) bool { return p.Name == profile })]

	imitation := h.profile.Imitate(h.catalog)
	h.target.Catalog.Options = h.profile.Options
	h.connect = func(o *Options) {
		o.Transport = imitation
		o.Access.S3 = s3store.S3Options{
			Endpoint: server.URL, Region: "us-east-2", Encryption: s3store.EncryptKMS, KMSKey: "checkpoints",
			Credentials: s3store.S3Credentials{AccessKey: icebergtest.OwnKey, SecretKey: "secret"},
		}
	}
	h.reader.ReadFile = func(location string) ([]byte, error) {
		if o, ok := h.bucket.Objects()[strings.TrimPrefix(location, "s3://"+h.profile.Bucket+"/")]; ok {
			return o.Content, nil
		}
		return nil, fmt.Errorf("%s: %w", location, fs.ErrNotExist)
	}
	return h
}

func (h *hosted) serveBucket(w http.ResponseWriter, r *http.Request) {
	p := &h.profile
	hasJobsKMSKey := r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id") != ""
	if !strings.Contains(r.Header.Get("Authorization"), "Credential="+p.Key+"/") ||
		hasJobsKMSKey && p.Key != icebergtest.OwnKey || p.RefusesAtBucket != nil && p.RefusesAtBucket(r) {
		fakes3.Refuse(w, http.StatusForbidden, "AccessDenied")
		return
	}
	r.URL.Path = strings.Replace(r.URL.Path, p.Bucket, fakes3.Bucket, 1)
	h.bucket.ServeHTTP(w, r)
}

// The job creates its table, changes rows, restarts with a new column, and maintains the table.
func TestATableLivesInEachCatalog(t *testing.T) {
	for _, p := range icebergtest.Profiles("") {
		t.Run(p.Name, func(t *testing.T) {
			h := newHosted(t, p.Name)
			h.target.Key = []string{"id"}
			h.target.Properties = map[string]string{maintain.MaxAgeProperty: "1", "gc.enabled": "true"}
			j := h.start(h.connect)
			for id := range 4 {
				h.order(id, "north", id)
			}
			h.must(j.deliver())
			first := h.scan(h.head()).Paths
			h.order(1, "south", 5)
			h.send(0, "2", "")
			h.must(j.deliver())
			h.wantRows("0 north 0", "1 south 5", "3 north 3")

			h.target.Fields = append(h.target.Fields, schema.Field{Name: "note", Type: text})
			h.send(1, "3", `{"n":7,"note":"new"}`)
			j = h.start(h.connect)
			h.must(j.deliver())
			for range 3 {
				h.ahead += 7 * time.Hour
				h.must(j.tick())
			}
			h.reader = icebergtest.Reader{ReadFile: h.reader.ReadFile}
			h.wantRows("0 north 0 -", "1 south 5 -", "3 - 7 new")

			_, err := h.reader.ReadFile(first[0])
			if mustStay := p.KeepsFiles || p.RefusesAtBucket != nil; mustStay != (err == nil) {
				t.Errorf("reading the list of the first snapshot gives %v", err)
			}
			location, log := h.catalog.Table.Location, h.log.String()
			if location != p.Location || strings.Count(log, "was created") != 1 || strings.Contains(log, "WARN") {
				t.Errorf("the table is at %s:\n%s", location, log)
			}
		})
	}
}

func TestARefusedTableIsNotLoggedAsCreated(t *testing.T) {
	h := newHosted(t, "Lakekeeper")
	h.target.Properties["write.data.path"] = "s3://weir/files"
	h.wantError(h.start(h.connect).resume(), "unsupported property write.data.path")
	if strings.Contains(h.log.String(), "created") {
		t.Errorf("the log has %s", &h.log)
	}
}

func TestATableThatARivalHasCreatedIsAdopted(t *testing.T) {
	l := newLake(t)
	l.order(0, "north", 1)
	l.must(l.start(func(o *Options) {
		o.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
			if strings.HasSuffix(r.URL.Path, "/tables") {
				l.must(l.catalog.Create(adopted))
			}
			return l.catalog.RoundTrip(r)
		})
	}).deliver())
	if rows := l.scan(l.head()).Rows; len(rows) != 1 || strings.Contains(l.log.String(), "created") {
		t.Errorf("got %v:\n%s", rows, &l.log)
	}
}

func TestADatabaseWithoutALocationNeedsTheOption(t *testing.T) {
	h := newHosted(t, "Glue")
	profile := h.profile
	profile.NamespaceLocation = ""
	imitation := profile.Imitate(h.catalog)
	bare := func(o *Options) { o.Transport = imitation }
	h.order(0, "north", 1)
	h.wantError(h.start(h.connect, bare).deliver(), "set the table's option location")

	h.target.Properties["location"] = h.profile.Location
	h.must(h.start(h.connect, bare).deliver())
	h.wantRows("0 north 1")
}

func TestATableThatIsNotMaintainedGetsNoRetention(t *testing.T) {
	l := newLake(t)
	l.target.Maintains = false
	l.must(l.start().resume())
	if got := fmt.Sprint(l.catalog.Table.Properties); got != "map[weir.created:true]" {
		t.Errorf("the table has the properties %s", got)
	}
}

func TestACatalogGetsNoRequestDuringThePauseThatItAsksFor(t *testing.T) {
	l, requests := newLake(t), 0
	pause := ""
	j := l.start(func(o *Options) {
		o.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
			requests++
			if pause == "" || r.Method != http.MethodPost {
				return l.catalog.RoundTrip(r)
			}
			w := httptest.NewRecorder()
			w.Header().Set("Retry-After", pause)
			w.WriteHeader(http.StatusTooManyRequests)
			pause, requests = "", 0
			return w.Result(), nil
		})
	})
	l.must(j.resume())
	for id, lasts := range []time.Duration{40 * time.Second, 2 * time.Minute, 5 * time.Minute} {
		l.order(id, "north", id)
		_, err := j.write(id%2, 1)
		l.must(err)
		// The next tick moves the clock by a second, and then commits.
		pause = []string{"40", l.now().Add(lasts + time.Second).UTC().Format(http.TimeFormat), "86400"}[id]
		l.wantError(j.tick(), "429 Too Many Requests; it has asked with Retry-After")
		l.ahead += lasts - 2*time.Second
		l.wantError(j.tick(), "Retry-After")
		if requests > 0 {
			t.Fatalf("the catalog got %d requests during its pause of %v", requests, lasts)
		}
		l.must(j.tick())
	}
	l.wantRows("0 north 0", "1 north 1", "2 north 2")
}
