package config

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology"
)

const destinationsScript = `SET 'pipeline.name' = 'shop';
CREATE TABLE t (s STRING, n BIGINT) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');
CREATE TABLE db (s STRING, n BIGINT, PRIMARY KEY (s) NOT ENFORCED) WITH ('connector' = 'jdbc', 'topic' = 'own',
  'url' = 'jdbc:postgresql://127.0.0.1:1/shop', 'table-name' = 'totals', 'username' = 'u', 'password' = 'HUSH &@');
CREATE TABLE lake (s STRING, n DECIMAL(22, 2)) PARTITIONED BY (s) WITH ('connector' = 'filesystem', 'path' = 's3a://lake/a',
  'format' = 'parquet', 'sink.rolling-policy.file-size' = '2MB', 'sink.rolling-policy.rollover-interval' = '1 min');
INSERT INTO db SELECT s, COUNT(*) FROM t GROUP BY s;
INSERT INTO lake SELECT s, n FROM t;
INSERT INTO lake SELECT s, -n FROM t;`

const successOptions = "'parquet', 'sink.partition-commit.policy.kind' = 'success-file', 'sink.partition-commit."

func TestAScriptAsksForSuccessFiles(t *testing.T) {
	for option, want := range map[string]string{
		"delay' = '2 min'": "_SUCCESS 2m0s", "success-file.name' = '_DONE'": "_DONE 0s",
	} {
		c, err := Parse("job.sql", []byte(strings.Replace(destinationsScript, "'parquet'", successOptions+option, 1)), nil)
		if err != nil {
			t.Fatal(err)
		}
		if f := topology.DestinationOf(&c.Graph.Sinks[1]).Files; fmt.Sprint(f.SuccessFile, " ", f.SuccessAfter) != want {
			t.Errorf("got %+v, want %s", f, want)
		}
	}
}

func TestAScriptReachesDestinations(t *testing.T) {
	c, err := Parse("job.sql", []byte(destinationsScript), nil)
	if err != nil {
		t.Fatal(err)
	}
	sinks := c.Graph.Sinks
	if db := topology.DestinationOf(&sinks[0]).Table; db.Key[0].Name != "s" || !db.TextKey || sinks[0].Topic != "own" {
		t.Errorf("the table is %+v", db)
	}
	if f := topology.DestinationOf(&sinks[1]).Files; f.Path != "s3://lake/a" || f.RollSize != 2<<20 ||
		f.RollEvery != time.Minute || f.PartitionBy[0] != "s" ||
		len(f.InPath) != 1 || f.Fields[0].Type.Precision != 22 || sinks[1].Topic != "shop-lake" ||
		sinks[2].Topic != "shop-lake" {
		t.Errorf("the files are %+v", f)
	}
	for _, c := range [][3]string{
		{"jdbc:postgresql", "jdbc:oracle", "job.sql:4:3: Weir reaches only PostgreSQL, MySQL and MariaDB"},
		{"'username'", "'weir.mysql.create'", "write 'weir.postgres.create'"},
		{"1/shop", "1/shop?targetServerType=slave", "accepts no writes; remove targetServerType"},
		{"1/shop", "1/shop?target_session_attrs=standby", "accepts no writes; remove target_session_attrs"},
		{"1/shop", "1/shop?readOnly=true", "accepts no writes; remove readOnly"},
		{"1/shop", "1/shop?readOnly=true&readOnlyMode=ignore", "<nil>"},
		{"'table-name'", "'table'", "such as 'table-name'"},
		{", PRIMARY KEY (s) NOT ENFORCED", "", "needs 'connector' = 'jdbc' and a PRIMARY KEY"},
		{"ENFORCED)", "ENFORCED) PARTITIONED BY (s)", "PARTITIONED BY needs"},
		{"BY (s)", "BY (z)", "column z"},
		{"(22, 2)", "(22, 2), PRIMARY KEY (s) NOT ENFORCED", "<nil>"},
		{"'parquet'", "'orc'", "use 'parquet' or 'json'"},
		{"rolling-policy.file-size", "partition-commit.policy.kind", "use 'success-file'"},
		{"'parquet'", successOptions + "trigger' = 'partition-time'", "use 'process-time'"},
		{"'parquet'", successOptions + "success-file.name' = '../x'", "one such as _SUCCESS"},
		{"-n FROM t", "n FROM lake", "reading Parquet"},
		{"pipeline.name", "weir.instance", "give --job"},
	} {
		_, err := Parse("job.sql", []byte(strings.Replace(destinationsScript, c[0], c[1], 1)), nil)
		if got := fmt.Sprint(err); !strings.Contains(got, c[2]) || strings.Contains(got, "HUSH") {
			t.Errorf("%q: got %s", c, got)
		}
	}
}

func TestAScriptGivesPostgresItsTimeTypes(t *testing.T) {
	c, err := Parse("job.sql",
		[]byte(`CREATE TABLE t (ts TIMESTAMP(3)) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');
SET 'pipeline.name' = 'shop';
CREATE TABLE db (d DATE PRIMARY KEY NOT ENFORCED, a TIMESTAMP(3), b TIMESTAMP_LTZ(3)) WITH ('connector' = 'jdbc',
  'url' = 'jdbc:postgresql://127.0.0.1:1/shop', 'table-name' = 'days', 'weir.postgres.create' = 'true');
INSERT INTO db SELECT CAST(ts AS DATE), MIN(ts), MAX(ts) FROM t GROUP BY CAST(ts AS DATE);`), nil)
	if err != nil {
		t.Fatal(err)
	}
	db := topology.DestinationOf(&c.Graph.Sinks[0]).Table
	got := [3]schema.Kind{db.Key[0].Type.Kind, db.Fields[1].Type.Kind, db.Fields[2].Type.Kind}
	if got != [3]schema.Kind{schema.Date, schema.LocalTimestamp, schema.Timestamp} {
		t.Errorf("the kinds are %v", got)
	}
}

// A plan or a test may lack the variable with the URL.
func TestTheOptionsOfATableSelectItsDatabase(t *testing.T) {
	t.Setenv("SHOP_URL", "jdbc:mariadb://127.0.0.1:1/shop")
	for options, want := range map[string]string{
		"'jdbc:mysql://127.0.0.1:1/shop?useSSL=false'": "mysql",
		"'${SHOP_URL}'": "mysql",
		"'${UNSET_URL}', 'driver' = 'com.mysql.cj.jdbc.Driver'": "mysql",
		"'${UNSET_URL}', 'weir.mysql.create' = 'true'":          "mysql",
		"'${UNSET_URL}'": "postgres",
	} {
		script := strings.Replace(destinationsScript, "'jdbc:postgresql://127.0.0.1:1/shop'", options, 1)
		d := parseDocument("job.sql", []byte(script))
		sink := d.pipeline(d.section(d.root, "")).Sinks[0]
		if sink.Section(want).Get("table").Text != "totals" {
			t.Errorf("%s gives no section %s", options, want)
		}
	}
}
