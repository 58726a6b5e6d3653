package checkpoint

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/record"
)

var documentTime = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func sampleUpgrade(savepoint string) *Upgrade {
	return &Upgrade{
		Created: documentTime, From: Release{"0a1b2c3d4e5f", "v1.1.0"}, To: Release{Revision: "f5e4d3c2b1a0"},
		Savepoint: savepoint, Digest: digest.Of(nil), Instances: 3, Written: map[string]int64{"totals": 1200},
	}
}

func sampleRollback() *Rollback {
	return &Rollback{
		Created: documentTime, Expires: documentTime.Add(time.Hour), For: Release{"0a1b2c3d4e5f", "v1.1.0"},
		Savepoint: "before", Digest: digest.Of(nil),
		Origin: &Origin{Name: "first", Digest: digest.Of([]byte("first")), Replayed: 7},
	}
}

func goldenDocuments() map[string]document {
	return map[string]document{
		"upgrade-v1.json":  sampleUpgrade("before"),
		"rollback-v1.json": sampleRollback(),
		"automatic-v1.json": &Automatic{
			Checkpoint: 42, Run: "000007.abc", Taken: documentTime, Revision: "0a1b2c3d4e5f", Files: 3, Bytes: 1200,
		},
		"replay-v1.json": &Replay{
			42, []record.Position{{Source: "views", Topic: "page-views", Partition: 1, Offset: 900, LeaderEpoch: 2}},
		},
	}
}

func emptyLike(d document) document {
	return reflect.New(reflect.TypeOf(d).Elem()).Interface().(document)
}

func TestDocumentsMatchTheirGoldenFiles(t *testing.T) {
	for file, want := range goldenDocuments() {
		golden, _ := os.ReadFile(filepath.Join("testdata", file)) // a missing file differs
		if got, err := encodeDocument(want); err != nil || !bytes.Equal(got, golden) {
			t.Errorf("%s is written as\n%s(%v)", file, got, err)
		}
		got := emptyLike(want)
		if err := decodeDocument(golden, got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s is read as %+v (%v)", file, got, err)
		}
		_, latest := versionsOf(want)
		later := bytes.Replace(golden, []byte(`"version":1`), fmt.Append(nil, `"version":`, latest+1), 1)
		if err := decodeDocument(later, got); !errors.Is(err, ErrVersion) {
			t.Errorf("%s with version %d: %v", file, latest+1, err)
		}
		if err := decodeDocument(bytes.Replace(golden, []byte("00"), []byte("01"), 1), got); err == nil {
			t.Errorf("%s is read after a change", file)
		}
	}
}

// FuzzDocuments seals its input, so that the digest does not hide the decoder from the fuzzer.
func FuzzDocuments(f *testing.F) {
	for _, d := range goldenDocuments() {
		content, _ := encodeDocument(d)
		_, body, _ := bytes.Cut(content, []byte(`"content":`))
		f.Add(bytes.TrimSuffix(body, []byte("}\n")))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		sealed := `{"version":1,"blake3":"` + digest.Of(body) + `","content":` + string(body) + `}`
		for _, d := range []document{new(Upgrade), new(Rollback), new(Replay)} {
			if decodeDocument([]byte(sealed), d) != nil {
				continue
			}
			if again, err := encodeDocument(d); err == nil && decodeDocument(again, emptyLike(d)) != nil {
				t.Errorf("%s is written as %s, which cannot be read", body, again)
			}
		}
	})
}

func TestARollbackRequestEndsWithARestoreOrInTime(t *testing.T) {
	r := sampleRollback()
	for name, c := range map[string]struct {
		origin  *Origin
		age     time.Duration
		pending bool
	}{
		"unchanged":            {r.Origin, time.Minute, true},
		"under another name":   {&Origin{"job/first", r.Origin.Digest, 7}, 0, true},
		"expired":              {r.Origin, time.Hour, false},
		"taken":                {&Origin{"before", r.Digest, 50}, 0, false},
		"the same one again":   {&Origin{"first", r.Origin.Digest, 50}, 0, false},
		"a job that was reset": {nil, 0, false},
	} {
		if got := r.Pending(&Manifest{Savepoint: c.origin}, r.Created.Add(c.age)); got != c.pending {
			t.Errorf("%s: pending is %v", name, got)
		}
	}
}

func TestRetentionLeavesUpgradesAndRollbacks(t *testing.T) {
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	store, err := NewDir(t.TempDir())
	must(err)
	c := &Catalog{store: store, job: "job"}
	m := &Manifest{Checkpoint: 1, Attempt: 2, Run: NewRun(2, "abcdefghijkl"), Groups: 1}
	_, err = c.Write(ctx, m)
	must(errors.Join(err, c.RecordUpgrade(ctx, sampleUpgrade("first")), c.RecordUpgrade(ctx, sampleUpgrade("second")),
		c.RequestRollback(ctx, sampleRollback()), c.RecordReplay(ctx, m)))

	later := time.Now().Add(1000 * time.Hour)
	_, err = c.Collect(ctx, Retention{Keep: 1, Committed: 1, Run: m.Run}, later)
	must(err)
	_, err = c.SweepSavepoints(ctx, later)
	must(err)

	if u, err := c.FindUpgrade(ctx, func(*Upgrade) bool { return true }); err != nil || u == nil ||
		u.Savepoint != "second" {
		t.Errorf("the newest upgrade is %+v (%v)", u, err)
	}
	if r, err := c.Rollback(ctx); err != nil || !reflect.DeepEqual(r, sampleRollback()) {
		t.Errorf("the request is %+v (%v)", r, err)
	}
	_, err = c.Replay(ctx, 1)
	must(err)
}
