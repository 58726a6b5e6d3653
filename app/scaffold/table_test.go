package scaffold

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/sql/syntax"
)

func TestSampledColumnTypes(t *testing.T) {
	for _, c := range [][3]string{
		{"n", `1 | null`, "BIGINT"},
		{"n", `1 | 2.5`, "DOUBLE"},
		{"n", `9007199254740993 | 2.5`, "DECIMAL(38,1)"},
		{"n", `18446744073709551615`, "DECIMAL(38,0)"},
		{"n", `1 | "a"`, "VARIANT"},
		{"unitPrice", `1 | 2.5`, "DECIMAL(38,2)"},
		{"total", `"1.125"`, "DECIMAL(38,3)"},
		{"version", `"1.10"`, "STRING"},
		{"createdAt", `1767225600000`, "TIMESTAMP_LTZ(3)"},
		{"createdAt", `1767225600`, "BIGINT"},
		{"ean", `4006381333931`, "BIGINT"},
		{"t", `"2026-01-31"`, "DATE"},
		{"t", `"2026-01-31 08:00:00" | "2026-01-31 08:00:00.0001"`, "TIMESTAMP(6)"},
		{"t", `"2026-01-31T08:00:00+01:00"`, "TIMESTAMP_LTZ(3)"},
		{"t", `"2026-01-31T08:00:00Z" | "2026-01-31"`, "STRING"},
		{"r", `[{"a":1}] | [] | [{"b":true}]`, "ARRAY<ROW<`a` BIGINT, `b` BOOLEAN>>"},
		{"r", `{"ann@example.com":1}`, "MAP<STRING, BIGINT>"},
		{"r", `{"a":1,"b":1.5,"ann@example.com":2}`, "MAP<STRING, DOUBLE>"},
		{"r", `{} | []`, "VARIANT"},
		{"r", `{}`, "VARIANT"},
		{"r", `null`, "STRING"},
		{"r", `{"gb":12,"ann@example.com":"a"}`, "VARIANT"},
		{"r", `{"a":1,"b":1} | {"a":2,"b":[1]}`, "ROW<`a` BIGINT, `b` VARIANT>"},
	} {
		var objects [][]byte
		for value := range strings.SplitSeq(c[1], " | ") {
			objects = append(objects, fmt.Appendf(nil, `{%q:%s}`, c[0], value))
		}
		if columns, _ := sampledColumns(objects); columns[0].Type.Declared() != c[2] {
			t.Errorf("%q gives %s", c, columns[0].Type.Declared())
		}
	}
}

// FuzzNamesStayText checks that no name in a key or a value becomes SQL, or a reference to a variable.
func FuzzNamesStayText(f *testing.F) {
	for _, name := range []string{
		"a` INT); DROP TABLE t; --", "it's", "${WEIR_UNSET}", "$${x}", "a\nSET 'x' = 'y'; -- at", "select", "a.b", "*/",
		"key", "value", "timestamp", "watermark", "constraint", "ID", "größe", " a", "", "<<", "null", `a"b\`, "a,b",
	} {
		f.Add(name, `"2026-01-31 08:00:00"`)
	}
	f.Fuzz(func(t *testing.T, name, value string) {
		quoted, _ := json.Marshal(name)
		key := fmt.Sprintf(`{%s:%s}`, quoted, value)
		row := fmt.Sprintf(`{"id":1,"nested":%s,%s`, key, key[1:])
		if !json.Valid([]byte(value)) {
			return
		}

		for i, text := range []string{row, row, `{"op":"c","source":{},"after":` + row + `}`} {
			sample := []*scan.Record{{Key: []byte(key), Value: []byte(text)}}
			table, err := describeTable(t.Context(), nil, "1.a-b", sample, []string{"delete", "compact", ""}[i])
			if err != nil {
				t.Fatal(err)
			}
			script := table.Script(Connection{Brokers: []string{"localhost:9092"}})
			if _, err := config.Parse("job.sql", script, nil); err != nil {
				t.Fatalf("%v\n%s", err, script)
			}

			statements, _ := syntax.Parse(syntax.Source(script))
			same := func(def syntax.ColumnDef, c column) bool { return def.Name.Text == c.Name && def.Type == c.Type }
			if len(statements) != 5 || !slices.EqualFunc(statements[3].(*syntax.CreateTable).Columns, table.columns, same) {
				t.Fatalf("the script has other statements or columns:\n%s", script)
			}
		}
	})
}

func TestAScriptTellsWhatItsSampleLeavesOpen(t *testing.T) {
	for _, c := range [][3]string{
		{"delete", `{"id":1,"private@example.com":1} | null`, "only the last row of each key"},
		{"", `{"id":1}`, "cleanup.policy of the topic cannot be read"},
		{"delete", `{"id":1,"item":{"price":1.5}}`, "more places is rounded"},
		{"compact", `{"id":1,"__deleted":"false"}`, "FROM t WHERE __deleted IS DISTINCT FROM 'true';"},
		{"delete", `{"op":"c","source":{},"after":{"n":1}}`, "do not tell which columns identify a row"},
		{"delete", `{"op":"c","source":{"connector":"mysql"},"after":{"ts":1767225600000000}}`, "_time_microseconds'"},
	} {
		var sample []*scan.Record
		for value := range strings.SplitSeq(c[1], " | ") {
			sample = append(sample, &scan.Record{Key: []byte(`{"id":1}`), Value: []byte(value)})
		}
		table, err := describeTable(t.Context(), nil, "t", sample, c[0])
		if err != nil {
			t.Fatal(err)
		}
		if script := string(table.Script(Connection{})); !strings.Contains(script, c[2]) ||
			strings.Contains(script, "private") {
			t.Errorf("%q gives\n%s", c, script)
		}
	}
}

func TestAKeyOfMixedTypesIsNoVariant(t *testing.T) {
	for _, keys := range [][2]string{{`7`, `a`}, {`{"id":7}`, `{"id":"a"}`}} {
		sample := []*scan.Record{
			{Key: []byte(keys[0]), Value: []byte(`{"id":7,"p":1}`)},
			{Key: []byte(keys[1]), Value: []byte(`{"id":"a","p":[]}`)},
		}
		table, err := describeTable(t.Context(), nil, "t", sample, "compact")
		if err != nil {
			t.Fatal(err)
		}

		script := string(table.Script(Connection{Brokers: []string{"b:1"}}))
		_, err = config.Parse("job.sql", []byte(script), nil)
		if err != nil || !strings.Contains(script, "PRIMARY KEY (id)") || !strings.Contains(script, "p VARIANT") {
			t.Errorf("%v\n%s", err, script)
		}
	}
}

func TestAScriptFollowsTheUsualRecords(t *testing.T) {
	var wide []string
	for i := range 250 {
		wide = append(wide, fmt.Sprintf(`"m%d":%s`, i, []string{"1", "true"}[i%2]))
	}
	usual := `{"refunded":null,"paid":"2026-01-31T08:00:00Z","buyer":{"id":1,"vip":true},"labels":{"a":"b"},` +
		`"wide":[{` + strings.Join(wide, ",") + `}]}`
	odd := `{"refunded":"2026-01-31T09:00:00+01:00","paid":"2026-01-31T08:00:00Z",` +
		`"buyer":{"id":1,"private":"x"},"labels":{"private":"x"}}`
	sample := append(slices.Repeat([]*scan.Record{{Value: []byte(usual)}}, 20), &scan.Record{Value: []byte(odd)})
	table, err := describeTable(t.Context(), nil, "t", sample, "delete")
	if err != nil {
		t.Fatal(err)
	}

	script := string(table.Script(Connection{Brokers: []string{"b:1"}}))
	if _, err := config.Parse("job.sql", []byte(script), nil); err != nil || strings.Contains(script, "private") {
		t.Fatalf("%v\n%s", err, script)
	}
	for _, want := range []string{
		"buyer VARIANT,\n", "labels MAP<STRING, STRING>,\n", "wide ARRAY<VARIANT>",
		"WATERMARK FOR paid", "'ISO-8601'", "-- times are converted to UTC", "do not keep every sampled value",
	} {
		if !strings.Contains(script, want) {
			t.Errorf("want %q in\n%s", want, script)
		}
	}
}
