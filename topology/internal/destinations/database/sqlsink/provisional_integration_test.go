//go:build integration

package sqlsink

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/deletion"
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

// Each case has the constraint that the warning names, or none if the row must stay.
func testProvisionalTombstones(t *testing.T, db database) {
	for definition, constraint := range map[string]string{
		"": "",
		"ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES t":                   "",
		"ALTER TABLE t ADD serial_id serial UNIQUE":                        "",
		"ALTER TABLE t ADD owner int REFERENCES parent":                    "",
		"ALTER TABLE t ADD UNIQUE (n, id)":                                 "",
		"CREATE INDEX ON t (n)":                                            "",
		"CREATE UNIQUE INDEX c ON t (n) INCLUDE (id)":                      "unique index c",
		"CREATE UNIQUE INDEX c ON t (abs(n))":                              "unique index c",
		"CREATE UNIQUE INDEX c ON t (own) WHERE n = 1":                     "unique index c",
		"ALTER TABLE t ADD CONSTRAINT c EXCLUDE (n WITH =)":                "exclusion constraint c",
		"ALTER TABLE t ADD CONSTRAINT c FOREIGN KEY (n) REFERENCES parent": "foreign key c",
	} {
		t.Log(definition)
		db.Query(`DROP TABLE IF EXISTS t, parent, weir_offsets;
			CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (1), (2);
			CREATE TABLE t (id int PRIMARY KEY, n int, own bool DEFAULT false);` + definition)
		d := open(t, db.URL(), sqltable.Spec{Key: fields(schema.Int, "id"), Fields: fields(schema.Int, "n")})
		var log strings.Builder
		d.sink.logger = slog.New(slog.NewTextHandler(&log, nil))
		d.sink.tombstones = destination.Tombstones{Transient: true, AllHeld: true}

		d.add("1", `{"n":1}`).add("2", `{"n":2}`).add("3", `{"n":null}`).add("4", `{"n":null}`).succeeds()
		warns := strings.Contains(log.String(), constraint+" may need each DELETE")
		if warns != (constraint != "") {
			t.Errorf("the log is %q", &log)
		}

		db.Query("UPDATE t SET own = true")
		d.addProvisional("1", "out").succeeds()
		d.add("2", `{"n":1}`).add("1", `{"n":2}`) // a swap
		d.addProvisional("3", "out").add("3", "-").addProvisional("4", "upstream").succeeds()
		first := "1|2|t"
		if warns {
			first = "1|2|f"
		}
		wantRows(t, db, "SELECT id, n, own FROM t ORDER BY id", first, "2|1|t")
		d.sink.Close()
	}
}

func testWarningsOfDeletes(t *testing.T, db database) {
	db.Query("CREATE TABLE t (id uuid PRIMARY KEY, n int UNIQUE)")
	for want, tombstones := range map[string]destination.Tombstones{
		"":                    {Shared: true},
		"several inputs":      {Transient: true, AllHeld: true, Shared: true},
		"at_least_once":       {Transient: true},
		"an expression fails": {OfErrors: true},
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
