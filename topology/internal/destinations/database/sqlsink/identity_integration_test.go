//go:build integration

package sqlsink

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
)

func testMovedTable(t *testing.T, db database) {
	db.Query("CREATE SCHEMA a; CREATE SCHEMA b; CREATE SCHEMA c")
	in := func(s, table string) *driver {
		name := sqltable.Name{Schema: s, Table: table}
		return open(t, db.URL(), sqltable.Spec{Table: name, Create: true, Fields: fields(schema.Int, "n"), Batch: 1})
	}
	values := []string{`{"n":1}`, `{"n":2}`, `{"n":3}`, `{"n":4}`}
	in("a", "t").add("", values[:1]...).succeeds()

	db.Query("ALTER TABLE a.t SET SCHEMA b")
	in("b", "t").add("", values[:2]...).succeeds()
	wantRows(t, db, "TABLE b.t; TABLE a.weir_offsets", "1", "2")

	// The job creates a table in the old place before it is told about the move.
	db.Query("ALTER TABLE b.t SET SCHEMA c")
	in("b", "t").add("", values[:3]...).succeeds()
	in("c", "t").add("", values[:3]...).succeeds()
	wantRows(t, db, "TABLE c.t", "1", "2", "3")

	db.Query("ALTER TABLE c.t RENAME TO u; ALTER TABLE c.u SET SCHEMA b")
	renamed := in("b", "u").add("", values...)
	renamed.fails("replaced or renamed")
	_, statement, _ := strings.Cut(renamed.try().Error(), "with: ")
	db.Query(statement)
	renamed.succeeds()
	wantRows(t, db, "TABLE b.u", "1", "2", "3", "4")
}

func testCopiedTable(t *testing.T, db database) {
	in := func(s, table string) *driver {
		return open(t, db.URL(), sqltable.Spec{Table: sqltable.Name{Schema: s, Table: table}}).add("", `{"n":1}`)
	}
	db.Query("CREATE SCHEMA a; CREATE SCHEMA b; CREATE TABLE a.t (n int)")
	in("a", "t").succeeds()
	db.Query(`CREATE TABLE b.t AS TABLE a.t; CREATE TABLE a."it's" AS SELECT 0 n; CREATE TABLE a.empty (n int);
		CREATE TABLE a.unrelated AS SELECT 0 n; DROP TABLE a.t`)

	for choice, d := range []*driver{in("b", "t"), in("a", "it's")} {
		d.add("", `{"n":2}`).fails("may be a copy")
		statement, _, _ := strings.Cut(strings.Split(d.try().Error(), "run: ")[1+choice], ";")
		db.Query(statement)
		d.succeeds()
	}
	in("a", "empty").succeeds()
	wantRows(t, db, `TABLE b.t; TABLE a."it's"; TABLE a.empty`, "1", "2", "0", "1", "2", "1")

	otherTopic := in("a", "unrelated")
	otherTopic.topicID = record.TopicID{2}
	var log strings.Builder
	otherTopic.sink.logger = slog.New(slog.NewTextHandler(&log, nil))
	otherTopic.succeeds()
	if !strings.Contains(log.String(), "rows but no offsets") {
		t.Errorf("the log is %q", log.String())
	}
}

// deliveredTopics implements destination.Deliveries.
type deliveredTopics map[record.TopicID]bool

func (d deliveredTopics) Has(_ context.Context, p record.Position) (bool, error) {
	return d[p.TopicID], nil
}

func (d deliveredTopics) Add(_ context.Context, p record.Position) error {
	d[p.TopicID] = true
	return nil
}

// from gives the topic of d an ID and an origin.
func (d *driver) from(cluster string, ledger, topic byte) *driver {
	d.topicID = record.TopicID{topic}
	d.sink.SetOrigin(destination.Origin{Cluster: cluster, Ledger: record.TopicID{ledger}})
	return d
}

// The offsets are those of release 23b9540, and the user may not create weir_clusters.
func testReleasedOffsets(t *testing.T, db database) {
	const id = "01000000000000000000000000000000"
	db.Query(`CREATE TABLE t (n int); INSERT INTO t VALUES (1);
		CREATE TABLE weir_offsets (table_name text, topic text, partition integer,
		next_offset bigint, leader_epoch integer,
			topic_id text, relation regclass, partitions integer, PRIMARY KEY (table_name, topic, partition));
		INSERT INTO weir_offsets VALUES ('t', 'out', 0, 1, -1, '` + id + `', 't', 1);
		CREATE USER limited PASSWORD 'p'; GRANT INSERT ON t TO limited;
		GRANT SELECT, INSERT, UPDATE, DELETE ON weir_offsets TO limited`)

	open(t, db.URLFor("limited:p"), sqltable.Spec{}).from("eu", 1, 1).add("", `{"n":1}`, `{"n":2}`).succeeds()

	db.Query(`CREATE FUNCTION deny() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no DDL'; END $$;
		CREATE EVENT TRIGGER deny ON ddl_command_start EXECUTE FUNCTION deny()`)
	open(t, db.URL(), sqltable.Spec{}).from("eu", 1, 1).add("", `{"n":1}`, `{"n":2}`).succeeds()
	db.Query("DROP EVENT TRIGGER deny")

	open(t, db.URL(), sqltable.Spec{}).from("eu", 1, 1).add("", `{"n":1}`, `{"n":2}`, `{"n":3}`).succeeds()
	wantRows(t, db, "TABLE t; TABLE weir_offsets", "1", "2", "3", "t|out|0|3|0|"+id+"|t|1")
	wantRows(t, db, "SELECT topic_id, cluster_id, ledger_id FROM weir_clusters", id+"|eu|"+id)
}

// The first rows are those of release 23b9540.
func testWholeKeys(t *testing.T, db database) {
	db.Query(`CREATE TABLE t (n int, id varchar(20) PRIMARY KEY);
		INSERT INTO t VALUES (0, '{"id":"a"}'), (0, '{"id":"b"}')`)
	d := open(t, db.Pooled().URL(), sqltable.Spec{Key: fields(schema.String, "id"), Rejects: rejects})
	var log strings.Builder
	d.sink.logger = slog.New(slog.NewTextHandler(&log, nil))

	d.add(`{"id":"c"}`, `{"n":1}`).add(`{"id":"a"}`, `{"n":9}`, "[]", `{"n":2}`).add(`{"id":"b"}`, "-")
	d.add(`{"id":"d"}`, `{"n":3,"id":"{\"id\":\"d\"}"}`)
	d.add(`{"id":"e"}`, `{"n":9,"id":"{\"id\":\"e\"}"}`, "-").succeeds()
	wantRows(t, db, "TABLE t ORDER BY n", "1|c", `2|{"id":"a"}`, `3|{"id":"d"}`)
	if !strings.Contains(log.String(), "convert the existing keys") {
		t.Errorf("the log is %q", log.String())
	}

	d.add(`{"id":"d"}`, "-").succeeds()
	db.Query("UPDATE t SET id = id::jsonb ->> 'id' WHERE id LIKE '{%'")
	d.add(`{"id":"a"}`, `{"n":4}`).succeeds()
	wantRows(t, db, "TABLE t ORDER BY n", "1|c", "4|a")
}
