package connector

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/syntax"
)

// An Iceberg table is declared either in a catalog, whose options come from CREATE CATALOG, or with
// the connector Iceberg and those options among its own.

// IsIceberg reports whether the table is in an Iceberg catalog, or has the connector Iceberg.
func (t *Table) IsIceberg() bool { return t.Destination != nil && t.Destination.Connector == Iceberg }

// iceberg takes the options that tell where an Iceberg table is, and how it is written.
func (t *Table) iceberg(def *syntax.CreateTable, o *options) {
	if def.Stored == nil {
		t.icebergConnector(def, o)
	} else {
		t.icebergInCatalog(def.Stored, o)
	}
	t.upsertByKey(def)
	t.Destination.Partitions = def.PartitionedBy

	if every, ok := o.take("weir.iceberg.commit_interval"); ok {
		every.Value = Duration(every, o.report)
		t.Sink = append(t.Sink, setting(every, "iceberg.commit_interval"))
	}
	// The option also stays a property of the table, for other writers.
	if i := slices.IndexFunc(o.rest, func(option syntax.Option) bool { return option.Key == upsertProperty }); i >= 0 {
		t.checkUpsert(o.rest[i], o.report)
	}
	o.ignore([]string{"write-parallelism", "flink."})
}

const upsertProperty = "write.upsert.enabled"

func (t *Table) checkUpsert(given syntax.Option, report *syntax.Report) {
	switch isSet := newOptions(given.Pos, []syntax.Option{given}, report).isTrue(upsertProperty); {
	case isSet && !t.Upsert:
		report.Errorf(given.Pos, "upserts need a PRIMARY KEY; declare one, or remove '%s'", upsertProperty)
	case !isSet && t.Upsert:
		report.Warnf(given.Pos, "a table with a PRIMARY KEY always upserts; to keep every row, remove the key")
	}
}

func (t *Table) icebergConnector(def *syntax.CreateTable, o *options) {
	if err := syntax.CheckIcebergCatalog(o.at, o.rest); err != nil {
		o.report.Errors = append(o.report.Errors, *err)
	}
	o.take("catalog-name") // it only tells catalogs apart within Flink

	database, _ := o.take("catalog-database")
	database.Value = cmp.Or(database.Value, "default_database")
	table, _ := o.take("catalog-table")
	table.Value = cmp.Or(table.Value, envref.Escape(def.Name.Text))
	t.icebergCatalog(o, database, table)
}

func (t *Table) icebergInCatalog(stored *syntax.Stored, o *options) {
	catalog := newOptions(o.at, stored.Catalog, o.report)
	database := syntax.Option{Pos: o.at, Value: envref.Escape(stored.Database)}
	t.icebergCatalog(catalog, database, syntax.Option{Pos: o.at, Value: envref.Escape(stored.Table)})
	catalog.refuseRest()

	// Without LIKE, the parser has taken a table with this option out of the catalog.
	if inherited, ok := o.take("connector"); ok {
		o.report.Errorf(o.at, "an Iceberg table cannot inherit '%s'; write LIKE ... (EXCLUDING OPTIONS)", inherited.Key)
		o.rest = nil
	}
}

// catalogOptions are passed on to iceberg.catalog, whose check knows each of them. An entry with a
// final dot is a prefix.
var catalogOptions = []string{
	"warehouse", "prefix", "token", "credential", "scope", "audience", "resource", "oauth2-server-uri", "io-impl",
	"cache-enabled", "cache.", "rest-metrics-reporting-enabled", "token-refresh-enabled",
	"header.", "rest.", "s3.", "client.", "adls.", "gcs.",
}

func isCatalogOption(key string) bool { return isListed(catalogOptions, key) }

// icebergCatalog takes the options of a catalog.
func (t *Table) icebergCatalog(o *options, database, table syntax.Option) {
	for _, key := range []string{"type", "catalog-type", "catalog-impl", "default-database", "property-version"} {
		o.take(key)
	}
	if base, ok := o.take("base-namespace"); ok {
		database.Value = base.Value + "." + database.Value
	}
	uri, ok := o.take("uri")
	if !ok {
		o.report.Errorf(o.at, "the table's catalog needs an option such as 'uri' = 'https://HOST/PATH'")
	}

	// The first key gives the section its position, which must be the table's.
	t.Sink = append(t.Sink,
		setting(table, "iceberg.table"), setting(database, "iceberg.namespace"), setting(uri, "iceberg.uri"))
	o.known = append(o.known, catalogOptions...)
	for _, option := range o.takeFunc(isCatalogOption) {
		t.Sink = append(t.Sink, Setting{option.Pos, []string{Iceberg, "catalog", option.Key}, option.Value})
	}
}

// writeOptions are those of Flink's sink that change what it writes. As properties, they would be
// ignored in silence.
var writeOptions = regexp.MustCompile(`^(branch|overwrite-enabled|upsert-enabled|equality-field-columns)$`)

// icebergProperties takes all remaining options, which become the properties of a new table.
func (t *Table) icebergProperties(o *options) {
	for _, option := range o.takePrefix("") {
		switch {
		case isCatalogOption(option.Key), option.Key == "uri":
			o.report.Errorf(option.Pos, "%s is an option of the catalog; move it to CREATE CATALOG", QuoteKey(option.Key))
		case writeOptions.MatchString(option.Key):
			o.report.Unsupported(option.Pos, "the option "+QuoteKey(option.Key),
				"remove it; Weir writes the main branch, and upserts if the table has a PRIMARY KEY")
		default:
			t.Sink = append(t.Sink, Setting{option.Pos, []string{Iceberg, "properties", option.Key}, option.Value})
		}
	}
}
