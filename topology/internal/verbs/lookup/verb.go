// Package lookup defines the verb lookup, which joins each record with the rows of a database table.
// An HTTP API can take the place of the database (api.go).
//
// Package call batches the records, keeps their order, holds the watermark back and waits for the end
// of an outage. This package supplies the keys, the cache and the results.
//
// An answer is the encoded list of the rows that the database has for one key (store.go). Keys and
// answers consist of parts, which are length-prefixed byte strings (value.go).
//
// Over a table, the verb looks up only the new row of a change. The stage Rows after the verb
// stores the result. When the row changes again, that stored result is retracted. A second lookup
// of the old row would not do, because the database may have changed by then.
package lookup

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Name is the name of the verb. It also labels the verb in the list of steps whose results a replay
// may not repeat, which "weir plan" prints; see verb.Nondeterminism.
const Name = "lookup"

// Verb returns the definition.
func Verb() verb.Verb {
	newState := func() verb.State { return new(stage.TableState) }
	return verb.Verb{Compile: compile, NewState: newState, Roles: roles(), Property: verb.Property{
		Name: Name, Form: verb.Section,
		Doc: "Joins each record with the rows that a database table or an HTTP API has for it at that moment.",
		Keys: slices.Concat(endpoint.TableProperties(), []verb.Property{
			apiProperty(),
			{Name: "columns", Form: verb.Map, Required: true,
				Doc: "Type of each column to read, such as `int` or `timestamp`. Each becomes a field of the result."},
			{Name: "by", Form: verb.Map, Required: true,
				Doc: "For some of the columns, an expression of the record that the column must equal."},
			{Name: "keep", Form: verb.Map, Required: true,
				Doc: "Named expressions of the record that become the first fields of the result, as in `map`."},
			{Name: "unpadded", Form: verb.Strings, Changeable: true,
				Doc: "The columns that are read without the padding of `char(n)`."},
			{Name: "prefix", Doc: "Text before the name of each column in the result."},
			{Name: "on", Doc: "A further condition for a match, over the fields of the result. " +
				"PostgreSQL checks the comparisons in a `sql(\"...\")`."},
			{Name: "prefilter", Changeable: true, Doc: "A `sql(\"...\")` that a later filter repeats. PostgreSQL may " +
				"leave out the rows that fail it. Weir does not check it."},
			{Name: "type", Enum: []string{"inner", "left"},
				Doc: "`inner`, the default, drops a record without a match. `left` gives it null in each column."},
			{Name: "unique", Changeable: true, Enum: []string{"true", "false"},
				Doc: "Declares that at most one row matches, as with a primary key. A second match is a record error."},
			{Name: "into", Doc: "Emits one record with the list of all results in this field, " +
				"instead of a record for each."},
			{Name: "cache", Changeable: true, Form: verb.Section, Keys: cacheProperties(),
				Doc: "Keeps the rows of recent keys in the memory of each subtask. There is no cache by default."},
			retryProperty(),
			{Name: "batch", Changeable: true, Doc: "Most records in one query, from 1 to 10000; 1000 by default, " +
				"and 100 for an API. Weir never waits to fill a query."},
			{Name: "timeout", Changeable: true, Doc: "The limit for one query, at least 1s; 10s by default."},
			{Name: "stand_in", Changeable: true, Doc: "JSON objects, one on each line, that replace the table in " +
				"a trial. Weir then makes no connection."},
		}, pickProperties()),
	}}
}

func cacheProperties() []verb.Property {
	return []verb.Property{
		{Name: "ttl", Required: true, Doc: "How long the rows of a key are used after their query, or `forever`."},
		{Name: "idle", Doc: "How long the rows of a key are kept after their last use. There is no limit by default."},
		{Name: "rows", Doc: "Most rows; 100000 by default. A key without rows counts as one."},
		{Name: "size", Doc: "Most memory; 32MiB by default."},
		{Name: "missing", Enum: []string{"true", "false"}, Doc: "Whether keys without rows are kept; true by default."},
	}
}

// localKeys are the options that only tell how an instance gets the rows, so instances that differ
// in them run the same pipeline.
var localKeys = []string{
	"postgres", "mysql", endpoint.APIKey, "cache", "retry", "batch", "timeout", "stand_in", "prefilter", "unpadded",
}

// roles tells which options can affect the results when two pipelines are compared. The sections
// postgres, mysql and api do not, except for the options in them that are listed here.
func roles() verb.Roles {
	all := verb.Roles{}
	for _, key := range []string{"postgres.table", "mysql.table", "mysql.local_times", "api.name"} {
		all[Name+"."+key] = verb.RoleResults
	}
	for _, key := range localKeys {
		all[Name+"."+key] = verb.RoleNone
	}
	return all
}
