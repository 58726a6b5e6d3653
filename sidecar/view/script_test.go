package view

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

func sqlTable(name, columns, options string) string {
	options += ", 'properties.bootstrap.servers' = '127.0.0.1:1'"
	return fmt.Sprintf("CREATE TABLE %s (%s) WITH ('topic' = '%[1]s', %[3]s);\n", name, columns, options)
}

const (
	asStream = "'connector' = 'kafka', 'format' = 'json'"
	asUpsert = "'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'"
)

func scriptView(t *testing.T) *View {
	script := "SET 'pipeline.name' = 'job'; SET 'table.exec.state.ttl' = '0';\n" +
		sqlTable("orders", "id BIGINT, customer STRING, placed DATE, at TIMESTAMP(3), price DECIMAL(8, 2), paid BOOLEAN",
			asStream) +
		sqlTable("customers", "customer STRING, tier STRING, PRIMARY KEY (customer) NOT ENFORCED", asUpsert) +
		sqlTable("days", "d DATE, n INT, PRIMARY KEY (d) NOT ENFORCED", asUpsert) +
		sqlTable("shops", "shop INT, owner STRING, PRIMARY KEY (shop) NOT ENFORCED",
			"'connector' = 'kafka', 'format' = 'debezium-json'")
	for _, v := range [][4]string{
		{"totals", "who STRING, n BIGINT", "who", "SELECT customer AS who, COUNT(*) n FROM orders GROUP BY customer"},
		{
			"typed", "placed DATE, at TIMESTAMP(3), price DECIMAL(8, 2), paid BOOLEAN, n BIGINT", "placed, at, price, paid",
			"SELECT placed, at, price, paid, COUNT(*) n FROM orders GROUP BY placed, at, price, paid",
		},
		{"owned", "shop INT, tier STRING", "shop", "SELECT shop, tier FROM shops JOIN customers c ON owner = c.customer"},
		{"daily", "n INT, days BIGINT", "n", "SELECT n, COUNT(*) days FROM days GROUP BY n"},
		{"latest", "id BIGINT, customer STRING", "id", "SELECT id, customer FROM (SELECT *, " +
			"ROW_NUMBER() OVER (PARTITION BY id ORDER BY at DESC) r FROM orders) WHERE r = 1"},
		{"owners", "owner STRING, shop INT", "owner", "SELECT owner, shop FROM shops"},
		{"best", "r BIGINT, id BIGINT", "r", "SELECT r, id FROM (SELECT *, " +
			"ROW_NUMBER() OVER (ORDER BY price DESC) r FROM orders) WHERE r <= 10"},
	} {
		script += sqlTable("to_"+v[0], v[1]+", PRIMARY KEY ("+v[2]+") NOT ENFORCED", asUpsert)
		script += fmt.Sprintf("CREATE VIEW %s AS %s;\nINSERT INTO to_%[1]s SELECT * FROM %[1]s;\n", v[0], v[3])
	}

	return viewOfScript(t, script, [][3]string{
		{"orders", "", `{"id":5,"customer":"7","placed":"2026-03-07","at":"2026-03-07 08:05:09","price":1.5,"paid":true}`},
		{"customers", `{"customer":"7"}`, `{"customer":"7","tier":"gold"}`},
		{"days", `{"d":"2026-03-07"}`, `{"d":"2026-03-07","n":3}`},
		{"shops", `{"shop":2}`, `{"op":"c","before":null,"after":{"shop":2,"owner":"7"}}`},
	})
}

// viewOfScript runs a script over records, which are given as topic, key and value.
func viewOfScript(t *testing.T, script string, records [][3]string) *View {
	c, err := config.Parse("job.sql", []byte(script), nil)
	if err != nil {
		t.Fatal(err)
	}
	job, err := offline.Start(offline.Options{Graph: c.Graph})
	if err != nil {
		t.Fatal(err)
	}

	for _, r := range records {
		if _, err := job.Append(r[0], record.Record{Key: []byte(r[1]), Value: []byte(r[2])}); err != nil {
			t.Fatal(err)
		}
	}
	v, _ := viewOf(t, job)
	if err := v.describe([]byte(job.Plan().Blueprint().Text())); err != nil {
		t.Fatal(err)
	}
	return v
}

func TestARowIsFoundByItsViewAndItsColumns(t *testing.T) {
	v := scriptView(t)
	for _, c := range []struct {
		name, want string
		keys       []string
	}{
		{"totals", `"n":1`, []string{"7", `["7"]`, `{"who":"7"}`}},
		{"totals-group", `"n":1`, []string{"7", `["7"]`, `{"who":"7"}`}},
		{"customers", "gold", []string{"7", `["7"]`, `{"customer":"7"}`}},
		{"days", `"n":3`, []string{"2026-03-07", `["2026-03-07"]`, `{"d":"2026-03-07"}`}},
		{"shops", `"owner":"7"`, []string{"2", "[2]", `{"shop":2}`}},
		{"owned", "gold", []string{"2", "[2]", `{"shop":2}`, "7", `{"customer":"7"}`}},
		{"to_owners", `"shop":2`, []string{"7", `["7"]`, `{"owner":"7"}`}},
		{"daily", `"days":1`, []string{"3", "[3]", `{"n":3}`}},
		{"best", `"id":5`, []string{"[]"}},
		{"latest", `"7"`, []string{"5", "[5]", `{"id":5}`}},
		{"typed", `"n":1`, []string{`{"placed":"2026-03-07","at":"2026-03-07 08:05:09.000","price":1.50,"paid":true}`}},
	} {
		for _, key := range c.keys {
			row, err := v.Get(t.Context(), c.name, key)
			if err != nil {
				t.Errorf("%s %s: %v", c.name, key, err)
			} else if got := string(row.AppendJSON(nil)); !strings.Contains(got, c.want) {
				t.Errorf("%s %s: %s lacks %s", c.name, key, got, c.want)
			}
		}
	}

	if got := v.WithStages([]string{"totals"}); !slices.Contains(got, "totals-group") {
		t.Errorf("a dump of the view has the steps %v", got)
	}
}

func TestAFailedLookupNamesViewsAndColumns(t *testing.T) {
	v := scriptView(t)
	for _, c := range []struct {
		name, key, want string
		kind            any
	}{
		{"totals", "8", "its key is (who STRING)", new(*AbsentError)},
		{"owned", "8", "its key is (shop INT)", new(*AbsentError)},
		{"best", "1", `best is keyed by no column: "1" does not fit; it has one key, []`, new(*KeyError)},
		{"daily", "three", "daily is keyed by (n INT)", new(*KeyError)},
		{"typed", "7", "(at TIMESTAMP(3), paid BOOLEAN, placed DATE, price DECIMAL(8,2))", new(*KeyError)},
		{"orders", "7", "totals, typed, owned, daily, latest", new(*OperatorError)},
	} {
		_, err := v.Get(t.Context(), c.name, c.key)
		if !errors.As(err, c.kind) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %s: %v, want a %T with %q", c.name, c.key, err, c.kind, c.want)
		}
	}
}

func TestARankingIsFoundByItsViewAndItsPartition(t *testing.T) {
	const columns = "id INT, shop STRING, note STRING, at TIMESTAMP(3), "
	tables := "SET 'pipeline.name' = 'job';" +
		sqlTable("sales", columns+"pt AS PROCTIME(), WATERMARK FOR at AS at", asStream) +
		sqlTable("stock", columns+"PRIMARY KEY (id) NOT ENFORCED", asUpsert) +
		sqlTable("results", "id INT, note STRING, PRIMARY KEY (id) NOT ENFORCED", asUpsert)

	for _, ranking := range []string{
		"sales QUALIFY ROW_NUMBER() OVER (@ ORDER BY at DESC) = 1",
		"sales QUALIFY ROW_NUMBER() OVER (@ ORDER BY pt DESC) = 1",
		"sales QUALIFY ROW_NUMBER() OVER (@ ORDER BY id) <= 3",
		"sales QUALIFY ROW_NUMBER() OVER (@ ORDER BY id) <= 101",
		"sales QUALIFY RANK() OVER (@ ORDER BY id) <= 3",
		"stock QUALIFY ROW_NUMBER() OVER (@ ORDER BY id) = 1",
		"stock QUALIFY DENSE_RANK() OVER (@ ORDER BY id) <= 3",
	} {
		for _, c := range []struct {
			ttl, partition, columns string
			keys                    []string
		}{
			{"0", "PARTITION BY shop", "(shop STRING)", []string{"a", `["a"]`, `{"shop":"a"}`}},
			{"1 h", "PARTITION BY LOWER(shop)", "(shop STRING)", []string{"a", `{"shop":"a"}`}},
			{"0", "PARTITION BY shop, id", "(shop STRING, id INT)", []string{`{"shop":"a","id":5}`}},
			{"0", "", "", []string{"[]"}},
		} {
			query := "SELECT id, note FROM " + strings.Replace(ranking, "@", c.partition, 1)
			script := "SET 'table.exec.state.ttl' = '" + c.ttl + "';" + tables +
				"CREATE VIEW best AS " + query + "; INSERT INTO results SELECT * FROM best;"
			topic, _, _ := strings.Cut(ranking, " ")
			v := viewOfScript(t, script, [][3]string{{topic, `{"id":5}`, `{"id":5,"shop":"a","note":"gold","at":0}`}})

			for _, key := range c.keys {
				if row, err := v.Get(t.Context(), "best", key); err != nil || !strings.Contains(string(row.Value), "gold") {
					t.Errorf("%s: the key %s gives %v, %v", query, key, row, err)
				}
			}
			if got := v.Absent("best", "b").columns; got != c.columns {
				t.Errorf("%s: the key is shown as %s, want %s", query, got, c.columns)
			}
		}
	}
}

func TestATableThatOnlySortsIsKnownByItsName(t *testing.T) {
	script := "SET 'pipeline.name' = 'job'; SET 'weir.order' = 'time';" +
		sqlTable("s", "k INT, at TIMESTAMP(3), WATERMARK FOR at AS at - INTERVAL '1' HOUR", asStream) +
		sqlTable("o", "k INT PRIMARY KEY, at TIMESTAMP(3)", asUpsert) + "INSERT INTO o SELECT * FROM s"
	v := viewOfScript(t, script, [][3]string{{"s", "", `{"k":1,"at":0}`}})
	if _, err := v.Get(t.Context(), "o", "1"); err == nil || !strings.Contains(err.Error(), "o keeps only records") {
		t.Errorf("got %v", err)
	}
}

// viewOfQuery runs a query of the stream s and the table d over one record.
func viewOfQuery(t *testing.T, query string, input [3]string) *View {
	script := "SET 'pipeline.name' = 'job'; SET 'table.exec.state.ttl' = '0';" +
		sqlTable("s", "k INT, n INT, m INT, pt AS PROCTIME()", asStream) +
		sqlTable("d", "id INT PRIMARY KEY, n INT", asUpsert) +
		sqlTable("o", "k INT PRIMARY KEY, n INT", asUpsert) + "INSERT INTO o " + query
	return viewOfScript(t, script, [][3]string{input})
}

func TestOnlyAViewShowsFormulasForGeneratedFields(t *testing.T) {
	const ranked = " FROM s QUALIFY 1 = ROW_NUMBER() OVER (PARTITION BY k ORDER BY "
	for _, c := range []struct{ name, query, want string }{
		{"o", "SELECT k, n" + ranked + "m)", `"row":{"m":5,"k":1,"n":3}`},
		{"o", "SELECT k, n" + ranked + "m * 2)", `[{"m * 2":10,`},
		{"o", "SELECT k, SUM(n) + MAX(m) FROM s GROUP BY k", `"value":{"max(m)":5,"sum(n)":3}`},
		{"o", "SELECT k, n AS m" + ranked + "s.m)", `"row":{"by$`}, // the name m is taken
		{"o-top", "SELECT k, n" + ranked + "m)", `"row":{"by$`},
	} {
		v := viewOfQuery(t, c.query, [3]string{"s", "", `{"k":1,"n":3,"m":5}`})
		row, err := v.Get(t.Context(), c.name, "1")
		if err != nil {
			t.Fatal(err)
		}
		if got := string(row.AppendJSON(nil)); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s lacks %s", c.query, got, c.want)
		}
	}
}

func TestTheRowOfALookupIsFoundByTheKeyOfItsTable(t *testing.T) {
	for _, on := range []string{"s.k = d.id", "s.n = d.n", "s.n > d.n"} {
		v := viewOfQuery(t, "SELECT k, d.n FROM s JOIN d FOR SYSTEM_TIME AS OF pt ON "+on,
			[3]string{"d", `{"id":9000}`, `{"id":9000,"n":3}`})
		for _, name := range []string{"d", "o"} {
			if row, err := v.Get(t.Context(), name, "9000"); err != nil || !strings.Contains(string(row.Value), `n":3`) {
				t.Errorf("ON %s: %s gives %v, %v", on, name, row, err)
			}
			if _, err := v.Get(t.Context(), name, "0"); !strings.Contains(fmt.Sprint(err), "its key is (id INT)") {
				t.Errorf("ON %s: an absent key of %s gives %v", on, name, err)
			}
		}
	}
}

func TestAnAbsentKeyOfAViewNamesNoStage(t *testing.T) {
	script := "SET 'pipeline.name' = 'job'; SET 'weir.order' = 'time';" +
		sqlTable("s", "k INT, n INT, at TIMESTAMP(3), WATERMARK FOR at AS at", asStream) +
		sqlTable("o", "k INT PRIMARY KEY, n INT", asUpsert) + "INSERT INTO o SELECT k, LAST_VALUE(n) FROM s GROUP BY k"
	if err := viewOfScript(t, script, nil).Absent("o", "1"); !strings.Contains(err.Error(), "weir state dump shows") {
		t.Errorf("got %v", err)
	}
}
