package endpoint

import (
	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/mysql"
	"github.com/weirstream/weir/internal/remote/mysql/mylookup"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/internal/remote/postgres/pglookup"
	"github.com/weirstream/weir/topology/verb"
)

// TableProperties returns a section for each database that a lookup or a fill can read.
func TableProperties() []verb.Property {
	inPostgres := PostgresProperties([]verb.Property{{
		Name: "table", Required: true, Doc: "The table or view, as `TABLE` or `SCHEMA.TABLE`. " +
			"If there is none of exactly this name, one in lower case is used.",
	}})
	inMySQL := MySQLProperties([]verb.Property{
		{Name: "table", Required: true, Doc: "The table or view, as `TABLE` or `DATABASE.TABLE`."},
		{Name: "local_times", Form: verb.Strings,
			Doc: "The columns that are read as clock times in the URL's zone. Other times become UTC."},
	})
	// The first property is url. It is optional here, because a trial run (such as weir dev) and weir
	// plan leave out a URL whose environment variable is not set. Package config requires it where it
	// is needed.
	inPostgres[0].Required, inMySQL[0].Required = false, false

	return []verb.Property{
		{Name: "postgres", Form: verb.Section, Keys: inPostgres, Doc: "The PostgreSQL table to read."},
		{Name: "mysql", Form: verb.Section, Keys: inMySQL, Doc: "The MySQL or MariaDB table to read."},
	}
}

// TableSection returns the section mysql of parent if it is given, and otherwise the section
// postgres.
func TableSection(parent verb.Arg) verb.Arg {
	if section := parent.Get("mysql"); section.Given() {
		return section
	}
	return parent.Get("postgres")
}

// ParseTable returns the database and the name of the table that parent names. parent must have
// exactly one of the sections of TableProperties.
func ParseTable(c *verb.Compiler, parent verb.Arg) (o dblookup.Options) {
	if parent.Get("postgres").Given() == parent.Get("mysql").Given() {
		c.Errorf(parent, "needs either postgres or mysql")
	}

	section := TableSection(parent)
	table := section.Get("table")
	var err error
	if section.Name == "mysql" {
		o.Database = mylookup.Database{URL: ParseMySQL(c, section)}
		o.LocalTimes = localTimes(c, parent)
		o.Name, err = mysql.ParseName(table.Text)
	} else {
		o.URL = ParsePostgres(c, section)
		o.Database = pglookup.Database{URL: o.URL}
		o.Name, err = postgres.ParseName(table.Text)
	}
	if err != nil && table.Given() {
		c.Errorf(table, "%v", err)
	}
	return o
}

// localTimes returns the columns in mysql.local_times, each of which must be among parent's
// columns.
func localTimes(c *verb.Compiler, parent verb.Arg) (names []string) {
	for _, a := range parent.Get("mysql").Get("local_times").Items {
		if !parent.Get("columns").Get(a.Text).Given() {
			c.Errorf(a, "%s is not in %s.columns", a.Text, parent.Name)
		}
		names = append(names, a.Text)
	}
	return names
}
