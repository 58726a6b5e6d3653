//go:build integration

package sqlsink

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
)

// jointDriver passes the logs of three partitions to a joint writer. Each has a driver, which keeps its
// log and its position.
type jointDriver struct {
	t     *testing.T
	joint *jointWriter
	of    []*driver
}

func openJoint(t *testing.T, db anyDatabase, target sqltable.Spec) *jointDriver {
	target.Key, target.Fields = fields(schema.Int, "id"), fields(schema.Int, "id", "n")
	return openJointAs(t, db, target)
}

func openJointAs(t *testing.T, db anyDatabase, target sqltable.Spec) *jointDriver {
	j := &jointDriver{t: t}
	first := open(t, db.URL(), target)
	for p := range int32(3) {
		d := *first
		d.partition = p
		j.of = append(j.of, &d)
	}
	first.sink.netChanges, first.sink.openLog = true, (&partitions{drivers: j.of}).open
	first.sink.searchAfter = time.Hour
	j.joint = first.sink.Join().(*jointWriter)
	return j.restart()
}

func (j *jointDriver) restart() *jointDriver {
	for _, d := range j.of {
		d.restart()
	}
	return j
}

// set adds values of the column n to a partition.
func (j *jointDriver) set(partition, id int, values ...int) *jointDriver {
	for _, n := range values {
		j.of[partition].add(fmt.Sprint(id), fmt.Sprintf(`{"n":%d}`, n))
	}
	return j
}

// try passes the rest of all logs to the writer once, as one checkpoint.
func (j *jointDriver) try() (destination.Result, error) {
	var ends []int64
	for _, d := range j.of {
		ends = append(ends, int64(len(d.log)))
	}
	var parts []destination.Part
	for _, d := range j.of {
		if d.at.Topic == "" {
			first := record.Position{Topic: "out", TopicID: d.topicID, Partition: d.partition, LeaderEpoch: -1}
			at, err := d.writer.Resume(j.t.Context(), first, ends)
			if err != nil {
				j.t.Fatal(err)
			}
			d.at = at
			if first.TopicID.Replaces(at.TopicID) { // as with --accept-loss
				d.at = first
			}
		}
		p := &d.writer.(*writer).parking
		p.retried, p.nextRetry = time.Time{}, time.Time{}
		b := destination.Batch{Records: d.log[d.at.Offset:], Next: d.at}
		b.Next.Offset = int64(len(d.log))
		parts = append(parts, destination.Part{Writer: d.writer, Batch: b})
	}

	result, err := j.joint.WriteAll(j.t.Context(), j.t.Context(), parts, true)
	for i := 0; err == nil && i < len(parts); i++ {
		if done := result.Outcomes[i].Progress; done != nil {
			j.of[i].at.Offset += int64(done.Taken)
			j.of[i].written += done.Taken - done.Rejected - done.Deferred
		}
	}
	return result, err
}

func (j *jointDriver) writes() destination.Result {
	j.t.Helper()
	result, err := j.try()
	if err != nil {
		j.t.Fatal(err)
	}
	return result
}

// createNoted creates the table t, whose trigger copies each new value to the table seen.
func createNoted(db anyDatabase, constraint string) {
	db.Query("CREATE TABLE t (id int PRIMARY KEY, n int " + constraint + "); CREATE TABLE seen (id int, n int)")
	db.Query(db.either(`CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
		AS $$ BEGIN INSERT INTO seen VALUES (NEW.id, NEW.n); RETURN NEW; END $$;
		CREATE TRIGGER noted BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION note()`,
		"CREATE TRIGGER noted BEFORE INSERT ON t FOR EACH ROW INSERT INTO seen VALUES (NEW.id, NEW.n)"))
}

const (
	allRows    = "SELECT id, n FROM t ORDER BY id"
	allSeen    = "SELECT id, n FROM seen ORDER BY id, n"
	allCursors = "SELECT next_offset FROM weir_offsets o WHERE topic = 'out' ORDER BY o.partition"
)

func testJointNetChanges(t *testing.T, db anyDatabase) {
	createNoted(db, "")
	j := openJoint(t, db, sqltable.Spec{Batch: 2})
	j.set(0, 1, 10, 11, 12).set(1, 2, 20, 21).set(2, 3, 30).set(2, 4, 40).set(2, 5, 50)
	j.of[2].add("4", "-").add("5", "-")
	last := &j.of[2].log[4]
	*last = deletion.Provisional(*last, "out")
	j.writes()
	wantRows(t, db, allSeen, "1|12", "2|21", "3|30", "5|50")
	wantRows(t, db, allRows, "1|12", "2|21", "3|30", "5|50")
	wantRows(t, db, allCursors, "3", "2", "5")

	// The rows of this query were all true, so the trigger gets them all.
	j.of[0].sink.netChanges = false
	j.set(0, 1, 13, 14).writes()
	wantRows(t, db, "SELECT n FROM seen WHERE id = 1 ORDER BY n", "12", "13", "14")
}

// The field n is declared, but a record may lack it. The column then keeps its value.
func testJointPartialUpdate(t *testing.T, db anyDatabase) {
	createNoted(db, "DEFAULT 0")
	j := openJoint(t, db, sqltable.Spec{})
	j.of[0].sink.target.Open = true
	j.set(0, 1, 5).of[0].add("1", `{"id":1}`)
	j.writes()
	wantRows(t, db, allRows, "1|5")
}

// The key changes its spelling in one checkpoint, and its row changes in the next. A delete would reset
// the column own.
func testJointRespelledKey(t *testing.T, db anyDatabase) {
	createNoted(db, "")
	db.Query("ALTER TABLE t ADD own int DEFAULT 0")
	j := openJointAs(t, db, sqltable.Spec{Key: fields(schema.String, "id"), Fields: fields(schema.Int, "n")})
	d := j.of[0].add("070", `{"n":1}`)
	j.writes()
	db.Query("UPDATE t SET own = 9")

	d.addProvisional("070", "out").add("70", `{"n":2}`).add("8", `{"n":1}`).addRepeated("070")
	d.add("70", `{"n":3}`).add("8", `{"n":2}`)
	j.writes()
	wantRows(t, db, "SELECT id, n, own FROM t ORDER BY id", "8|2|0", "70|3|9")
	wantRows(t, db, "SELECT n FROM seen WHERE id = 8", "2")
}

// A partition that keeps the ID of the former topic would halt at the next start.
func testJointRecreatedTopic(t *testing.T, db anyDatabase) {
	createNoted(db, "")
	j := openJoint(t, db, sqltable.Spec{})
	j.set(0, 1, 1, 2).writes()
	for _, d := range j.of {
		d.log, d.topicID = nil, record.TopicID{2}
	}
	j.restart().set(0, 1, 3).writes()
	wantRows(t, db, allRows, "1|3")
	wantRows(t, db, "SELECT DISTINCT topic_id FROM weir_offsets", fmt.Sprint(record.TopicID{2}))
}

// The rows swap their values by way of a third one. Each step waits for another partition.
func testJointSwap(t *testing.T, db anyDatabase) {
	createNoted(db, "NOT NULL UNIQUE")
	j := openJoint(t, db, sqltable.Spec{})
	j.set(0, 1, 1).set(1, 2, 2).writes()
	j.set(0, 1, 9, 2).set(1, 2, 1).set(2, 3, 3).writes()
	wantRows(t, db, allRows, "1|2", "2|1", "3|3")
	wantRows(t, db, allCursors, "3", "2", "1")
}

func testJointParking(t *testing.T, db anyDatabase) {
	createNoted(db, "UNIQUE")
	j := openJoint(t, db, sqltable.Spec{})
	j.set(0, 1, 1).set(1, 2, 1).set(1, 3, 3).set(2, 4, 4).writes()
	wantRows(t, db, allRows, "1|1", "3|3", "4|4")

	j.restart().set(0, 1, 7).writes() // reads the parked change again
	j.writes()
	wantRows(t, db, allSeen, "1|1", "1|7", "2|1", "3|3", "4|4")
	wantRows(t, db, "SELECT count(*) FROM weir_offsets WHERE partitions > 0", "3")
}

// A key has moved from partition 0, where its change is parked, within the first transaction.
func testJointMovedKey(t *testing.T, db anyDatabase) {
	createNoted(db, "UNIQUE")
	j := openJoint(t, db, sqltable.Spec{})
	j.set(0, 1, 1).set(0, 2, 1).set(2, 2, 2).writes()
	j.set(0, 1, 7).writes()
	wantRows(t, db, allRows, "1|7", "2|2")
}

func testJointRefusal(t *testing.T, db anyDatabase) {
	createNoted(db, "NOT NULL")
	j := openJoint(t, db, sqltable.Spec{})
	j.set(0, 1, 1).set(1, 2, 2).set(2, 3, 3).writes()
	j.set(0, 1, 4).set(1, 4, 4).of[1].add("5", `{"n":null}`)
	j.set(1, 6, 6).set(2, 3, 4)
	for range 2 {
		refusal, _ := errors.AsType[*destination.Error](j.writes().Outcomes[1].Err)
		if refusal == nil || !refusal.Refused || !strings.Contains(refusal.Error(), "next_offset = 3") {
			t.Fatalf("the partition has the error %v", refusal)
		}
		wantRows(t, db, allRows, "1|4", "2|2", "3|4", "4|4")
	}

	logs := j.of
	j = openJoint(t, db, sqltable.Spec{Rejects: rejects})
	for p, d := range j.of {
		d.log = logs[p].log
	}
	j.of[2].add("7", "no JSON")
	j.set(0, 1, 5).writes()
	wantRows(t, db, allRows, "1|5", "2|2", "3|4", "4|4", "6|6")
	wantRows(t, db, "SELECT r.partition, record_offset FROM rejects r ORDER BY 1", "1|2", "2|2")
}

// The writer of a single partition is that of an instance which has not been upgraded.
func testJointBesideASingleWriter(t *testing.T, db anyDatabase) {
	createNoted(db, "")
	j := openJoint(t, db, sqltable.Spec{})
	j.set(0, 1, 1).set(1, 2, 2).set(2, 3, 3).writes()
	single := open(t, db.URL(), sqltable.Spec{Key: fields(schema.Int, "id")})
	single.partition, single.ends = 1, []int64{1, 1, 1}

	j.set(0, 4, 4).set(1, 5, 5)
	single.log = j.of[1].log
	single.succeeds()
	if _, err := j.try(); !errors.Is(err, destination.ErrMoved) {
		t.Fatalf("the joint writer has got %v", err)
	}
	wantRows(t, db, allRows, "1|1", "2|2", "3|3", "5|5")

	j.restart().set(1, 6, 6).writes()
	single.log = j.of[1].log
	single.isFenced()
	single.succeeds()
	wantRows(t, db, allSeen, "1|1", "2|2", "3|3", "4|4", "5|5", "6|6")
}

// Each row takes 50 ms, so that the checkpoint needs more than the timeout.
func testJointTimeout(t *testing.T, db anyDatabase) {
	createNoted(db, "")
	db.Query(db.either(`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql
		AS $$ BEGIN PERFORM pg_sleep(0.05); RETURN NEW; END $$;
		CREATE TRIGGER slow AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION slow()`,
		"CREATE TRIGGER slow AFTER INSERT ON t FOR EACH ROW SET @slept = sleep(0.05)"))
	j := openJoint(t, db, sqltable.Spec{Timeout: 3 * time.Second, Batch: 3})
	for id := range 66 {
		j.set(id%3, id, id)
	}
	wasSplit := false
	for began := time.Now(); j.of[2].at.Offset < 22; {
		result, err := j.try()
		if err != nil && time.Since(began) > time.Minute { // a busy machine can cause a timeout
			t.Fatal(err)
		} else if err != nil {
			j.restart()
		}
		wasSplit = wasSplit || result.IsSplit
	}
	wantRows(t, db, "SELECT count(*), count(DISTINCT id) FROM seen", "66|66")
	if !wasSplit {
		t.Error("no result reports the split")
	}
}
