package database

import (
	"context"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/internal/remote/postgres/pgdial"
	"github.com/weirstream/weir/topology/internal/destinations/database/sqlsink"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/verb"
)

// PostgresKind returns the destination postgres.
func PostgresKind() kind.Kind {
	property := verb.Property{
		Name: "postgres", Form: verb.Section,
		Doc: "Writes each committed record of the topic to a PostgreSQL table, exactly once.",
		Keys: endpoint.PostgresProperties(tableProperties("The table to write, as `TABLE` or `SCHEMA.TABLE`. " +
			"If there is no table of exactly this name, one in lower case is used.")),
	}
	return kind.Kind{Property: property, Address: addressKeys, Compile: compilePostgres}
}

// postgresDialect has PostgreSQL's limits for the columns of a table and of an index.
var postgresDialect = dialect{
	parseName: postgres.ParseName, checkColumn: postgres.CheckColumn,
	maxColumns: 1600, maxKeyColumns: 32, hasArrays: true, lexicon: postgresLexicon,
}

func compilePostgres(c *kind.Compiler, given verb.Arg, sink *kind.Sink) kind.Compiled {
	url := endpoint.ParsePostgres(c.Values, given)
	if err := url.CheckWritable(); err != nil {
		c.Values.Errorf(given.Get("url"), "%v", err)
	}
	table := postgresDialect.compile(c, given, sink)
	checkOtherTables(c, given, table, func(other Postgres) bool {
		return url.Reveal() != "" && other.URL.Reveal() == url.Reveal()
	})
	return Postgres{&postgres.Target{URL: url, Spec: *table}}
}

// Postgres is the compiled section postgres.
type Postgres struct{ *postgres.Target }

// Describe implements kind.Compiled.
func (p Postgres) Describe() destination.Target {
	target := describe("PostgreSQL", new(p.Spec))
	target.Open = func(env destination.Env) destination.Destination { return sqlsink.Postgres(p.URL, new(p.Spec), env) }
	target.Probe = func(ctx context.Context) error { return pgdial.Probe(ctx, p.URL) }
	return target
}
