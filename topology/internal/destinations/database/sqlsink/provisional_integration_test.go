//go:build integration

package sqlsink

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// addProvisional appends a tombstone that is provisional in the given topic.
func (d *driver) addProvisional(key, topic string) *driver {
	last := len(d.add(key, "-").log) - 1
	d.log[last] = deletion.Provisional(d.log[last], topic)
	return d
}

// No constraint makes the sink delete a row that returns.
func testProvisionalTombstones(t *testing.T, db database) {
	for _, definition := range []string{
		"",
		"ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES t",
		"ALTER TABLE t ADD serial_id serial UNIQUE",
		"ALTER TABLE t ADD owner int REFERENCES parent",
		"ALTER TABLE t ADD UNIQUE (n, id)",
		"CREATE INDEX ON t (n)",
		"CREATE UNIQUE INDEX c ON t (n) INCLUDE (id)",
		"CREATE UNIQUE INDEX c ON t (abs(n))",
		"CREATE UNIQUE INDEX c ON t (own) WHERE n = 1",
		"ALTER TABLE t ADD EXCLUDE (n WITH =)",
		"ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES parent",
		"ALTER TABLE t ALTER n SET NOT NULL, ADD UNIQUE (n) DEFERRABLE",
		"ALTER TABLE t ALTER n SET NOT NULL, ADD UNIQUE (n)",
	} {
		t.Log(definition)
		db.Query(`DROP TABLE IF EXISTS t, parent, weir_offsets;
			CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (1), (2), (3), (4);
			CREATE TABLE t (id int PRIMARY KEY, n int, own bool DEFAULT false);` + definition)
		d := open(t, db.URL(), sqltable.Spec{Key: fields(schema.Int, "id"), Fields: fields(schema.Int, "n")})
		d.sink.tombstones = destination.Tombstones{Transient: true, AllHeld: true}
		log := d.logged()

		d.add("1", `{"n":1}`).add("2", `{"n":2}`).add("3", `{"n":3}`).add("4", `{"n":4}`).succeeds()
		db.Query("UPDATE t SET own = true")
		d.addProvisional("1", "out").succeeds()
		d.add("2", `{"n":1}`).add("1", `{"n":2}`) // a swap
		d.addProvisional("3", "out").add("3", "-").addProvisional("4", "upstream").succeeds()

		wantRows(t, db, "SELECT id, n FROM t ORDER BY id; SELECT count(*) FROM t WHERE own", "1|2", "2|1", "2")
		if strings.Contains(log.String(), "WARN") {
			t.Errorf("the log is %q", log)
		}
		d.sink.Close()
	}
}

func testWarningsOfDeletes(t *testing.T, db database) {
	db.Query("CREATE TABLE t (id uuid PRIMARY KEY, n int UNIQUE)")
	for want, tombstones := range map[string]destination.Tombstones{
		"":              {Transient: true, AllHeld: true, OfErrors: true},
		"at_least_once": {Transient: true},
	} {
		d := open(t, db.URL(), sqltable.Spec{Key: fields(schema.String, "id")})
		var log strings.Builder
		d.sink.logger = slog.New(slog.NewTextHandler(&log, nil))
		d.sink.tombstones = tombstones
		d.succeeds()
		if got := log.String(); !strings.Contains(got, want) || want == "" && strings.Contains(got, "remedy") {
			t.Errorf("%+v logs %q, want %q", tombstones, got, want)
		}
	}
}
