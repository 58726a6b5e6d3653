package connector

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/syntax"
)

// The sections of a pipeline file that name a table in a database.
const (
	Postgres = "postgres"
	MySQL    = "mysql"
)

// IsDatabase reports whether key is one of those sections.
func IsDatabase(key string) bool { return key == Postgres || key == MySQL }

// databases has the section for each scheme of a URL.
var databases = map[string]string{"postgresql": Postgres, "postgres": Postgres, "mysql": MySQL, "mariadb": MySQL}

// urlScheme matches a URL up to its scheme. Group 1 is the optional jdbc:, and group 2 the scheme.
var urlScheme = regexp.MustCompile(`^\s*(jdbc:)?(\w+):`)

// database returns the section for a jdbc table, which is Postgres or MySQL. The scheme of the URL
// decides. The URL may be in a variable that is not set, as in a plan or a test. The class of the
// driver or an option weir.mysql.KEY then selects MySQL, and the default is Postgres.
func (o *options) database(url syntax.Option) string {
	if m := urlScheme.FindStringSubmatch(peek(url)); m != nil && databases[m[2]] != "" {
		o.refuseOtherDatabases(databases[m[2]])
		return databases[m[2]]
	}

	for _, option := range o.rest {
		class := strings.Split(peek(option), ".") // such as com.mysql.cj.jdbc.Driver
		if option.Key == "driver" && len(class) > 1 && databases[class[1]] == MySQL {
			return MySQL
		}
	}
	if o.hasPrefix("weir." + MySQL + ".") {
		return MySQL
	}
	return Postgres
}

// refuseOtherDatabases reports the options for another database than section, such as
// weir.mysql.KEY with the URL of a PostgreSQL server.
func (o *options) refuseOtherDatabases(section string) {
	for _, other := range []string{Postgres, MySQL} {
		if other == section {
			continue
		}
		for _, option := range o.takePrefix("weir." + other + ".") {
			o.report.Errorf(option.Pos, "the URL is that of another database; write %s",
				QuoteKey("weir."+section+"."+option.Key))
		}
	}
}

// RequireKnownDatabase reports a table whose JDBC URL is that of a database that Weir cannot reach.
func RequireKnownDatabase(def *syntax.CreateTable, report *syntax.Report) {
	var url syntax.Option
	for _, option := range def.Options {
		if option.Key == "url" {
			url = option
		}
	}
	// Group 1 is the prefix jdbc:, and group 2 names the database, as in jdbc:oracle:. A URL
	// without that prefix is not checked here.
	if m := urlScheme.FindStringSubmatch(peek(url)); m != nil && m[1] != "" && databases[m[2]] == "" {
		report.Errorf(url.Pos, "Weir reaches only PostgreSQL, MySQL and MariaDB; %s", onTopic(def, false))
	}
}

// HasOwnSQL reports whether the options give the table's database a statement or an update of the user.
func (t *Table) HasOwnSQL() bool {
	return slices.ContainsFunc(t.Sink, func(s Setting) bool {
		return IsDatabase(s.Path[0]) && len(s.Path) > 1 && (s.Path[1] == "statement" || s.Path[1] == "update")
	})
}

// ownStatement takes the option weir.statement. An empty one would count as absent in the section of
// the database, and the sink would insert rows instead.
func (t *Table) ownStatement(o *options, section string) {
	statement, given := o.take("weir.statement")
	switch {
	case given && peek(statement) == "":
		o.report.Errorf(statement.Pos, "'weir.statement' is empty; write the SQL, or remove the option")
	case given:
		t.Sink = append(t.Sink, setting(statement, section+".statement"))
	}
}
