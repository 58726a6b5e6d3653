package syntax

import (
	"fmt"
	"strings"
	"testing"
)

// outlineOf describes the arguments of a call, with a semicolon after each.
func outlineOf(call *TableCall) string {
	var b strings.Builder
	for _, a := range call.Args {
		b.WriteString(a.Name.Text + "=")
		switch {
		case a.Table != nil:
			fmt.Fprintf(&b, "table %q by %d sorted %d", a.Table.Rows.Table.Text, len(a.Table.Partition), len(a.Table.By))
		case a.Descriptor != nil:
			fmt.Fprintf(&b, "%d columns", len(a.Descriptor))
		case a.Value != nil:
			b.WriteString(a.Value.Text)
		}
		b.WriteString(";")
	}
	return b.String()
}

var tableCalls = map[string]string{
	"f()":                       ``,
	"f(TABLE t, 1, DEFAULT)":    `=table "t" by 0 sorted 0;=1;=;`,
	"TABLE(f(TABLE(t))) AS x":   `=table "t" by 0 sorted 0;`,
	"f(TABLE (SELECT 1), TRUE)": `=table "" by 0 sorted 0;=TRUE;`,

	"f(TABLE t PARTITION BY a, DEFAULT, 'x')":               `=table "t" by 1 sorted 0;=;=x;`,
	"f(TABLE t PARTITION BY a, b ORDER BY ts, n DESC, 2)":   `=table "t" by 2 sorted 2;=2;`,
	"f((SELECT 1) PARTITION BY (a, b) ORDER BY (ts, n))":    `=table "" by 2 sorted 2;`,
	"f(x => TABLE t PARTITION BY a, op => DESCRIPTOR(a,b))": `x=table "t" by 1 sorted 0;op=2 columns;`,
	"f(m => MAP['a', 'b'], op => DESCRIPTOR())":             `m=MAP;op=0 columns;`,
}

func TestArgumentsOfTableCalls(t *testing.T) {
	for call, want := range tableCalls {
		statements, err := Parse(Source("SELECT * FROM " + call))
		if err != nil {
			t.Errorf("%s: %v", call, err)
		} else if got := outlineOf(statements[0].(*Select).From.Call); got != want {
			t.Errorf("%s has the arguments %s, want %s", call, got, want)
		}
	}
}

func FuzzTableCall(f *testing.F) {
	for call := range tableCalls {
		f.Add(call)
	}
	f.Fuzz(func(t *testing.T, call string) {
		text := Source("SELECT * FROM " + call)
		if _, err := Parse(text); err != nil && int(err.Pos) > len(text) {
			t.Errorf("the error %v is at %d, beyond the text", err, err.Pos)
		}
	})
}
