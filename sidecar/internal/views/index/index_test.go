package index

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"go.uber.org/goleak"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/sidecar/internal/views/query"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type directory string

func (d directory) Dir() string { return string(d) }

func (d directory) Close() error { return os.RemoveAll(string(d)) }

func open(t testing.TB, cache int64, disk vfs.FS) (*Index, *query.Schema) {
	columns := []viewdef.Column{
		{Name: "s", Kind: viewdef.Text}, {Name: "k", Kind: viewdef.Number}, {Name: "n", Kind: viewdef.Number}, {Name: "any"},
	}
	schema := query.NewSchema(&viewdef.View{Key: columns[:2], Columns: columns, Indexes: [][]string{{"any", "n"}, {"n"}}})
	memory := NewMemory(cache, 1)
	defer memory.Close()
	x, err := Open(Options{Schema: schema, Memory: memory, Directory: directory(t.TempDir()), Disk: disk})
	check(t, err)
	t.Cleanup(x.Close)
	return x, schema
}

func check(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// row has values that are nil, float64 or string.
type row map[string]any

func marshal(v any) []byte {
	text, _ := json.Marshal(v)
	return text
}

func (r row) change() viewdef.Change {
	return viewdef.Change{Key: []json.RawMessage{marshal(r["s"]), marshal(r["k"])}, Row: marshal(r)}
}

// compare puts null before numbers, and those before strings.
func compare(a, b any) int {
	aNumber, _ := a.(float64)
	bNumber, _ := b.(float64)
	aText, _ := a.(string)
	bText, _ := b.(string)
	return cmp.Or(
		cmp.Compare(fmt.Sprintf("%T", a), fmt.Sprintf("%T", b)), cmp.Compare(aNumber, bNumber), cmp.Compare(aText, bText))
}

func (r row) matches(filter url.Values) bool {
	for parameter := range filter {
		name, operator, _ := strings.Cut(parameter, ".")
		var bound any = filter.Get(parameter)
		text, isText := r[name].(string)
		if r[name] == nil || !isText && json.Unmarshal([]byte(filter.Get(parameter)), &bound) != nil {
			return false
		}
		c := compare(r[name], bound)
		passes := map[string]bool{
			"eq": c == 0, "gt": c > 0, "gte": c >= 0, "lt": c < 0, "lte": c <= 0,
			"prefix": isText && strings.HasPrefix(text, filter.Get(parameter)),
		}
		if !passes[operator] {
			return false
		}
	}
	return true
}

type generator struct{ *rand.Rand }

func (g generator) value(column string) any {
	texts := []any{"", "a", "a\x00", "a\x00b", "ab", "é<", "10", "9"}
	numbers := []any{-1e200, -10.0, -9.5, 0.0, 1e-200, 9.0, 10.0, 10.5}
	if column == "s" || column == "any" && g.IntN(2) == 0 {
		return texts[g.IntN(len(texts))]
	}
	return numbers[g.IntN(len(numbers))]
}

func (g generator) row() row {
	r := row{}
	for _, column := range []string{"s", "k", "n", "any"} {
		if g.IntN(8) > 0 {
			r[column] = g.value(column)
		}
	}
	return r
}

func (g generator) filter() url.Values {
	filter := url.Values{}
	for range g.IntN(4) {
		column := []string{"s", "k", "n", "any"}[g.IntN(4)]
		operators := []string{"eq", "eq", "gt", "gte", "lt", "lte"}
		if column == "s" || column == "any" {
			operators = append(operators, "prefix")
		}
		filter.Set(column+"."+operators[g.IntN(len(operators))], fmt.Sprint(g.value(column)))
	}
	return filter
}

// write makes random changes to an index and its model.
func (g generator) write(t *testing.T, x *Index, model map[string]row, loads bool) {
	var writes []Write
	var got, want []string
	for range 100 {
		r := g.row()
		c := r.change()
		key := string(marshal(c.Key))
		former := model[key]
		model[key] = r
		if g.IntN(4) == 0 {
			c.Row = nil
			delete(model, key)
		}

		if loads {
			check(t, load(t, x, c))
			continue
		}
		writes = append(writes, writeOf(x, c))
		want = append(want, string(marshal(former))+string(c.Row))
	}

	check(t, x.Apply(t.Context(), writes, func(old, row []byte) {
		got = append(got, cmp.Or(string(old), "null")+string(row))
	}))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) || !loads && x.Len() != int64(len(model)) {
		t.Fatalf("the changes to %d rows are\n%s, want %d rows and\n%s", x.Len(), got, len(model), want)
	}
}

func writeOf(x *Index, c viewdef.Change) Write {
	return Write{x.opts.Schema.AppendKey(nil, c.Key), c.Row}
}

func load(t testing.TB, x *Index, c viewdef.Change) error {
	return x.Load(t.Context(), writeOf(x, c).Key, c.Row)
}

func apply(t testing.TB, x *Index, changes ...viewdef.Change) error {
	var writes []Write
	for _, c := range changes {
		writes = append(writes, writeOf(x, c))
	}
	return x.Apply(t.Context(), writes, func(_, _ []byte) {})
}

func (g generator) checkList(t *testing.T, s *Snapshot, model map[string]row) {
	parameters := g.filter()
	filter, err := s.index.opts.Schema.ParseFilter(parameters)
	check(t, err)
	plan := filter.Plan(g.IntN(2) == 0)

	want := slices.DeleteFunc(slices.Collect(maps.Values(model)), func(r row) bool { return !r.matches(parameters) })
	slices.SortFunc(want, func(a, b row) (c int) {
		for _, name := range slices.Concat(plan.Order.Names, []string{"s", "k"}) {
			c = cmp.Or(c, compare(a[name], b[name]))
		}
		return c
	})
	if plan.Descending {
		slices.Reverse(want)
	}

	var got [][]byte
	for page := (Page{Next: []byte{}}); page.Next != nil; {
		limits := Limits{Rows: 1 + g.IntN(9), Scanned: 1 + g.IntN(20), Bytes: 1 + g.IntN(500)}
		page, err = s.List(plan, page.Next, limits)
		if err != nil || len(page.Rows) > min(limits.Rows, limits.Scanned) {
			t.Fatalf("%d rows within %+v: %v", len(page.Rows), limits, err)
		}
		got = append(got, page.Rows...)
	}
	if !slices.EqualFunc(got, want, func(text []byte, r row) bool { return string(text) == string(marshal(r)) }) {
		t.Fatalf("%q gives\n%s, want\n%s", parameters, got, marshal(want))
	}
}

func TestSnapshotsAgreeWithAModel(t *testing.T) {
	g, model := generator{rand.New(rand.NewPCG(1, 2))}, map[string]row{}
	x, schema := open(t, 1<<20, nil)
	g.write(t, x, model, true)
	check(t, x.FinishLoad(t.Context()))
	for range 20 {
		s, then := x.Snapshot(), maps.Clone(model)
		g.write(t, x, model, false)
		if g.IntN(2) == 0 {
			check(t, x.db.Flush())
		}

		for range 100 {
			g.checkList(t, s, then)
			values := g.row().change().Key
			key, err := schema.ParseKey(values)
			check(t, err)
			got, err := s.Get(key)
			if want := marshal(then[string(marshal(values))]); err != nil || cmp.Or(string(got), "null") != string(want) {
				t.Fatalf("key %s gives %s, %v; want %s", values, got, err, want)
			}
		}
		s.Release()
	}
}

func numbered(i int) viewdef.Change {
	return viewdef.Change{
		Key: []json.RawMessage{[]byte(`"a"`), fmt.Append(nil, i)},
		Row: fmt.Appendf(nil, `{"s":"a","k":%d,"n":%d,"any":%d,"pad":"%060d"}`, i, -i, i%10, i),
	}
}

func TestAnIndexScansOnlyTheMatchingRows(t *testing.T) {
	x, schema := open(t, 1<<20, nil)
	for i := range 100 {
		check(t, load(t, x, numbered(i)))
	}
	check(t, x.FinishLoad(t.Context()))
	s := x.Snapshot()
	defer s.Release()

	for text, want := range map[string]int{"s=a&k.gte=97": 3, "n.lt=-95": 4, "any=7&n.gt=-20": 2, "s=a&k=7&any=7": 1} {
		parameters, _ := url.ParseQuery(text)
		filter, err := schema.ParseFilter(parameters)
		check(t, err)
		page, err := s.List(filter.Plan(false), nil, Limits{Rows: 100, Scanned: want, Bytes: 1 << 20})
		if err != nil || len(page.Rows) != want || page.Next != nil {
			t.Errorf("%s gives %s, %v", text, page, err)
		}
	}
}

// The writer purges a view that has lost most rows. In a larger one, the first slow list does.
func TestDeletedRowsDoNotSlowAList(t *testing.T) {
	const gone = 3000
	for _, left := range []int{20, 2 * gone} {
		x, schema := open(t, 64<<20, nil)
		check(t, x.FinishLoad(t.Context()))
		var rows, deletions []viewdef.Change
		for i := range gone + left {
			rows = append(rows, numbered(i))
			deletions = append(deletions, viewdef.Change{Key: rows[i].Key})
		}
		check(t, apply(t, x, rows...))
		check(t, apply(t, x, deletions[:gone]...))
		s := x.Snapshot()
		t.Cleanup(s.Release)
		x.PurgeIfDue()
		if left > gone {
			filter, _ := schema.ParseFilter(nil)
			_, err := s.List(filter.Plan(false), nil, Limits{20, 20, 1 << 20})
			check(t, err)
		}

		for deadline := time.Now().Add(time.Minute); entriesToFirstRow(t, s) > 10; time.Sleep(stallPoll) {
			if time.Now().After(deadline) {
				t.Fatalf("a list of %d rows still passes %d entries", left, entriesToFirstRow(t, s))
			}
		}
	}
}

func entriesToFirstRow(t *testing.T, s *Snapshot) uint64 {
	it, err := s.db.NewIter(nil)
	check(t, err)
	defer it.Close()
	it.First()
	return it.Stats().InternalStats.PointCount
}

type nearlyFull struct{ vfs.FS }

func (nearlyFull) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 50 << 20, TotalBytes: 1 << 30}, nil
}

func TestAFailingDiskNeitherHangsNorEndsTheProcess(t *testing.T) {
	disks := []vfs.FS{nearlyFull{vfs.Default}}
	for _, kind := range []errorfs.OpKind{
		errorfs.OpCreate, errorfs.OpOpen, errorfs.OpFileWrite, errorfs.OpFileSyncData, errorfs.OpFileReadAt,
	} {
		var calls atomic.Int64
		disks = append(disks, errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == kind && calls.Add(1) > 2 {
				return errorfs.ErrInjected
			}
			return nil
		})))
	}

	for n, disk := range disks {
		x, _ := open(t, 1<<20, disk)
		var err error
		for i := 0; i < 200_000 && err == nil; i++ {
			err = apply(t, x, numbered(i))
		}
		if !errors.Is(err, ErrBroken) {
			t.Errorf("disk %d: got %v", n, err)
		}
	}
}

func TestADamagedFileBreaksTheIndex(t *testing.T) {
	x, _ := open(t, 1<<20, nil)
	check(t, load(t, x, numbered(1)))
	check(t, x.FinishLoad(t.Context()))
	check(t, x.db.Flush())
	tables, _ := filepath.Glob(filepath.Join(x.opts.Directory.Dir(), "*.sst"))
	f, err := os.OpenFile(tables[0], os.O_WRONLY, 0)
	check(t, err)
	defer f.Close()
	_, err = f.WriteString("damage")
	check(t, err)

	if err := apply(t, x, numbered(1)); !errors.Is(err, ErrBroken) {
		t.Errorf("got %v", err)
	}
}

// BenchmarkLoad loads rows with two indexes, in random order.
func BenchmarkLoad(b *testing.B) {
	x, _ := open(b, 64<<20, nil)
	for range b.N {
		check(b, load(b, x, numbered(rand.IntN(1<<40))))
	}
	check(b, x.FinishLoad(b.Context()))
}

// BenchmarkApply changes random rows of a view that is much larger than its cache. It reports the CPU
// time of the process, which includes compactions.
func BenchmarkApply(b *testing.B) {
	const rows, batch = 300_000, 300
	x, _ := open(b, 2<<20, nil)
	for i := range rows {
		check(b, load(b, x, numbered(i)))
	}
	check(b, x.FinishLoad(b.Context()))
	check(b, x.db.Compact(b.Context(), []byte{0}, []byte{0xff}, false))
	used := func() int64 {
		var u syscall.Rusage
		check(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
		return u.Utime.Nano() + u.Stime.Nano()
	}

	before, changes := used(), make([]viewdef.Change, batch)
	for b.Loop() {
		for i := range changes {
			changes[i] = numbered(rand.IntN(rows))
			changes[i].Row[len(changes[i].Row)-3] = 'a' + byte(rand.IntN(26))
		}
		check(b, apply(b, x, changes...))
	}
	b.ReportMetric(float64(used()-before)/float64(b.N*batch), "cpu-ns/change")
}
