// Package postgres is the destination that writes a PostgreSQL table. Its statements and connections
// are in package pgsink.
package postgres

import (
	"context"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/internal/remote/postgres/pgdial"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/internal/destinations/postgres/pgsink"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/verb"
)

// memoryBytes is for four connections, each with a batch of 2 MiB as rows, as parameters and as a
// message.
const memoryBytes = 4 * 3 * 2 << 20

// Kind returns the destination.
func Kind() kind.Kind {
	return kind.Kind{Property: property(), Address: []string{"url", "username", "password"}, Compile: compile}
}

func property() verb.Property {
	return verb.Property{
		Name: "postgres", Form: verb.Section,
		Doc: "Writes each committed record of the topic to a PostgreSQL table, exactly once.",
		Keys: endpoint.PostgresProperties([]verb.Property{
			{Name: "table", Required: true, Doc: "The table to write, as `TABLE` or `SCHEMA.TABLE`. " +
				"If there is no table of exactly this name, one in lower case is used."},
			{Name: "key", Form: verb.Strings,
				Doc: "The columns that take the record's key. With them the sink upserts and deletes; without them it appends."},
			{Name: "create", Enum: []string{"true", "false"},
				Doc: "Whether Weir creates the table and adds a column for each known field; false by default."},
			{
				Name: "fields", Form: verb.Map, Doc: "Type of each known field to change or to add, " +
					"such as `timestamp`. `create` uses it for a new column.",
			},
			{Name: "rejects", Doc: "The table for refused records. Without it, a refused record blocks its partition."},
			{Name: "several_clusters", Enum: []string{"true", "false"},
				Doc: "Whether topics of this name in several Kafka clusters may write the table; false by default."},
			{Name: "batch", Doc: "Most records in one transaction, from 1 to 100000; 10000 by default."},
			{Name: "timeout", Doc: "The limit for one transaction, from 1s to 1h; 30s by default."},
		}),
	}
}

// Compiled implements kind.Compiled.
type Compiled struct{ *postgres.Target }

// Describe implements kind.Compiled. It gives no summary, because weir plan has a section for tables.
func (t Compiled) Describe() destination.Target {
	upserts := len(t.Key) > 0
	described := destination.Target{
		Label: "PostgreSQL", MemoryBytes: memoryBytes, Table: t.Spec(),
		Batch: t.Batch, Atomic: true, Keyed: upserts, NeedsAllKeys: upserts,
		Open:  func(env destination.Env) destination.Destination { return pgsink.New(t.URL, t.Spec(), env) },
		Probe: func(ctx context.Context) error { return pgdial.Probe(ctx, t.URL) },
	}
	if !upserts {
		described.AppendsTo = t.Table.String()
	}
	return described
}
