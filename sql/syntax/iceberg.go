package syntax

import (
	"cmp"
	"slices"
	"strings"
)

// This file resolves the names of the tables in an Iceberg catalog. Such a table often has the name
// of the Kafka table that it copies, so the checker knows it as DATABASE-TABLE. That name also goes
// into its sink and its topic. It omits the catalog, whose name means nothing outside the script.

const restCatalogClass = "org.apache.iceberg.rest.RESTCatalog"

// Stored is the place of a table in an Iceberg catalog.
type Stored struct {
	// Catalog has the options of CREATE CATALOG.
	Catalog         []Option
	Database, Table string
}

func (s *Stored) nameAt(at Pos) Name { return Name{Pos: at, Text: s.Database + "-" + s.Table} }

// icebergCatalog is a catalog that the script has created with the type iceberg.
type icebergCatalog struct {
	options []Option
	// tables has the tables that the script has declared there, by icebergKey.
	tables map[string]*Stored
}

func icebergKey(d database, name Name) string { return d.name + "-" + strings.ToLower(name.Text) }

func (n *namespace) isIceberg(d database) bool { return n.icebergCatalogs[d.catalog] != nil }

// isOutsideIceberg reports whether a name in d is not that of an Iceberg table. In an Iceberg
// catalog, that holds for views, for temporary tables and for tables with a connector.
func (n *namespace) isOutsideIceberg(d database, name Name) bool {
	return !n.isIceberg(d) || n.databaseOf[strings.ToLower(name.Text)] == d
}

// declaredIcebergTable returns the Iceberg table that the script has declared with a name, or nil.
func (n *namespace) declaredIcebergTable(d database, name Name) *Stored {
	if n.isOutsideIceberg(d, name) {
		return nil
	}
	return n.icebergCatalogs[d.catalog].tables[icebergKey(d, name)]
}

// icebergLocation returns the place of a table in d, which must belong to an Iceberg catalog.
func (n *namespace) icebergLocation(d database, name Name) *Stored {
	catalog := n.icebergCatalogs[d.catalog]
	return &Stored{Catalog: catalog.options, Database: cmp.Or(n.spellings[d], d.name), Table: name.Text}
}

// declareIcebergTable records a table of an Iceberg catalog, and fails if its name is taken.
func (p *parser) declareIcebergTable(d database, name Name) *Stored {
	n := &p.namespace
	stored := n.icebergLocation(d, name)
	id := stored.nameAt(name.Pos).Text
	declaredIn, known := n.databaseOf[strings.ToLower(id)]
	if known && declaredIn != d || n.isOutsideIceberg(d, name) {
		p.fail(name.Pos, "the script has another table called %s; declare one of them under another name, "+
			"with 'connector' = 'iceberg' and 'catalog-table'", name.Text)
	}

	n.databaseOf[strings.ToLower(id)] = d
	n.icebergCatalogs[d.catalog].tables[icebergKey(d, name)] = stored
	return stored
}

// targetName is tableName for INSERT. Compiling needs no catalog, so the script must declare even a
// table that exists.
func (p *parser) targetName() Name {
	d, name := p.qualifiedName()
	if p.namespace.isOutsideIceberg(d, name) {
		return p.bareName(d, name)
	}
	if stored := p.namespace.declaredIcebergTable(d, name); stored != nil {
		return stored.nameAt(name.Pos)
	}
	p.fail(name.Pos, "the script does not declare %s in the catalog %s; list its columns in "+
		"CREATE TABLE IF NOT EXISTS, which leaves an existing table as it is", name.Text, d.catalog)
	return name
}

// droppedName is tableName for DROP TABLE, which may precede the declaration of an Iceberg table.
func (p *parser) droppedName() Name {
	d, name := p.qualifiedName()
	if p.namespace.isOutsideIceberg(d, name) {
		return p.bareName(d, name)
	}
	return cmp.Or(p.namespace.declaredIcebergTable(d, name), p.namespace.icebergLocation(d, name)).nameAt(name.Pos)
}

// optionOf returns the last option with a key, and reports whether there is one.
func optionOf(options []Option, key string) (Option, bool) {
	for _, o := range slices.Backward(options) {
		if o.Key == key {
			return o, true
		}
	}
	return Option{}, false
}

// catalogKind names a kind of catalog for a message, from its type or its class. It quotes no other
// text of the option's value, which may be a secret.
func catalogKind(value string) string {
	for _, kind := range strings.Fields("hive hadoop glue jdbc nessie dynamodb bigquery snowflake s3tables paimon hudi") {
		if strings.Contains(strings.ToLower(value), kind) {
			return "of the kind " + kind
		}
	}
	return "of this kind"
}

// CheckIcebergCatalog returns an error unless the options select a REST catalog. at is the place of
// their statement.
func CheckIcebergCatalog(at Pos, options []Option) *Error {
	const advice = "use 'catalog-type' = 'rest', with the 'uri' of the catalog's REST endpoint"
	kind, hasKind := optionOf(options, "catalog-type")
	class, hasClass := optionOf(options, "catalog-impl")
	switch {
	case hasKind && !strings.EqualFold(kind.Value, "rest"):
		return unsupported(kind.Pos, "an Iceberg catalog "+catalogKind(kind.Value), advice)
	case hasClass && class.Value != restCatalogClass:
		return unsupported(class.Pos, "an Iceberg catalog "+catalogKind(class.Value), "remove 'catalog-impl', and "+advice)
	case !hasKind && !hasClass:
		return unsupported(at, "an Iceberg catalog of the kind hive, Flink's default,", advice)
	}
	return nil
}
