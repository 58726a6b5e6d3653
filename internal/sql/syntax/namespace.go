package syntax

import "strings"

const defaultCatalog, defaultDatabase = "default_catalog", "default_database"

// firstDatabase is the default database of any other catalog.
const firstDatabase = "default"

// database is a database of a catalog. Both names are in lower case.
type database struct{ catalog, name string }

// in returns the qualifier for the tables of d, while the given catalog is in use.
func (d database) in(catalog string) string {
	if d.catalog == catalog {
		return d.name
	}
	return d.catalog + "." + d.name
}

// namespace follows the statements that create and use catalogs and databases. State is stored under the
// bare name of a table, so the parser drops the qualifiers, and makes sure that a bare name belongs to one database.
type namespace struct {
	current database
	// defaults has the default database of each catalog.
	defaults  map[string]string
	databases map[database]bool
	// homes has the database of each table and view that the script has named.
	homes map[string]database
}

func newNamespace() namespace {
	n := namespace{
		current:  database{defaultCatalog, defaultDatabase},
		defaults: map[string]string{}, databases: map[database]bool{}, homes: map[string]database{},
	}
	n.addCatalog(n.current)
	return n
}

// addCatalog adds the catalog whose default database is d, unless it exists.
func (n *namespace) addCatalog(d database) {
	if _, exists := n.defaults[d.catalog]; !exists {
		n.defaults[d.catalog] = d.name
		n.databases[d] = true
	}
}

func (p *parser) foldedName() string { return strings.ToLower(p.name().Text) }

// createCatalog accepts only a catalog that starts empty, because the script must declare all its tables.
func (p *parser) createCatalog() {
	at := p.pos()
	d := database{p.foldedName(), firstDatabase}
	p.comment()

	inMemory := false
	for _, option := range p.withOptions() {
		switch option.Key {
		case "type":
			inMemory = option.Value == "generic_in_memory"
		case "default-database":
			d.name = strings.ToLower(option.Value)
		}
	}
	if !inMemory && p.err == nil {
		p.err = unsupported(at, "CREATE CATALOG with stored tables", "remove it, and declare each topic with CREATE TABLE")
	}
	p.namespace.addCatalog(d)
}

// useCatalog takes any name, because the platform that a script was written for may have created the catalog.
func (p *parser) useCatalog() {
	n, catalog := &p.namespace, p.foldedName()
	n.addCatalog(database{catalog, firstDatabase})
	if catalog != n.current.catalog {
		n.current = database{catalog, n.defaults[catalog]}
	}
}

// database reads the name after USE or CREATE DATABASE, which may qualify tables from then on.
func (p *parser) database() database {
	d := database{p.namespace.current.catalog, p.foldedName()}
	if p.accept(".") {
		d = database{d.name, p.foldedName()}
	}

	p.namespace.addCatalog(database{d.catalog, firstDatabase})
	p.namespace.databases[d] = true
	return d
}

// qualifier returns the next name in lower case if a dot follows it, and otherwise "".
func (p *parser) qualifier() string {
	if !p.atName() || p.peek(1).key != "." {
		return ""
	}
	return strings.ToLower(p.peek(0).text)
}

// qualifiers reads the known catalog and database before the name of a table, and returns the
// table's database. In a.t, the name a may be both a catalog and a database. It then means the
// database, unless a third name follows.
func (p *parser) qualifiers() database {
	n := &p.namespace
	d, first := n.current, p.qualifier()

	// name is the default database of the catalog. In a.b.t, p.peek(3) is the second dot.
	name, isCatalog := n.defaults[first]
	isDatabase := n.databases[database{d.catalog, first}] && p.peek(3).key != "."
	if first != "" && isCatalog && !isDatabase {
		p.at += 2
		if first != d.catalog {
			d = database{first, name}
		}
	}

	if named := (database{d.catalog, p.qualifier()}); named.name != "" && n.databases[named] {
		p.at += 2
		return named
	}
	return d
}

// tableName reads [[catalog.]database.]name.
func (p *parser) tableName() Name {
	d := p.qualifiers()
	name := p.name()

	folded := strings.ToLower(name.Text)
	switch home, known := p.namespace.homes[folded]; {
	case p.is("."):
		p.fail(name.Pos, "unknown catalog or database %s; name the table alone, or put a name with dots in backquotes",
			name.Text)
	case p.is("-"):
		p.fail(name.Pos, "a name with a dash needs backquotes")
	case known && home != d:
		p.fail(name.Pos, "%s belongs to the database %s; write %[2]s.%[1]s, or give a second table another name",
			name.Text, home.in(p.namespace.current.catalog))
	}

	p.namespace.homes[folded] = d
	return name
}
