package debezium

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/topology"
)

const (
	timeOption = ", 'weir.encoding.time' = "
	adaptive   = timeOption + "'adaptive'"
	isoString  = timeOption + "'isostring'"
)

// withValue returns an event of the row 1, in the format that the options name.
func withValue(options, x string) event {
	value := `{"id":1,"x":` + x + `}`
	if strings.HasPrefix(options, asEvents) {
		value = `{"op":"c","after":` + value + `}`
	}
	return event{`{"id":1}`, value}
}

// readValue returns the result of an expression over the column x, or the error.
func readValue(t *testing.T, typ, options, selected, x string) (string, *offline.Job) {
	t.Helper()
	job := start(t, load(t, declare("x "+typ, options), selected+" AS y"))
	if err := send(t, job, withValue(options, x)); err != nil {
		return err.Error(), job
	}
	return fmt.Sprint(copiedRows(t, job)["1"]["y"]), job
}

func TestValuesWithoutASchema(t *testing.T) {
	for _, c := range []struct {
		typ, options, x, want string
		inDoubt               bool
	}{
		{"TIMESTAMP(3)", "", "1772359200123", "2026-03-01 10:00:00.123", false},
		{"TIMESTAMP(6)", "", "1772359200123456", "2026-03-01 10:00:00.123456", false},
		{"TIMESTAMP(9)", "", "1772359200123456789", "2026-03-01 10:00:00.123456789", false},
		{"TIMESTAMP", adaptive, "1772359200123", "1970-01-21 12:19:19.200123", true},
		{"TIMESTAMP", timeOption + "'connect'", "1772359200123", "2026-03-01 10:00:00.123", false},
		// Debezium 3.8 writes these for PostgreSQL's infinities.
		{"DATE", "", "2146033979", "9999-12-31", false},
		{"DATE", isoString, `"+5877611-06-21Z"`, "9999-12-31", false},
		{"TIMESTAMP(3)", isoString, `"+292278994-08-16T23:00:00Z"`, "9999-12-31 23:59:59.999", false},
		{"TIMESTAMP(3)", isoString, `"-292275055-05-16T23:00:00Z"`, "0001-01-01 00:00:00", false},
		{"TIME", adaptive, "80338721", "00:01:20", true},
		{"TIME(3)", "", "30600000", "08:30:00", false},
		{"TIME", "", "30600000000", "08:30:00", false},
		{"TIME(6)", ", 'debezium-json.ignore-parse-errors' = 'true'", "60000000", "<nil>", false},
		{"TIME(6)", ", 'format' = 'ogg-json'", "60000000", "16:40:00", false},
		{"INTERVAL DAY TO SECOND", "", "5400000000", "5400000", false},
		{"INTERVAL YEAR TO MONTH", "", "36817200000000", "14", false},
		{"INTERVAL YEAR TO MONTH", "", `"P1Y2M0DT0H0M0S"`, "14", false},
		{"DECIMAL(12,2)", "", `"999"`, "999.00", false},
		{"DECIMAL(12,2)", "", `"1000"`, "1000.00", true},
		{"DECIMAL(12,2)", ", 'weir.encoding.decimal' = 'string'", `"1000"`, "1000.00", false},
		{"DECIMAL(12,2)", ", 'weir.encoding.decimal' = 'precise', 'weir.decimals.x' = '3'", `"BOI="`, "1.25", false},
		{"DOUBLE", "", `{"scale":2,"value":"BOI="}`, "12.5", false},
		{"ROW<a TIME(3), b TIME(6)>", adaptive, `{"a":60000,"b":60000000}`, "map[a:00:01:00 b:00:01:00]", false},
	} {
		got, job := readValue(t, c.typ, asEvents+c.options, "x", c.x)
		inDoubt := false
		for _, n := range job.Stats(0).Notices.Read() {
			inDoubt = inDoubt || n.Cause == notice.EncodingInDoubt
		}
		if got != c.want || inDoubt != c.inDoubt {
			t.Errorf("%+v: got %s, and the notice: %t", c, got, inDoubt)
		}
	}
}

func TestTheFixInAnErrorGivesTheRightValue(t *testing.T) {
	// The error must name each part of a fix.
	type fix struct{ typ, option, value, selected string }
	inMode := func(mode string) fix { return fix{option: "'weir.encoding.time'", value: mode} }
	precise := fix{option: "'weir.encoding.decimal'", value: "'precise'"}
	const ten = "2026-03-01 10:00:00Z"

	for _, c := range []struct {
		format, typ, x, encoding string
		fix                      fix
		want                     string
	}{
		{asEvents, "TIME(6)", "60000000", "microseconds", inMode("'adaptive'"), "00:01:00"},
		{asEvents, "TIME(0)", "30600000000", "microseconds", inMode("'adaptive_time_microseconds'"), "08:30:00"},
		{asEvents, "TIME(6)", "3020399000000", "outside", fix{typ: "BIGINT"}, "3020399000000"},
		{asEvents, "TIMESTAMP(6)", "170856000000000", "microseconds", inMode("'adaptive'"), "1975-06-01 12:00:00"},
		{asEvents, "TIMESTAMP", "13089600000000", "microseconds", inMode("'adaptive'"), "1970-06-01 12:00:00"},
		{asEvents, "TIMESTAMP", "1772359200123", "larger unit", fix{typ: "TIMESTAMP(3)"}, "2026-03-01 10:00:00.123"},
		{asEvents, "TIME", "30000000", "microseconds", inMode("'adaptive'"), "00:00:30"},
		{asEvents, "TIME", "30600000", "larger unit", fix{typ: "TIME(3)"}, "08:30:00"},
		{asEvents, "DECIMAL(6,2)", `"BOI="`, "base64", precise, "12.50"},
		{asFlattened, "ARRAY<DECIMAL(6,2)>", `["BOI="]`, "base64", precise, "[12.50]"},
		{asEvents, "DECIMAL(6,2)", `"NAN"`, "decimal", fix{typ: "string"}, "NAN"},
		{asEvents, "BYTES", `"00"`, "base64", fix{option: "'weir.encoding.binary'", value: "'hex'"}, "AA=="},
		{asEvents, "INTERVAL MONTH", "5400000000", "months", fix{typ: "INTERVAL DAY TO SECOND"}, "5400000"},
		{
			asEvents, "TIMESTAMP(6)", "1772359200000000000", "nanoseconds",
			fix{typ: "BIGINT", selected: "TO_TIMESTAMP_LTZ(x / 1000000, 3)"}, ten,
		},
		{
			asUpserts, "TIMESTAMP(3)", "1772359200000000", "microseconds",
			fix{typ: "BIGINT", selected: "TO_TIMESTAMP_LTZ(x / 1000, 3)"}, ten,
		},
		{
			asUpserts, "TIMESTAMP", `"1772359200000"`, "milliseconds",
			fix{typ: "BIGINT", selected: "TO_TIMESTAMP_LTZ(x, 3)"}, ten,
		},
		{asUpserts, "DATE", "1772359200", "epoch seconds", fix{typ: "BIGINT", selected: "TO_TIMESTAMP_LTZ(x, 0)"}, ten},
		{
			asUpserts, "TIMESTAMP", "1772359200.5", "epoch seconds",
			fix{typ: "DOUBLE", selected: "TO_TIMESTAMP_LTZ(x, 0)"}, "2026-03-01 10:00:00.5Z",
		},
		{
			asUpserts, "DATE", `"04/03/2026"`, "2026-03-04",
			fix{typ: "STRING", selected: "TO_DATE(x, 'd/M/yyyy')"}, "2026-03-04",
		},
		{asUpserts, "DATE", `"4/3/26"`, "2026-03-04", fix{typ: "STRING", selected: "TO_DATE(x, 'M/d/yy')"}, "2026-04-03"},
		{
			asUpserts, "DATE", `"46085"`, "spreadsheet",
			fix{typ: "STRING", selected: "TIMESTAMPADD(DAY, CAST(x AS INT), DATE '1899-12-30')"}, "2026-03-04",
		},
		{asUpserts, "DATE", "20260304", "2026-03-04", fix{typ: "STRING", selected: "TO_DATE(x, 'yyyyMMdd')"}, "2026-03-04"},
		{
			asUpserts, "TIMESTAMP", `"04.03.2026 08:30"`, "2026-03-04 08:00:00",
			fix{typ: "STRING", selected: "TO_TIMESTAMP(x, 'd.M.yyyy H:mm')"}, "2026-03-04 08:30:00",
		},
		{
			asUpserts, "DECIMAL(6,2)", `"12,50"`, "decimal comma",
			fix{typ: "STRING", selected: "CAST(REPLACE(x, ',', '.') AS DECIMAL(6,2))"}, "12.50",
		},
	} {
		t.Run(c.typ+" "+c.x, func(t *testing.T) {
			message, _ := readValue(t, c.typ, c.format, "x", c.x)
			for _, part := range []string{"field x:", c.encoding, c.fix.typ, c.fix.option, c.fix.value, c.fix.selected} {
				if !strings.Contains(message, part) {
					t.Errorf("%q lacks %q", message, part)
				}
			}
			if got, _ := readValue(t, c.typ, c.format, "7", c.x); got != "7" {
				t.Errorf("unread, the column gives %s", got)
			}

			options := c.format
			if c.fix.option != "" {
				options += ", " + c.fix.option + " = " + c.fix.value
			}
			if got, _ := readValue(t, cmp.Or(c.fix.typ, c.typ), options, cmp.Or(c.fix.selected, "x"), c.x); got != c.want {
				t.Errorf("the fix gives %s, want %s", got, c.want)
			}
		})
	}
}

func TestMetadataOfAChangeEvent(t *testing.T) {
	const schema = `{"type":"struct"}`
	e := event{Value: `{"schema":` + schema + `,"payload":{"op":"c","after":{"id":1},"ts_ms":2000,` +
		`"source":{"db":"shop","table":"items","ts_ms":1000}}}`}
	for column, want := range map[string]string{
		"STRING METADATA FROM 'value.source.table'":                   "items",
		"STRING METADATA FROM 'value.source.database'":                "shop",
		"STRING METADATA FROM 'value.source.schema'":                  "<nil>",
		"STRING METADATA FROM 'value.schema'":                         schema,
		"TIMESTAMP_LTZ(3) METADATA FROM 'value.source.timestamp'":     "1970-01-01 00:00:01Z",
		"TIMESTAMP(3) METADATA FROM 'value.ingestion-timestamp'":      "1970-01-01 00:00:02",
		"MAP<STRING, STRING> METADATA FROM 'value.source.properties'": "map[db:shop table:items ts_ms:1000]",
	} {
		rows, err := selectRows(t, declare("x "+column+" VIRTUAL", asEvents), "x", []event{e})
		if got := fmt.Sprint(rows["1"]["x"]); got != want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", column, got, err, want)
		}
	}
}

func TestTheValueNullDeletesARow(t *testing.T) {
	for _, columns := range []string{"x TIMESTAMP(3)", "x TIMESTAMP(3), WATERMARK FOR x AS x"} {
		for _, options := range []string{"", ", 'value.json.ignore-parse-errors' = 'true'"} {
			table := "SET 'weir.event_time' = 'declared';" + declare(columns, asUpserts+options)
			job := start(t, load(t, table, "x"))
			check(t, send(t, job, withValue("", "5"), event{`{"id":2}`, `{"id":2,"x":6}`}))
			check(t, send(t, job, event{`{"id":1}`, "null"}))
			job.End()
			check(t, send(t, job))
			if rows := copiedRows(t, job); len(rows) != 1 || rows["2"] == nil {
				t.Errorf("%s: got %v", table, rows)
			}
		}
	}
}

func keyedByTime(options string) string {
	return strings.Replace(declare("x INT", options), "id INT", "id TIMESTAMP(6)", 1)
}

func TestATimeInThePrimaryKey(t *testing.T) {
	const old, recent = `{"id":170856000000001}`, `{"id":1772359200123456}`
	for format, events := range map[string][]event{
		asEvents:    {{old, `{"op":"c","after":` + old + `}`}, {recent, `{"op":"c","after":` + recent + `}`}, {recent, ""}},
		asFlattened: {{old, old}, {recent, recent}, {recent, "null"}},
	} {
		rows, err := selectRows(t, keyedByTime(format+adaptive), "x", events)
		if len(rows) != 1 || rows["1975-06-01 12:00:00.000001"] == nil || err != nil {
			t.Errorf("%s: got %v, %v", format, rows, err)
		}
	}
}

func TestANewEncodingIsRefusedOnlyIfItChangesTheKeys(t *testing.T) {
	for table, refused := range map[string]bool{keyedByTime(asEvents): true, declare("x TIMESTAMP(6)", asEvents): false} {
		job := start(t, load(t, table, "x"))
		check(t, send(t, job, event{`{"id":0}`, `{"op":"c","after":{"id":0,"x":0}}`}))
		if err := job.Restart(load(t, strings.Replace(table, asEvents, asEvents+adaptive, 1), "x")); (err != nil) != refused {
			t.Errorf("%s: got %v", table, err)
		}
	}
}

func TestATimeFromMySQLCountsMicrosecondsWithAnyPrecision(t *testing.T) {
	e := event{Value: `{"op":"c","after":{"id":1,"x":30600000000},"source":{"connector":"mysql"}}`}
	if rows, err := selectRows(t, declare("x TIME(0)", asEvents), "x", []event{e}); rows["1"]["x"] != "08:30:00" {
		t.Errorf("got %v, %v", rows, err)
	}
}

func TestANewEncodingWarnsOfTheStoredRows(t *testing.T) {
	for typ, warns := range map[string]bool{"TIMESTAMP(6)": true, "TIMESTAMP(3)": false} {
		stored := load(t, declare("x "+typ, asEvents), "x").Graph.Blueprint().Text()
		before, err := topology.ParseBlueprint([]byte(stored))
		check(t, err)
		now, changes := load(t, declare("x "+typ, asEvents+adaptive), "x").Graph.Blueprint(), ""
		for _, transition := range topology.Compare(before, now, func(string) bool { return false }) {
			changes += fmt.Sprint(transition.Changes)
		}
		if strings.Contains(changes, "the stored rows keep their values") != warns {
			t.Errorf("%s: got %s", typ, changes)
		}
	}
}

func TestAnIntervalInThePrimaryKeyNeedsTheOption(t *testing.T) {
	for options, warns := range map[string]bool{"": true, adaptive: false} {
		table := strings.Replace(declare("x INT", asEvents+options), "id INT", "id INTERVAL DAY", 1)
		if got := fmt.Sprint(parse(t, table, "x").Warnings); strings.Contains(got, "weir.encoding.time") != warns {
			t.Errorf("%s: the warnings are %s", table, got)
		}
	}
}
