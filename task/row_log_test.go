package task

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/weirstream/weir/record"
)

// The log has several files, and more rows than markReplaced compares at once.
func TestALogFindsTheLastRowOfEachKey(t *testing.T) {
	const rows, rowsPerBlock = maxCompared + 1000, maxCompared / (blocksPerFile + 2)
	random := rand.New(rand.NewPCG(1, 1))
	l, last := rowLog{dir: t.TempDir(), groups: 2}, map[rowPlace]int64{}
	for offset := range int64(rows) {
		at := rowPlace{record.KeyGroup(random.IntN(2)), strconv.Itoa(random.IntN(rows / 4))}
		l.add(&record.Record{Key: []byte(at.key), Group: at.group, Offset: offset})
		last[at] = offset
		if len(l.memory.Records) < rowsPerBlock {
			continue
		}
		if err := l.spill(); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.markReplaced(); err != nil {
		t.Fatal(err)
	}

	next := int64(0)
	for !l.isEmpty() {
		part, err := l.takeOldest()
		if err != nil {
			t.Fatal(err)
		}
		for i, r := range part.records {
			if isLast := last[rowPlace{r.Group, string(r.Key)}] == r.Offset; r.Offset != next || part.replaced[i] == isLast {
				t.Fatalf("row %d has the offset %d, and is replaced: %t, last: %t", next, r.Offset, part.replaced[i], isLast)
			}
			next++
		}
	}
	if next != rows {
		t.Errorf("the log has returned %d of %d rows", next, rows)
	}
}
