package lower

import (
	"strings"
	"testing"
)

var icebergAbbreviations = strings.NewReplacer(
	"LAKE;", "CREATE CATALOG lake WITH ('type' = 'iceberg', 'catalog-type' = 'rest', 'uri' = 'http://c');",
	"RESTCatalog", "RESTCatalog",
	"REST", "'catalog-type' = 'rest', 'uri' = 'http://c'",
	"EVENTS", "SELECT k, n FROM default_catalog.default_database.events",
)

func TestIcebergStatementsEqualTheirPlainForms(t *testing.T) {
	texts := []string{
		"LAKE; «USE CATALOG lake; USE Shop;¦» CREATE TABLE «¦lake.Shop.»t (k STRING, n BIGINT);" +
			"INSERT INTO «¦lake.shop.»t EVENTS",
		"CREATE CATALOG lake WITH ('type' = 'iceberg', 'uri' = 'http://c', 'default-database' = 'Shop', " +
			"«'catalog-impl' = 'org.apache.iceberg.rest.RESTCatalog'¦'catalog-type' = 'Rest'»);" +
			"CREATE TABLE lake.«¦Shop.»t (k STRING, n BIGINT); INSERT INTO lake.t EVENTS",
		// The table has the name of the Kafka table that it copies.
		"LAKE; «DROP TABLE IF EXISTS lake.d.events;¦» CREATE TABLE lake.d.events " +
			"«LIKE events (EXCLUDING OPTIONS)¦(k STRING, n BIGINT)»; INSERT INTO lake.d.events EVENTS",
		"LAKE; CREATE TABLE lake.d.t «¦(k STRING, n BIGINT); INSERT INTO lake.d.t»«AS¦» EVENTS",
		"LAKE; CREATE TABLE lake.d.t (k STRING«); ALTER TABLE lake.d.t ADD (¦,» n BIGINT); INSERT INTO lake.d.t EVENTS",
		"«LAKE; USE CATALOG lake;¦» CREATE TEMPORARY TABLE t (k STRING, n BIGINT) WITH (KAFKA, AS_JSON);" +
			"INSERT INTO t EVENTS",
		"«LAKE; CREATE TABLE lake.d.t¦CREATE TABLE `d-t`» (k STRING, n BIGINT) " +
			"«¦WITH ('connector' = 'iceberg', 'catalog-name' = 'c', 'catalog-database' = 'd', 'catalog-table' = 't', REST)»;" +
			"INSERT INTO «lake.d.t¦`d-t`» EVENTS",
	}
	for i := range texts {
		texts[i] = icebergAbbreviations.Replace(texts[i])
	}
	wantSamePipelines(t, texts)
}

func TestAnIcebergTableHasFlinksTypes(t *testing.T) {
	got := lowered(t, icebergAbbreviations.Replace(`LAKE;
		CREATE TABLE lake.Shop.t (k STRING, n BIGINT PRIMARY KEY, i SMALLINT, ts TIMESTAMP,
			r ROW<a DOUBLE, b ARRAY<FLOAT>, c MAP<STRING, DOUBLE PRECISION>, d REAL>) PARTITIONED BY (K)
			WITH ('write.target-file-size-bytes' = '9', 'weir.iceberg.commit_interval' = '10 min');
		INSERT INTO lake.Shop.t (k, n) EVENTS`))
	for _, want := range []string{
		"namespace: Shop\n", "table: t\n", "key: [n]", "partition_by: [k]", "commit_interval: 10m\n",
		"write.target-file-size-bytes: 9", "n: int\n", "i: int32\n", "ts: local_timestamp(6)",
		`r: record("a" float, "b" list(float32), "c" map(float), "d" float32)`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the pipeline lacks %s:\n%s", want, got)
		}
	}
}

func TestATypeOptionKeepsTheOrderOfIcebergColumns(t *testing.T) {
	got := lowered(t, icebergAbbreviations.Replace(`LAKE;
		CREATE TABLE lake.d.t (k STRING, n BIGINT, u STRING)
			WITH ('weir.iceberg.fields.more' = 'date', 'weir.iceberg.fields.u' = 'uuid');
		INSERT INTO lake.d.t (k, n) EVENTS`))
	if want := "k: string n: int u: uuid more: date"; !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
		t.Errorf("the pipeline lacks %s:\n%s", want, got)
	}
}

func TestAdviceOnIcebergCanBeFollowed(t *testing.T) {
	const fill = "; INSERT INTO lake.d.t (k, n) EVENTS"
	column := func(types string) string {
		return "LAKE; CREATE TABLE lake.d.t (k STRING, n BIGINT, x " + types + ")" + fill
	}
	catalog := func(options string) string {
		return "CREATE CATALOG lake WITH (" + options + "); CREATE TABLE lake.d.t (k STRING, n BIGINT)" + fill
	}
	texts := map[string]string{
		"of the kind hadoop":    catalog("'type' = 'iceberg', REST «, 'catalog-type' = 'hadoop'¦»"),
		"of the kind glue":      catalog("'type' = 'iceberg', REST «, 'catalog-impl' = 'o.a.i.aws.GlueCatalog'¦»"),
		"hive, Flink's default": catalog("'type' = 'iceberg', «¦'catalog-type' = 'rest',» 'uri' = 'http://c'"),
		"of the kind paimon":    catalog("'type' = '«paimon¦iceberg»', REST"),
		"such as 'uri'":         catalog("'type' = 'iceberg', «'catalog-type' = 'rest'¦REST»"),
		"mean warehouse":        catalog("'type' = 'iceberg', REST, 'ware«¦h»ouse' = 'w'"),
		"of the kind nessie": "CREATE TABLE t (k STRING, n BIGINT) WITH ('connector' = 'iceberg', REST " +
			"«, 'catalog-type' = 'nessie'¦»); FILL",
		"a VARIANT in Iceberg":   column("«VARIANT¦STRING»"),
		"an INTERVAL in Iceberg": column("«INTERVAL DAY¦BIGINT»"),
		"precision of at most 6": column("ARRAY<TIMESTAMP(«9¦6»)>"),
		"keys of type DATE":      column("MAP<«DATE¦STRING», INT>"),
		"IF NOT EXISTS, which":   "LAKE; «¦CREATE TABLE IF NOT EXISTS lake.d.t (k STRING, n BIGINT)»" + fill,
		"(EXCLUDING OPTIONS)":    "LAKE; CREATE TABLE lake.d.t LIKE events «¦(EXCLUDING OPTIONS)»" + fill,
		"move it to CREATE":      "LAKE; CREATE TABLE lake.d.t (k STRING, n BIGINT) «WITH ('token' = 'x')¦»" + fill,
		"the main branch":        "LAKE; CREATE TABLE lake.d.t (k STRING, n BIGINT) «WITH ('branch' = 'x')¦»" + fill,
		"upserts need a PRIMARY KEY": "LAKE; CREATE TABLE lake.d.t (k STRING «¦PRIMARY KEY», n BIGINT) " +
			"WITH ('write.upsert.enabled' = 'true')" + fill,
		"d-t needs a PRIMARY KEY": "LAKE; CREATE TABLE lake.d.t (k STRING «¦PRIMARY KEY», n BIGINT);" +
			"INSERT INTO lake.d.t SELECT k, n FROM counts",
		"reading an Iceberg table": "LAKE; CREATE TABLE lake.d.t (k STRING, n BIGINT);" +
			"INSERT INTO events SELECT * FROM «lake.d.t¦(SELECT shop, id FROM orders)»",
		"another table called t": "LAKE; CREATE CATALOG b WITH ('type' = 'iceberg', REST);" +
			"CREATE TABLE b.d.«t¦u» (x INT); CREATE TABLE IF NOT EXISTS lake.d.t (k STRING, n BIGINT)" + fill,
	}
	for advice, text := range texts {
		texts[advice] = icebergAbbreviations.Replace(text)
	}
	wantUsefulAdvice(t, texts)
}
