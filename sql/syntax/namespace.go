package syntax

import (
	"cmp"
	"strings"
)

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
	// databaseOf has the database of each table and view that the script has named.
	databaseOf map[string]database
	// spellings has the name of each database as the script has first written it.
	spellings map[database]string
	// icebergCatalogs has the Iceberg catalogs by name; see iceberg.go.
	icebergCatalogs map[string]*icebergCatalog
}

func newNamespace() namespace {
	n := namespace{
		current:  database{defaultCatalog, defaultDatabase},
		defaults: map[string]string{}, databases: map[database]bool{}, databaseOf: map[string]database{},
		spellings: map[database]string{}, icebergCatalogs: map[string]*icebergCatalog{},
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

// named returns a database, and notes the spelling of its name.
func (n *namespace) named(catalog, name string) database {
	d := database{catalog, strings.ToLower(name)}
	n.spellings[d] = cmp.Or(n.spellings[d], name)
	return d
}

// createCatalog accepts a catalog that starts empty, and one of Iceberg. In both, the script must
// declare all its tables.
func (p *parser) createCatalog() {
	n, at, name := &p.namespace, p.pos(), p.foldedName()
	p.comment()
	options := p.withOptions()

	_, exists := n.defaults[name]
	switch kind, _ := optionOf(options, "type"); {
	case p.err != nil, kind.Value == "generic_in_memory":
	case kind.Value != "iceberg":
		p.err = unsupported(at, "CREATE CATALOG "+catalogKind(kind.Value),
			"remove it, and declare each topic with CREATE TABLE; for Iceberg tables, use 'type' = 'iceberg'")
	case exists && n.icebergCatalogs[name] == nil:
		p.fail(at, "the script has used the catalog %s already; create it first, or choose another name", name)
	case !exists:
		p.err = CheckIcebergCatalog(at, options)
		n.icebergCatalogs[name] = &icebergCatalog{options: options, tables: map[string]*Stored{}}
	}

	first, _ := optionOf(options, "default-database")
	n.addCatalog(n.named(name, cmp.Or(first.Value, firstDatabase)))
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
	catalog, name := p.namespace.current.catalog, p.name().Text
	if p.accept(".") {
		catalog, name = strings.ToLower(name), p.name().Text
	}
	d := p.namespace.named(catalog, name)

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

	// An Iceberg catalog may have databases that the script has not created.
	next := database{d.catalog, p.qualifier()}
	if next.name != "" && (n.databases[next] || n.icebergCatalogs[d.catalog] != nil) {
		d = n.named(d.catalog, p.peek(0).text)
		p.at += 2
	}
	return d
}

// qualifiedName reads [[catalog.]database.]name.
func (p *parser) qualifiedName() (database, Name) {
	d := p.qualifiers()
	name := p.name()

	switch {
	case p.is("."):
		p.fail(name.Pos, "unknown catalog or database %s; name the table alone, or put a name with dots in backquotes",
			name.Text)
	case p.is("-"):
		p.fail(name.Pos, "a name with a dash needs backquotes")
	}
	return d, name
}

// tableName reads a qualified name, and returns the name by which the checker knows the table.
func (p *parser) tableName() Name {
	d, name := p.qualifiedName()
	if stored := p.namespace.declaredIcebergTable(d, name); stored != nil {
		return stored.nameAt(name.Pos)
	}
	return p.bareName(d, name)
}

// bareName returns name, after making sure that it belongs to no other database than d.
func (p *parser) bareName(d database, name Name) Name {
	folded := strings.ToLower(name.Text)
	if declaredIn, known := p.namespace.databaseOf[folded]; known && declaredIn != d {
		p.fail(name.Pos, "%s belongs to the database %s; write %[2]s.%[1]s, or give a second table another name",
			name.Text, declaredIn.in(p.namespace.current.catalog))
	}

	p.namespace.databaseOf[folded] = d
	return name
}
