package syntax

import (
	"cmp"
	"strings"
)

const defaultCatalog, defaultDatabase = "default_catalog", "default_database"

// namespace follows USE and CREATE DATABASE. State is stored under the bare name of a table, so the
// parser drops the qualifiers, and makes sure that a bare name belongs to one database.
type namespace struct {
	// current is empty before the first USE.
	current   string
	databases map[string]bool
	// homes has the database of each table and view that the script has named.
	homes map[string]string
}

func newNamespace() namespace {
	return namespace{databases: map[string]bool{defaultDatabase: true}, homes: map[string]string{}}
}

// skipCatalog consumes the qualifier default_catalog, if it comes next.
func (p *parser) skipCatalog() {
	if p.atName() && strings.EqualFold(p.peek(0).text, defaultCatalog) && p.peek(1).key == "." {
		p.at += 2
	}
}

func (p *parser) refuseCatalog() {
	p.unsupported("a catalog other than "+defaultCatalog, "remove it, and declare each topic with CREATE TABLE")
}

func (p *parser) useCatalog() {
	if p.atName() && !strings.EqualFold(p.peek(0).text, defaultCatalog) {
		p.refuseCatalog()
	}
	p.name()
}

// database reads the name after USE or CREATE DATABASE, which may qualify tables from then on.
func (p *parser) database() string {
	p.skipCatalog()
	if p.peek(1).key == "." {
		p.refuseCatalog()
	}

	name := strings.ToLower(p.name().Text)
	p.namespace.databases[name] = true
	return name
}

// tableName reads [[catalog.]database.]name.
func (p *parser) tableName() Name {
	p.skipCatalog()
	name := p.name()
	database := cmp.Or(p.namespace.current, defaultDatabase)
	if p.namespace.databases[strings.ToLower(name.Text)] && p.accept(".") {
		database = strings.ToLower(name.Text)
		name = p.name()
	}

	folded := strings.ToLower(name.Text)
	switch home := p.namespace.homes[folded]; {
	case p.is("."):
		p.fail(name.Pos, "unknown catalog or database %s; name the table alone, or put a name with dots in backquotes",
			name.Text)
	case p.is("-"):
		p.fail(name.Pos, "a name with a dash needs backquotes")
	case home != "" && home != database:
		p.fail(name.Pos, "%s belongs to the database %s; write %[2]s.%[1]s, or give a second table another name",
			name.Text, home)
	}

	p.namespace.homes[folded] = database
	return name
}
