package filesink

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/url"
	"os"
	"path"
	"runtime"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/record"
)

type testScratch string

func (s testScratch) Dir() string { return string(s) }
func (testScratch) Close() error  { return nil }

func at(offset int64) record.Position { return record.Position{Topic: "t", Offset: offset} }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newSink returns a sink of JSON Lines that are partitioned by their keys.
func newSink(dir string) *Sink {
	byKey := func(r *record.Record, values [][]byte) error {
		values[0] = r.Key
		return nil
	}
	return New(Options{
		Target: &files.Target{
			Path: "file://" + dir, Format: files.JSONL, RollEvery: time.Minute, RollSize: 1 << 30,
			PartitionBy: []string{"k"}, NewPartitioner: func() files.Partitioner { return byKey },
		},
		Periods:    func(context.Context, string) ([]files.Period, error) { return nil, nil },
		Notes:      testNotes{},
		NewScratch: func() (Scratch, error) { return testScratch(os.TempDir()), nil }, Logger: slog.New(slog.DiscardHandler),
	})
}

// rig is one writer with a directory and a clock.
type rig struct {
	*writer
	t     *testing.T
	dir   string
	clock time.Time
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, dir: t.TempDir() + "/new/lake"}
	s := newSink(r.dir)
	t.Cleanup(s.Close)
	r.writer, s.now = s.Writer(0).(*writer), func() time.Time { return r.clock }
	r.resumeAt(0)
	return r
}

func (r *rig) resumeAt(want int64) {
	r.t.Helper()
	if got, err := r.Resume(r.t.Context(), at(0), nil); err != nil || got != at(want) {
		r.t.Fatalf("resumed at %+v with %v, want %d", got, err, want)
	}
}

// put writes the next record. An empty value is a tombstone.
func (r *rig) put(key, value string) error {
	one := record.Record{Key: []byte(key), Value: append([]byte(nil), value...), Offset: r.next.Offset}
	_, err := r.Write(r.t.Context(), r.t.Context(),
		destination.Batch{Records: []record.Record{one}, Next: at(one.Offset + 1)})
	return err
}

// pass lets time pass, and returns the cursor.
func (r *rig) pass(d time.Duration) int64 {
	r.clock = r.clock.Add(d)
	done, err := r.Write(r.t.Context(), r.t.Context(), destination.Batch{Next: r.next})
	must(r.t, err)
	return done.Cursor.Offset
}

// want compares the content of each directory.
func (r *rig) want(want map[string]string) {
	r.t.Helper()
	got, tree := map[string]string{}, os.DirFS(r.dir)
	names, _ := fs.Glob(tree, "*/part-*")
	for _, name := range names {
		content, err := fs.ReadFile(tree, name)
		must(r.t, err)
		got[path.Dir(name)] += string(content)
	}
	if !maps.Equal(got, want) {
		r.t.Fatalf("got %.300q, want %.300q", got, want)
	}
}

func TestRollsByAgeAndBySize(t *testing.T) {
	r := newRig(t)
	must(t, errors.Join(r.put("../x", "{\r\n}\n"), r.put("gone", ""), r.put("", "{}")))
	if r.pass(59*time.Second) != 0 || r.pass(time.Second) != 3 {
		t.Error("the cursor does not follow the roll")
	}
	r.sink.Target.RollSize = 4
	must(t, errors.Join(r.put("a", "{}"), r.put("a", "{}"), r.put("late", "{}")))
	r.want(map[string]string{"k=..%2Fx": "{}\n", "k=" + nullValue: "{}\n", "k=a": "{}\n{}\n"})
	must(t, os.RemoveAll(r.dir+"/k=a"))
	must(t, os.Remove(r.dir+"/"+r.log.commitName(1)))
	r.resumeAt(5)
	r.want(map[string]string{"k=..%2Fx": "{}\n", "k=" + nullValue: "{}\n"})
}

func TestAnOffsetWithoutValuesIsStoredLater(t *testing.T) {
	r := newRig(t)
	must(t, r.put("a", ""))
	if r.pass(time.Minute) != 1 || r.number != 0 {
		t.Error("a tombstone causes lag or a commit")
	}
	r.pass(idleCommit)
	r.resumeAt(1)
}

func TestARefusedRecord(t *testing.T) {
	r := newRig(t)
	must(t, r.put("a", "{}"))
	for _, err := range []error{r.put("a", "[]"), r.put("a", "{"), r.put(strings.Repeat("/", 90), "{}")} {
		if e, ok := errors.AsType[*destination.Error](err); !ok || !e.Refused {
			t.Errorf("got %v", err)
		}
	}
	r.resumeAt(1)
	r.sink.Target.Reject = true
	must(t, r.put("a", "[]"))
	r.pass(time.Minute)
	r.want(map[string]string{
		"k=a": "{}\n",
		"_rejected": `{"error":"the value is not a JSON object","key":"YQ==","offset":1,"partition":0,"topic":"t",` +
			`"value":"W10="}` + "\n",
	})
}

func TestSpilledRecordsKeepTheirOrder(t *testing.T) {
	r, want := newRig(t), map[string]string{}
	for i := range 100 {
		value := fmt.Sprintf(`{"n":%d,"pad":"%*s"}`, i, spillBytes/20, "")
		must(t, r.put(fmt.Sprint(i%3), value))
		want[fmt.Sprint("k=", i%3)] += value + "\n"
	}
	r.pass(time.Minute)
	r.want(want)
}

func TestPackedRowsDoNotFillTheDisk(t *testing.T) {
	const job, size = "fields: {a: any}; fields: {a: list(int)}", 1 << 20
	r := changedRig(t, job, job, nil)
	value := `{"a":[` + strings.Repeat("1,", 1000) + `1]}`
	for r.spool == nil || !r.spool.full(size) {
		must(t, r.put("", value))
	}
	if got := r.spool.end + int64(r.spool.buffered); got > 2*size+spillBytes {
		t.Errorf("the spool has %d bytes", got)
	}
}

func TestMemoryIsBoundedWithManyDirectories(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	r, value, before := newRig(t), fmt.Sprintf(`{"pad":"%1000s"}`, ""), heap()
	for i := 0; r.spool == nil || !r.spool.full(64<<20); i++ {
		must(t, r.put(fmt.Sprint(i/3), value))
	}
	if grown := heap() - before; grown > 2<<20 || len(r.spool.dirs) < 5000 {
		t.Errorf("%d directories take %d bytes", len(r.spool.dirs), grown)
	}
}

// The names and the text are the stored format of version 1.
func TestAStoredCommitIsPublished(t *testing.T) {
	const stored = `{"version":1,"number":7,"next_offset":42,"leader_epoch":0,"files":[{"token":"abc",` +
		`"path":"k=a/part-x"}]}`
	r := newRig(t)
	put := func(name, text string) {
		name = r.dir + "/_weir/t-0/" + name
		must(t, errors.Join(os.MkdirAll(path.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)))
	}
	put("staged/000000000007-abc", "{}\n")
	for old, damaged := range map[string]string{
		`"version":1`: `"version":2`, "k=a": "..", "abc": "/../x", ":7": ":8", "]}": "",
	} {
		put("commits/999999/999/992", strings.Replace(stored, old, damaged, 1))
		if _, err := r.Resume(t.Context(), at(0), nil); err == nil {
			t.Errorf("%q in place of %q is accepted", damaged, old)
		}
	}
	put("commits/999999/999/992", stored)
	r.resumeAt(42)
	r.want(map[string]string{"k=a": "{}\n"})
}

func FuzzAValueStaysOneName(f *testing.F) {
	for _, seed := range []string{"../x", "..", "Null", nullValue, "a=b%2F", "\x00\\ é+*"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		dir, err := appendLevel(nil, "k", []byte(value))
		if value == "" || err != nil && (len(value) > 80 || !utf8.ValidString(value)) {
			return
		}
		name := string(dir[len("k=") : len(dir)-1])
		if back, _ := url.QueryUnescape(name); back != value || name == nullValue || name == "Null" ||
			strings.ContainsAny(name, "/\\=\x00") {
			t.Errorf("%q becomes %q", value, dir)
		}
	})
}

func TestALongLogIsSpreadOverDirectories(t *testing.T) {
	r := newRig(t)
	if path.Dir(r.log.commitName(1)) == path.Dir(r.log.commitName(1001)) {
		t.Error("a directory has more than 1,000 commits")
	}
	for _, n := range []int64{999, 1000, 999_999, 1_000_000} {
		must(t, r.log.create(t.Context(), &commit{Version: commitVersion, Number: n, Offset: n}))
		r.resumeAt(n)
	}
}

func TestAFieldInThePathIsNotInTheFile(t *testing.T) {
	r := newRig(t)
	r.sink.Target.InPath = []string{"k"}
	must(t, errors.Join(r.put("a", `{"k":"a","\"":{"k":1.50},"z":null}`), r.put("a", `{"k":"a"}`)))
	r.pass(time.Minute)
	r.want(map[string]string{"k=a": `{"\"":{"k":1.50},"z":null}` + "\n{}\n"})
}

func TestBrokenUnicodeReachesNoReader(t *testing.T) {
	r := newRig(t)
	must(t, r.put("a", `{"\uD800":"\\ud800 \ud83d\ud83d\ude00\ude00 \ud7ff\n"}`))
	if r.put("\xff", "{}") == nil {
		t.Error("a directory's value is not UTF-8")
	}
	r.pass(time.Minute)
	r.want(map[string]string{"k=a": `{"\ufffd":"\\ud800 \ufffd\ud83d\ude00\ufffd \ud7ff\n"}` + "\n"})
}
