package managed

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/invoke"
)

func TestARowInNormalFormGetsTheVerdictOfItsFields(t *testing.T) {
	values := []string{
		"null", "1", "01", "+1", "1.", "1.50", "1.5", "3000000000", "true", `"x"`, `"2026-01-31"`, "[]", "[1,]", "[1]",
		`{"a":1}`, `{"A":1}`, `{"a":"x"}`, `[{"A":1}]`, `{"k":{"A":1}}`, `1}`, `1,"V":2`,
	}
	for _, column := range []string{
		"INT", "DOUBLE", "DECIMAL(3,2)", "BOOLEAN", "STRING", "DATE", "VARIANT", "ARRAY<INT>", "ROW<a INT>",
		"ARRAY<ROW<a INT>>", "MAP<STRING, ROW<a INT>>",
	} {
		typ, err := sqleval.ParseType("ROW<n INT, v " + column + ">")
		if err != nil {
			t.Fatal(err)
		}
		r := NewRowType(typ)
		for _, value := range values {
			text := []byte(`{"n":1,"v":` + value + "}")
			got, want := r.check(&invoke.Result{Value: text}), lazyjson.Members(text, r.checkField)
			if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%s with %s gives %v, want %v", text, column, got, want)
			}
		}
	}
}
