package database

import (
	"cmp"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/topology/internal/destinations/database/sqlsink"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/verb"
)

const (
	defaultBatch, maxBatch     = 10_000, 100_000
	defaultTimeout, maxTimeout = 30 * time.Second, time.Hour
)

var onCycle = map[string]sqltable.OnCycle{
	"park": sqltable.ParkOnCycle, "update": sqltable.UpdateOnCycle, "delete": sqltable.DeleteOnCycle,
}

// compile checks the options of a section, except url, username and password, and returns the table
// to write. The columns get their types from the sink's records. If the rest of the sink has an
// error, those types are unknown (sink.Types is nil), and the checks that need them are skipped.
func (d dialect) compile(c *kind.Compiler, given verb.Arg, sink *kind.Sink) *sqltable.Spec {
	t := d.parse(c.Values, given)
	t.KeyFormat, t.CutsTimes = sink.Encoding.KeyFormat, sink.Encoding.CutsTimes
	t.RefusesTimes = sink.Encoding.RefusesTimes
	checkRecords(c.Values, given, sink)
	if sink.Types == nil {
		return t
	}

	written := sink.Types.Fields
	t.Open = sink.Types.Open
	t.Fields = withColumns(c.Values, written, given.Get("fields"))
	t.Declared = sink.Types.Declared(t.Fields)

	resolveFields(c.Values, given, t)
	if t.Statement != nil { // its fields need no columns
		return t
	}

	t.TextKey = sink.Types.TextKey
	for i, part := range kind.KeyPartTypes(c.Values, given.Get("key"), sink) {
		t.Key[i].Type = cmp.Or(kind.KeyColumnType(sink, t.Fields, t.Key[i].Name, part, len(t.Key) == 1), sqlsink.UntypedKey)
	}
	if t.Upserts() {
		// Tell the compiler that the destination deletes rows by the keys of tombstones.
		sink.KeysDelete()
	}

	d.checkCreatedTypes(c.Values, given.Get("fields"), t, written)
	checkSingleKeyColumn(c.Values, given.Get("key"), written, sink)
	d.checkLimits(c.Values, given, t)
	for _, f := range t.Fields {
		if err := d.checkColumn(f.Name); err != nil {
			c.Errorf(given, "the field %v; rename it with a map", err)
		}
	}
	// Weir is to create the table, but knows no field to make a column of, and no schema can supply
	// one later.
	if t.Create && t.Open && len(t.Fields) == 0 && !sink.Types.UsesSchemas {
		c.Errorf(given.Get("create"), "no field of the values is known; declare the source's fields, "+
			"choose fields with a map, or create the table yourself")
	}
	return t
}

// parse reads and checks the options of a section that do not depend on the sink's records. The key
// columns get only their names here.
func (d dialect) parse(c *verb.Compiler, given verb.Arg) *sqltable.Spec {
	t := &sqltable.Spec{
		Table: d.parseTableName(c, given.Get("table")), Rejects: d.parseTableName(c, given.Get("rejects")),
		KeepsRows: given.Get("on_conflict").Given(),
		Create:    given.Get("create").Text == "true", Batch: defaultBatch, Timeout: defaultTimeout,
		SeveralClusters: given.Get("several_clusters").Text == "true", OnCycle: onCycle[given.Get("on_cycle").Text],
	}
	if rejects := given.Get("rejects"); rejects.Given() && t.Rejects == t.Table {
		c.Errorf(rejects, "names the sink's own table, expected another one")
	}
	if batch := given.Get("batch"); batch.Given() {
		t.Batch = int(c.Int(batch, 1, maxBatch))
	}
	if timeout := given.Get("timeout"); timeout.Given() {
		t.Timeout = c.Duration(timeout, time.Second)
		if t.Timeout > maxTimeout {
			c.Errorf(timeout, "%s is too long, expected at most 1h", timeout.Text)
		}
	}
	key := given.Get("key")
	for _, column := range key.Items {
		if err := d.checkColumn(column.Text); err != nil {
			c.Errorf(key, "%v", err)
		} else if kind.IndexOfField(t.Key, column.Text) >= 0 {
			c.Errorf(key, "has the column %s twice, expected once", column.Text)
		}
		t.Key = append(t.Key, schema.Field{Name: column.Text})
	}
	d.parseOwnSQL(c, given, t)
	return t
}

// parseTableName returns the table that a names. It reports an invalid name, and the names of the
// two tables that Weir keeps for itself.
func (d dialect) parseTableName(c *verb.Compiler, a verb.Arg) sqltable.Name {
	name, err := d.parseName(a.Text)
	if a.Given() && err != nil {
		c.Errorf(a, "%v", err)
	} else if table := sqltable.Fold(name.Table); table == sqltable.OffsetsTable || table == sqltable.ClustersTable {
		c.Errorf(a, "%s holds the offsets of the sinks, expected another name", name.Table)
	}
	return name
}

// checkRecords checks that the records of the sink's topic can become rows.
func checkRecords(c *verb.Compiler, given verb.Arg, sink *kind.Sink) {
	sink.RequireObjects(c.Errorf, given)
	onConflict := given.Get("on_conflict")
	switch key, own := given.Get("key"), ownSQL(given); {
	case own.Given():
		checkOwnSQL(c, given, own, sink)
	case onConflict.Text == "nothing" && sink.WritesTable():
		c.Errorf(onConflict, "would keep the first version of each row, but the sink writes a table, whose rows change; "+
			"remove on_conflict to overwrite and delete rows, or set it to keep_first to skip their changes")
	case onConflict.Given() && sink.Encoding.NetChanges:
		c.Errorf(onConflict, "needs the first record of a key, but emit: on_checkpoint keeps the last; remove emit")
	case onConflict.Given() && len(key.Items) == 0 && given.Get("create").Text == "true":
		c.Errorf(onConflict, "needs a unique index, but create makes none without a key; "+
			"add a key (a PRIMARY KEY in SQL), or create the table yourself")
	case len(key.Items) == 0 && sink.WritesTable() && !onConflict.Given():
		kind.RequireKey(c, key)
	default:
		kind.CheckKey(c, key, sink)
	}
}
