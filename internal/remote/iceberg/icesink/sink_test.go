package icesink

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/icebergtest"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/consenttest"
)

func accepting(values ...string) func(*Options) { return func(o *Options) { o.AcceptLoss = values } }

func TestTheCursorPassesOnlyCommittedRecords(t *testing.T) {
	l := newLake(t)
	l.order(0, "north", 1)
	l.order(1, "south", 2)
	j := l.start()
	for p := range 2 {
		if done, err := j.write(p, 9); err != nil || done.Taken != 1 || done.Cursor.Offset != 0 {
			t.Fatalf("partition %d: got %+v, %v", p, done, err)
		}
	}

	cursor, err := j.writers[0].Flush(t.Context())
	l.must(err)
	l.wantRows("0 north 1", "1 south 2")
	if done, err := j.write(1, 0); err != nil || done.Cursor.Offset != 1 || cursor.Offset != 1 {
		t.Errorf("got the cursors %d and %d (%v), want 1", cursor.Offset, done.Cursor.Offset, err)
	}
}

func TestOffsetsWithoutRowsAreCommittedRarely(t *testing.T) {
	l := newLake(t)
	l.order(0, "north", 1)
	j := l.start()
	l.must(j.deliver())
	l.send(0, "0", "")
	l.must(j.deliver())
	before := l.head()

	l.ahead += idleCommit
	l.must(j.tick())
	// This is the stored format, version 1.
	const want = `{"version":1,"number":2,"sequence":2,"topic_id":"01000000000000000000000000000000",` +
		`"offsets":[2,0],"epochs":[0,0]}`
	if got := l.head().Summary["weir.cursor.orders"]; before.Sequence != 1 || got != want {
		t.Errorf("%d commits were followed by %s", before.Sequence, got)
	}
	l.catalog.Table.Properties["weir.cursor.orders"] = strings.Replace(want, "1", "2", 1)
	l.wantError(l.start().resume(), "a later release")
}

func TestARefusedRecordBlocksOrIsSetAside(t *testing.T) {
	l := newLake(t)
	l.order(0, "north", 1)
	l.send(0, "2", `{"id":2,"n":"secret"}`)
	l.order(4, "north", 3)
	j := l.start()
	err := j.deliver()
	l.wantError(err, "column n: the value does not fit the table's type long")
	if failed, _ := errors.AsType[*destination.Error](err); failed == nil || !failed.Refused || j.next[0] != 1 {
		t.Errorf("got %#v at offset %d", err, j.next[0])
	}
	l.must(j.tick())
	l.wantRows("0 north 1")

	l.target.Reject = true
	l.must(l.start().deliver())
	l.wantRows("0 north 1", "4 north 3")
	files, _ := filepath.Glob(icebergtest.PathOf(l.catalog.Location) + "/_rejects/*.jsonl")
	content, err := os.ReadFile(files[0])
	if err != nil || len(files) != 1 || !strings.Contains(string(content), `"offset":1,"partition":0`) {
		t.Errorf("the rejects are %q in %d files (%v)", content, len(files), err)
	}
}

func TestARollbackWithoutOffsetsHalts(t *testing.T) {
	l := newLake(t)
	l.order(0, "theirs", 0)
	l.must(l.start(func(o *Options) { o.Topic = "another" }).deliver())
	theirs := l.head().ID
	j := l.start()
	l.must(j.deliver())

	l.catalog.Table.SetHead(theirs)
	l.order(1, "north", 1)
	accepted := accepting(consenttest.Values(t, j.deliver(), "--accept-loss=orders")...)
	l.must(l.start(accepted).deliver())
	l.wantRows("0 theirs 0", "1 north 1")

	l.catalog.Table.SetHead(theirs)
	l.order(2, "north", 2)
	l.wantError(l.start(accepted).deliver(), "the table was rolled back")
}

// While a commit waits for its retry, a zombie's maintenance uses up its number, and sweeps its
// file.
func TestARetryWritesItsFilesAgainAfterAnotherNumber(t *testing.T) {
	l := newLake(t)
	l.target.Properties["history.expire.max-snapshot-age-ms"] = "1"
	zombie := l.start()
	for id := range 2 {
		l.order(id, "north", id)
		l.must(zombie.deliver())
	}
	isCut := true
	j := l.start(func(o *Options) {
		o.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
			if isCut && r.Method == http.MethodPost {
				return nil, errCut
			}
			return l.catalog.RoundTrip(r)
		})
	})
	l.order(2, "north", 2)
	l.wantError(j.deliver(), errCut.Error())

	for range 3 {
		l.ahead += 2 * time.Hour
		l.must(zombie.tick())
		// A commit without a change stands for a further compaction.
		state, err := zombie.sink.client.Load(t.Context())
		l.must(err)
		l.must(state.Commit(t.Context(), table.Change{Offsets: state.Offsets, KeepsRows: true}))
	}
	isCut = false
	l.must(j.deliver())
	l.wantRows("0 north 0", "1 north 1", "2 north 2")
}

func TestADroppedTableIsFilledAgain(t *testing.T) {
	l := newLake(t)
	l.order(0, "north", 1)
	j := l.start()
	l.must(j.deliver())
	l.catalog.Table = nil
	l.order(1, "north", 2)
	l.must(j.deliver())
	l.wantRows("0 north 1", "1 north 2")
}

func TestARecreatedTopicKeepsNoOldOffset(t *testing.T) {
	l := newLake(t)
	l.order(0, "old", 1)
	l.order(1, "old", 2)
	l.must(l.start().deliver())

	l.topicID, l.records = record.TopicID{2}, [2][]record.Record{}
	l.order(2, "new", 3)
	j := l.start(accepting(consent.Replaced("orders", l.topicID)))
	_, err := j.write(0, 9)
	l.must(errors.Join(err, j.tick()))
	l.order(3, "new", 4)
	l.must(l.start().deliver())
	l.wantRows("0 old 1", "1 old 2", "2 new 3", "3 new 4")
}

type notes map[string]bool

func (n notes) Has(_ context.Context, p record.Position) (bool, error) { return n[p.Topic], nil }

func (n notes) Add(_ context.Context, p record.Position) error {
	n[p.Topic] = true
	return nil
}

func TestACopyWithoutOffsetsIsNotAppendedTo(t *testing.T) {
	l, delivered := newLake(t), notes{}
	remembers := func(o *Options) { o.Deliveries = delivered }
	l.order(0, "north", 1)
	l.must(l.start(remembers).deliver())
	const key = "weir.cursor.orders"
	former := l.catalog.Table.Properties[key]
	delete(l.catalog.Table.Properties, key)
	delete(l.head().Summary, key)
	l.wantError(l.start(remembers).deliver(), "may be a copy")

	l.catalog.Table.Properties[key] = strings.Replace(former, `"sequence":1`, `"sequence":0`, 1)
	l.order(1, "north", 2)
	l.must(l.start(remembers).deliver())
	l.wantRows("0 north 1", "1 north 2")
}

func TestAKeyedCommitEndsWithACheckpoint(t *testing.T) {
	l := newLake(t)
	l.target.Key = []string{"id"}
	for n := range 6 {
		l.order(n%2, "north", n)
	}
	ends := []int64{0, 0}
	j := l.start(func(o *Options) {
		o.CommittedEnds = func(context.Context, record.TopicID) ([]int64, error) { return ends, nil }
	})
	_, err := j.write(0, 1)
	l.must(errors.Join(err, j.tick())) // the ledger is behind the topic

	ends = []int64{2, 2}
	l.must(j.tick())
	_, err = j.write(0, 9)
	l.must(err)
	if _, err := j.write(0, 9); !errors.Is(err, destination.ErrWaiting) || l.head() != nil {
		t.Fatalf("got %v and the snapshot %v before partition 1 had reached the checkpoint", err, l.head())
	}
	_, err = j.write(1, 9)
	l.must(errors.Join(err, j.tick()))
	l.wantRows("0 north 2", "1 north 3")

	// A partition that never gets there delays the commit only for a while.
	ends = []int64{3, 9}
	_, err = j.write(0, 9)
	l.must(errors.Join(err, j.tick()))
	l.wantRows("0 north 2", "1 north 3")
	l.ahead += boundaryWait
	l.must(j.tick())
	l.wantRows("0 north 4", "1 north 3")
}

func TestACheckpointMayEndAfterAMarker(t *testing.T) {
	l := newLake(t)
	l.target.Key = []string{"id"}
	l.order(0, "north", 1)
	l.order(0, "north", 2)
	l.records[0][1].Offset = 2
	j := l.start(func(o *Options) {
		o.CommittedEnds = func(context.Context, record.TopicID) ([]int64, error) { return []int64{2, 0}, nil }
	})
	_, err := j.write(0, 1)
	l.must(errors.Join(err, j.tick()))
	if _, err := j.write(0, 1); !errors.Is(err, destination.ErrWaiting) {
		t.Fatal(err)
	}
	_, err = j.write(1, 0)
	l.must(err)
	l.wantRows("0 north 1")
}

func TestAProvisionalTombstoneDeletesNothing(t *testing.T) {
	l := newLake(t)
	l.target.Key = []string{"id"}
	l.order(0, "north", 1)
	l.send(0, "0", "")
	l.records[0][1] = deletion.Provisional(l.records[0][1], topic)
	l.must(l.start().deliver())
	l.wantRows("0 north 1")
}

func TestAWidenedKeyAndANewColumnNeedNoNewTable(t *testing.T) {
	l := newLake(t)
	l.target.Key, l.target.PartitionBy = []string{"id"}, []iceberg.Partition{{Column: "id", Transform: "truncate[100]"}}
	l.target.Fields[0].Type = &schema.Type{Kind: schema.Int, Precision: iceberg.Bits32}
	for id := range 3 {
		l.order(id, "north", id)
	}
	l.must(l.start().deliver())

	l.target.Fields = slices.Concat(newLake(t).target.Fields, []schema.Field{{Name: "note", Type: text}})
	l.send(1, "1", `{"n":7,"note":"new"}`)
	l.order(1<<40, "far", 8)
	j := l.start()
	l.must(j.deliver())
	l.ahead += 2 * time.Hour
	l.must(j.tick())
	l.wantRows("0 north 0 -", "1 - 7 new", "1099511627776 far 8 -", "2 north 2 -")
	if scan := l.scan(l.head()); scan.DataFiles != 2 || scan.DeleteFiles != 0 {
		t.Errorf("two quiet partitions have %d data and %d delete files:\n%s", scan.DataFiles, scan.DeleteFiles, &l.log)
	}
}

const adopted = `{"schema":{"type":"struct","schema-id":0,"fields":[
	{"id":7,"name":"N","type":"long","required":false},{"id":3,"name":"extra","type":"date","required":false},
	{"id":5,"name":"shop","type":"string","required":true},{"id":9,"name":"id","type":"long","required":true}]},
	"properties":{"history.expire.max-snapshot-age-ms":"1"}}`

func TestAnAdoptedTableKeepsItsSnapshotsUnlessAsked(t *testing.T) {
	l := newLake(t)
	l.must(l.catalog.Create(adopted))
	j := l.start()
	for id := range 3 {
		l.order(id, "north", id)
		l.must(j.deliver())
	}
	got, table := texts(l.scan(l.head()).Rows, "id", "N"), l.catalog.Table
	if !slices.Equal(got, []string{"0 0", "1 1", "2 2"}) || len(table.Snapshots) != 3 || len(table.Schemas) != 1 {
		t.Fatalf("got %q in %d snapshots and %d schemas", got, len(table.Snapshots), len(table.Schemas))
	}

	tagged := table.Snapshots[0]
	table.Refs["audit"] = icebergtest.Ref{ID: tagged.ID, Type: "tag"}
	l.target.Expires = true
	l.must(l.start().deliver())
	if kept := l.catalog.Table.Snapshots; len(kept) != 2 || kept[0] != tagged || len(l.scan(tagged).Rows) != 1 {
		t.Errorf("%d snapshots are left, want the head and the tagged one", len(kept))
	}

	l.send(0, "4", `{"id":4}`)
	l.wantError(l.start().deliver(), "column shop: the value is null or missing")
}

func TestAChangedPartitioningAppliesToNewFiles(t *testing.T) {
	l := newLake(t)
	l.target.Key = []string{"id"}
	j := l.start()
	for id := range 4 {
		l.order(id, "north", id)
	}
	l.must(j.deliver())

	table := l.catalog.Table
	table.SpecID, table.Specs = 1, append(table.Specs, icebergtest.Object{"spec-id": 1, "fields": []icebergtest.Object{
		{"source-id": 2, "field-id": 1000, "name": "the shop", "transform": "identity"},
	}})
	l.must(j.tick())
	l.order(0, "south", 4)
	l.order(5, "west", 5)
	l.must(j.deliver())
	l.wantRows("0 south 4", "1 north 1", "2 north 2", "3 north 3", "5 west 5")
	if n := l.scan(l.head()).DataFiles; n != 3 {
		t.Errorf("got %d data files, want 3", n)
	}
}

func TestAnEmptyStringIsABoundOfItsManifest(t *testing.T) {
	l := newLake(t)
	l.target.PartitionBy = []iceberg.Partition{{Column: "shop", Transform: "identity"}}
	j := l.start()
	for id := range 2 { // the second list copies the entry of the first manifest
		l.order(id, "", id)
		l.must(j.deliver())
	}
	for _, m := range l.manifests() {
		if s := m.Partitions()[0]; s.LowerBound == nil || s.UpperBound == nil {
			t.Errorf("the manifest of commit %d has the bounds %v and %v", m.SequenceNum(), s.LowerBound, s.UpperBound)
		}
	}
}

func TestATableStaysSmall(t *testing.T) {
	l := newLake(t)
	l.target.Properties = map[string]string{"history.expire.max-snapshot-age-ms": "1"}
	j := l.start()
	var want []string
	for id := range 30 {
		l.order(id, "north", id)
		want = append(want, fmt.Sprint(id, " north ", id))
		l.must(j.deliver())
	}
	l.must(j.tick())

	l.wantRows(slices.Sorted(slices.Values(want))...)
	scan := l.scan(l.head())
	stored, _ := filepath.Glob(icebergtest.PathOf(l.catalog.Location) + "/*/*")
	if scan.DataFiles != 3+6 || scan.Manifests > 9 || len(l.catalog.Table.Snapshots) > 2 ||
		len(stored) > len(scan.Paths)+2 {
		t.Errorf("got %d data files, %d manifests and %d snapshots; %d files are stored and %d in use",
			scan.DataFiles, scan.Manifests, len(l.catalog.Table.Snapshots), len(stored), len(scan.Paths))
	}
}
