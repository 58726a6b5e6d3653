package database

import (
	"context"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/remote/mysql"
	"github.com/weirstream/weir/internal/remote/mysql/mydial"
	"github.com/weirstream/weir/topology/internal/destinations/database/sqlsink"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/verb"
)

// MySQLKind returns the destination mysql.
func MySQLKind() kind.Kind {
	property := verb.Property{
		Name: "mysql", Form: verb.Section,
		Doc:  "Writes each committed record of the topic to a table of MySQL or MariaDB, exactly once.",
		Keys: endpoint.MySQLProperties(tableProperties("The InnoDB table to write, as `TABLE` or `DATABASE.TABLE`.")),
	}
	return kind.Kind{Property: property, Address: addressKeys, Compile: compileMySQL}
}

// mySQLDialect has InnoDB's limits for the columns of a table and of an index.
var mySQLDialect = dialect{
	parseName: mysql.ParseName, checkColumn: mysql.CheckIdentifier, maxColumns: 1017, maxKeyColumns: 16,
	lexicon: mySQLLexicon, assignsInTurn: true,
}

func compileMySQL(c *kind.Compiler, given verb.Arg, sink *kind.Sink) kind.Compiled {
	url := endpoint.ParseMySQL(c.Values, given)
	table := mySQLDialect.compile(c, given, sink)
	// A URL that is missing or invalid equals no other.
	checkOtherTables(c, given, table, func(other mySQL) bool { return !url.IsZero() && url.SameDatabase(other.url) })
	return mySQL{url, table}
}

// mySQL is the compiled section mysql.
type mySQL struct {
	url   mysql.URL
	table *sqltable.Spec
}

// Describe implements kind.Compiled.
func (m mySQL) Describe() destination.Target {
	target := describe("MySQL", m.table)
	target.Open = func(env destination.Env) destination.Destination { return sqlsink.MySQL(m.url, m.table, env) }
	target.Probe = func(ctx context.Context) error { return mydial.Probe(ctx, m.url) }
	return target
}
