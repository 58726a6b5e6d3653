package icesink

import (
	"bytes"
	"os"
	"slices"
	"testing"
	"time"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/iceberg/icebergtest"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
)

// addFileWithRange commits two rows whose UUIDs Java orders the other way round, with their range in
// the footer. If isOwn is true, the file has a name such as earlier releases gave.
func (j *job) addFileWithRange(isOwn bool) {
	type row struct {
		N [16]byte `parquet:"n,uuid,id(3)"`
	}
	var content bytes.Buffer
	j.must(parquet.Write(&content, []row{{[16]byte{0x10}}, {[16]byte{0xc0}}}))
	t, err := j.sink.client.Load(j.Context())
	j.must(err)
	location, size := t.DataDir()+"/theirs.parquet", int64(content.Len())
	if isOwn {
		location = t.NewDataLocation(".parquet")
	}
	j.must(t.Storage.Put(j.Context(), location, bytes.NewReader(content.Bytes()), size))
	file, err := ice.NewDataFileBuilder(t.Specs[0], ice.EntryContentData, location, ice.ParquetFile,
		nil, nil, nil, 2, size)
	j.must(err)
	j.must(t.Commit(j.Context(), table.Change{Added: []ice.DataFile{file.Build()}, Offsets: t.Offsets}))
}

// filesWithRanges counts the data files whose footer has a range in the column n.
func (l *lake) filesWithRanges() (count int) {
	for _, m := range l.avroRecords(l.head().List) {
		for _, entry := range l.avroRecords(m["manifest_path"].(string)) {
			if entry["status"] == any(int32(ice.EntryStatusDELETED)) {
				continue
			}
			content, err := os.ReadFile(icebergtest.PathOf(entry["data_file"].(map[string]any)["file_path"].(string)))
			l.must(err)
			file, err := parquet.OpenFile(bytes.NewReader(content), int64(len(content)))
			l.must(err)
			column := file.Metadata().RowGroups[0].Columns[file.Root().Column("n").Index()]
			count += min(len(column.MetaData.Statistics.MinValue), 1)
		}
	}
	return count
}

func TestEarlierFilesWithRangesOfUUIDsAreRewrittenOnce(t *testing.T) {
	l := newLake(t)
	l.target.Fields[2].Type = &schema.Type{Kind: schema.UUID}
	j := l.start()
	l.send(0, "", `{"id":1,"n":"1b9d6bcd-bbfd-4b2d-9b5d-ab8dfbbd4bed"}`)
	l.must(j.deliver())
	j.addFileWithRange(true)
	j.addFileWithRange(false)
	rows := texts(l.scan(l.head()).Rows, "id", "n")

	l.must(j.tick())
	if n := l.filesWithRanges(); n != 2 {
		t.Fatalf("before the pause has ended, %d files have ranges, want 2", n)
	}
	l.ahead += 5 * time.Minute
	l.must(j.tick())
	if n := l.filesWithRanges(); n != 1 {
		t.Errorf("%d files have ranges, want only that of the other program:\n%s", n, &l.log)
	}
	if got := texts(l.scan(l.head()).Rows, "id", "n"); len(got) != 5 || !slices.Equal(got, rows) {
		t.Errorf("got the rows %q, want %q", got, rows)
	}

	corrected := l.head().ID
	l.must(l.start().tick())
	if l.head().ID != corrected {
		t.Error("a restart has rewritten files again")
	}
}
