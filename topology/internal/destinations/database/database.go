// Package database has the destinations that write a table of PostgreSQL, MySQL or MariaDB. It
// checks a sink's section postgres or mysql at compile time, and makes a sqltable.Spec of it. The
// statements and connections are in package sqlsink.
//
// In the functions here, given is that section as the user has written it, and written has the
// fields that the sink writes to its topic. Rejects are the records that the database refuses,
// which can go to a second table.
package database

import (
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/topology/verb"
)

// memoryBytes estimates the memory that the destination needs. It has four connections, and each
// holds a batch of 2 MiB three times: as rows, as the statement's parameters and as the message to
// the database. A table with whole checkpoints has one connection, and queues records in the rest.
// Only its largest checkpoints take up to half as much again.
const memoryBytes = 4 * 3 * 2 << 20

// dialect has the rules of a database for the definition of a table.
type dialect struct {
	parseName                 func(string) (sqltable.Name, error)
	checkColumn               func(string) error
	maxColumns, maxKeyColumns int
	// hasArrays is false if a list becomes JSON.
	hasArrays bool
	lexicon   lexicon
	// assignsInTurn is true if an assignment of an upsert sees the values that earlier ones have set.
	assignsInTurn bool
}

// addressKeys are the keys of a section that tell how to reach the database. Only a running job
// needs their values.
var addressKeys = []string{"url", "username", "password"}

// tableProperties returns the keys of a section apart from the address.
func tableProperties(tableDoc string) []verb.Property {
	return append([]verb.Property{
		{Name: "table", Required: true, Doc: tableDoc},
		{Name: "key", Form: verb.Strings,
			Doc: "The columns that take the record's key. With them the sink upserts and deletes; without them it appends."},
		{Name: "create", Enum: []string{"true", "false"},
			Doc: "Whether Weir creates the table and adds a column for each known field; false by default."},
		{
			Name: "fields", Form: verb.Map, Doc: "Type of each known field to change or to add, " +
				"such as `timestamp`. `create` uses it for a new column. With `json`, a string is never parsed as JSON. " +
				"`int32` makes the parameter of a `statement` an `integer`.",
		},
		{Name: "rejects", Doc: "The table for refused records. Without it, a refused record blocks its partition."},
		{Name: "on_conflict", Enum: []string{"nothing", "keep_first"},
			Doc: "With `nothing`, the sink only inserts, and skips a record for which a unique index already has a row. " +
				"`keep_first` does the same, and also accepts a table, whose updates and deletes it skips."},
		{Name: "on_cycle", Enum: []string{"park", "update", "delete"},
			Doc: "What the sink may do to rows that swap a unique value, if the application could notice it: " +
				"leave their changes parked (the default), give a row a temporary value, or also delete and insert it."},
		{Name: "several_clusters", Enum: []string{"true", "false"},
			Doc: "Whether topics of this name in several Kafka clusters may write the table; false by default."},
		{Name: "batch", Doc: "Most records that are written at once, from 1 to 100000; 10000 by default, " +
			"or 1000 with `statement`."},
		{Name: "timeout", Doc: "The limit for one transaction, from 1s to 1h; 30s by default."},
	}, statementProperties()...)
}

// describe returns what the job must know about a destination that writes the table t. label names
// the database. Unless the destination upserts and deletes, it needs every record of its topic.
// Target.Summary, the line that weir plan prints for a destination, stays empty, because weir plan
// describes tables in a section of their own.
func describe(label string, t *sqltable.Spec) destination.Target {
	upserts := t.Upserts()
	described := destination.Target{
		Label: label, MemoryBytes: memoryBytes, Table: t, KeyColumns: t.Key,
		Batch: t.Batch, Atomic: true, Keyed: upserts, NeedsAllKeys: upserts,
	}
	if !upserts {
		described.AppendsTo = t.Table.String()
	}
	return described
}
