//go:build integration

package sqlsink

import (
	"cmp"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

const someUUID = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"

func (d *driver) addRepeated(key string) *driver {
	last := len(d.add(key, "-").log) - 1
	d.log[last] = deletion.Repeated(d.log[last], d.sink.topic)
	return d
}

// openHeld returns a driver for text keys, from a job that holds all tombstones, and its log.
func openHeld(t *testing.T, address string, target sqltable.Spec) (*driver, *strings.Builder) {
	target.Key, target.Fields = fields(schema.String, "id"), fields(schema.Int, "n")
	d := open(t, address, target)
	d.sink.tombstones = destination.Tombstones{Transient: true, AllHeld: true}
	log := new(strings.Builder)
	d.sink.logger = slog.New(slog.NewTextHandler(log, nil))
	return d, log
}

func testRespelledKeys(t *testing.T, db database) {
	db.Query(`CREATE EXTENSION citext;
		CREATE COLLATION loose (provider = icu, locale = '@colStrength=primary', deterministic = false)`)
	for i, c := range []struct {
		column, unique string
		keys           []string
		// warns is true if a row can be lost, and deletes if provisional tombstones are applied.
		warns, deletes bool
	}{
		{"citext", "", []string{"Ann", "ann", "ANN"}, true, false},
		{"citext", "UNIQUE", []string{"Ann", "ann", "ANN"}, true, false},
		{"text COLLATE loose", "", []string{"René", "rene"}, true, false},
		{"uuid", "", []string{someUUID, strings.ToUpper(someUUID), strings.ReplaceAll(someUUID, "-", "")}, false, false},
		{"int", "", []string{"70", "070", "70.0"}, false, false},
		{"timestamptz", "", []string{"2026-01-31T12:00:00Z", "2026-01-31T13:00:00+01:00"}, false, false},
		{"inet", "", []string{"2001:db8::a", "2001:DB8::A", "2001:db8:0::a/128"}, true, true},
		{"numeric(5,1)", "", []string{"7", "7.0", "0.7e1"}, true, true},
	} {
		name := fmt.Sprint("t", i)
		db.Query(fmt.Sprintf("CREATE TABLE %s (id %s PRIMARY KEY, n int %s)", name, c.column, c.unique))
		d, log := openHeld(t, db.URL(), sqltable.Spec{Table: sqltable.Name{Table: name}})
		job := respellingJob{driver: d, keys: c.keys, random: rand.New(rand.NewPCG(uint64(i), 0))}
		for range 25 {
			job.checkpoint()
			if job.live == "" {
				wantRows(t, db, "TABLE "+name)
				continue
			}
			wantRows(t, db, "SELECT id, n FROM "+name,
				db.Query(fmt.Sprintf("SELECT '%s'::%s, %d", strings.TrimSuffix(job.live, ".0"), c.column, job.version))...)
		}
		if got := log.String(); strings.Contains(got, "WARN") != c.warns ||
			strings.Contains(got, "several partitions") != c.warns {
			t.Errorf("%s: the log is %q", c.column, log)
		}

		job.returns()
		db.Query("ALTER TABLE " + name + " ADD own bool DEFAULT false; UPDATE " + name + " SET own = true")
		job.returns()
		wantRows(t, db, "SELECT own::text FROM "+name, fmt.Sprint(!c.deletes))
		d.sink.Close()
	}
}

// No parked change may outlast the spelling of its key.
func testLooseKeysAndConstraints(t *testing.T, db database) {
	db.Query("CREATE TABLE t (id inet PRIMARY KEY, n int UNIQUE); CREATE TABLE child (id inet REFERENCES t)")
	d, _ := openHeld(t, db.URL(), sqltable.Spec{})
	d.add("::1", `{"n":1}`).add("::A", `{"n":1}`).addProvisional("::A", "out").add("::a", `{"n":2}`).addRepeated("::A")
	d.add("::1", "-").succeeds()
	wantRows(t, db, "TABLE t", "::a|2")

	db.Query("INSERT INTO child VALUES ('::a')")
	d.addProvisional("::a", "out").add("::A", `{"n":3}`).addRepeated("::a").fails("23503")
	db.Query("DELETE FROM child")
	d.succeeds()
	wantRows(t, db, "TABLE t", "::a|3")
}

// respellingJob deletes one row and inserts it under any of its keys.
type respellingJob struct {
	*driver
	keys   []string
	random *rand.Rand
	// live is the key of the row, or empty.
	live    string
	version int
}

// checkpoint writes some changes in random batches, and repeats the remaining tombstones.
func (j *respellingJob) checkpoint() {
	held := map[string]bool{}
	for range 1 + j.random.IntN(5) {
		if j.live != "" {
			j.addProvisional(j.live, "out")
			held[j.live] = true
			j.live = ""
		} else {
			j.live = j.keys[j.random.IntN(len(j.keys))]
			j.version++
			j.add(j.live, fmt.Sprintf(`{"n":%d}`, j.version))
			delete(held, j.live)
		}
		if j.random.IntN(2) == 0 {
			j.succeeds()
		}
	}

	for _, key := range j.keys {
		if held[key] {
			j.addRepeated(key)
		}
	}
	j.succeeds()
}

// returns deletes the row and inserts it again within one checkpoint, under its last spelling.
func (j *respellingJob) returns() {
	j.live = cmp.Or(j.live, j.keys[0])
	j.addProvisional(j.live, "out").succeeds()
	j.add(j.live, `{"n":0}`).succeeds()
}

func testStandardKeys(t *testing.T, db database) {
	db.Query("CREATE TABLE t (id uuid PRIMARY KEY, n int, own bool DEFAULT false)")
	d, log := openHeld(t, db.URL(), sqltable.Spec{})
	d.add(someUUID, `{"n":1}`).succeeds()
	db.Query("UPDATE t SET own = true")
	d.addProvisional(someUUID, "out").succeeds()
	d.add(someUUID, `{"n":2}`).succeeds()
	wantRows(t, db, "SELECT n, own FROM t", "2|t")
	if strings.Contains(log.String(), "remedy") {
		t.Errorf("the log is %q", log)
	}

	// The new spelling is in another partition.
	upper := strings.ToUpper(someUUID)
	other := &driver{
		t: t, writer: d.sink.Writer(1).(destination.Resumer), partition: 1, ends: []int64{0, 0}, topicID: d.topicID,
		sink: d.sink,
	}
	other.add(upper, `{"n":3}`).succeeds()
	d.addProvisional(someUUID, "out").addRepeated(someUUID).succeeds()
	wantRows(t, db, "SELECT n, own FROM t", "3|t")

	// Compaction has removed the provisional tombstone.
	other.addRepeated(upper).succeeds()
	wantRows(t, db, "TABLE t")
}
