//go:build integration

package sqlsink

import (
	"context"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
)

// In these tests, a repair that merely applied the last record of each key would destroy data.

func testRepairDoesNotCascade(t *testing.T, db anyDatabase) {
	l := openCounts(t, db, "n int", sqltable.Spec{})
	db.Query("CREATE TABLE notes (id int, FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE)")
	db.Query("CREATE TABLE links (id int, FOREIGN KEY (id) REFERENCES t (id) ON DELETE SET NULL)")
	l.add("1", "-").add("2", "-").add("3", "-").add("4", `{"n":4}`).succeeds()
	db.Query("INSERT INTO t VALUES (1, 0), (2, 0), (3, 0); UPDATE t SET n = 0")
	db.Query("INSERT INTO notes VALUES (1); INSERT INTO links VALUES (2)")

	got := l.compare(true).Repair
	wantRows(t, db, "SELECT * FROM notes", "1")
	wantRows(t, db, "SELECT * FROM links", "2")
	if !strings.Contains(got.FirstRefusal, "delete the row yourself") {
		t.Errorf("got %+v", got)
	}
	l.wantCounts("equal=1 extra=2")
}

// The pipeline has lost the field former and gained the field added since it wrote the records.
func testRepairSparesColumnsOfOtherPipelines(t *testing.T, db anyDatabase) {
	l := openCounts(t, db, "n int, former int, dropped int, added int", sqltable.Spec{})
	const value = `{"n":1,"former":1,"dropped":1}`
	l.add("1", value).add("2", value).add("3", value).succeeds()
	db.Query("ALTER TABLE t DROP COLUMN dropped; UPDATE t SET former = 7")
	l.sink = open(t, db.URL(), sqltable.Spec{
		Key: fields(schema.Int, "id"), Fields: fields(schema.Int, "n", "added"),
	}).sink
	l.wantCounts("equal=3")

	db.Query("UPDATE t SET added = 8 WHERE id < 3; UPDATE t SET n = 0 WHERE id = 2")
	l.compare(true)
	wantRows(t, db, "SELECT * FROM t ORDER BY id", "1|1|7|8", "2|1|7|8", "3|1|7|NULL")
	l.wantCounts("equal=3 unchecked=1")
}

// spreadLog is a topic with several partitions.
type spreadLog struct{ partitions }

func (l *spreadLog) Spans(context.Context) (spans []sqltable.Span, _ error) {
	for _, d := range l.drivers {
		spans = append(spans, sqltable.Span{To: int64(len(d.log))})
	}
	return spans, nil
}

// Both keys move to a new partition. There key 2 is deleted, and compaction removes its tombstone.
func testRepairAfterKeysHaveMoved(t *testing.T, db anyDatabase) {
	old := openCounts(t, db, "n int", sqltable.Spec{}).driver
	old.add("1", `{"n":1}`).add("2", `{"n":2}`).succeeds()
	added := open(t, db.URL(), sqltable.Spec{Key: fields(schema.Int, "id")})
	added.partition, added.ends = 1, []int64{2, 0}
	added.add("2", "-").add("1", `{"n":10}`).succeeds()
	added.add("3", `{"n":3}`).succeeds()
	added.compacted = map[int64]bool{0: true}
	db.Query("UPDATE t SET n = 0 WHERE id = 3") // no move can explain that

	var result verification.Output
	o := sqltable.CompareOptions{
		Topic: record.Position{Topic: old.at.Topic, TopicID: old.topicID},
		Dir:   t.TempDir(), Repair: true, Progress: func(string) {},
	}
	err := old.sink.Compare(t.Context(), &spreadLog{partitions{drivers: []*driver{old, added}}}, o, &result)
	if err != nil || result.InDoubt[verification.Missing] != 1 || result.Wrong(verification.Different) != 1 {
		t.Errorf("got %+v and %v", result, err)
	}
	wantRows(t, db, "SELECT * FROM t ORDER BY id", "1|10", "3|3")
}
