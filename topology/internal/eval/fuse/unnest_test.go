package fuse

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

func compileOver(t *testing.T, shape format.Shape, source string) (*expression.Frame, *expression.Program) {
	scope := expression.NewScope(shape)
	program, err := scope.Compile(source)
	if err != nil {
		t.Fatal(err)
	}
	return scope.Frame(nil), program
}

// unnestWithLongKeys gives each element a key of 1,000 bytes, and then applies a filter.
func unnestWithLongKeys(t *testing.T, condition string) *UnnestRun {
	const source = `sql("UNNEST_ROWS(lines::ARRAY<STRING>, FALSE, 'id', 1)")`
	frame, list := compileOver(t, format.Shape{Format: format.JSON}, source)
	rows := format.Shape{Format: format.Row, Fields: row.Schema{Columns: list.UnnestColumns()}}
	flatMap := step.NewFlatMap(frame, list, format.JSON, nil)
	flatMap.EmitRows(packed.NewObjects(rows.Fields).AppendRow)
	run := StartUnnest(flatMap)

	rekey, filter := new(step.Rekey), new(step.Filter)
	rekey.Frame, rekey.Key = compileOver(t, rows, `sql("REPEAT(element::STRING, 1000)")`)
	filter.Frame, filter.Condition = compileOver(t, rows, condition)
	if run == nil || !run.Add(step.NewEach(rekey, nil)) || !run.Add(step.NewEach(filter, nil)) {
		t.Fatal("the steps are not fused")
	}
	return run
}

func TestAPartCountsAllThatAnUnnestWrites(t *testing.T) {
	order := record.Record{Value: []byte(`{"lines":[` + strings.Repeat(`"a",`, 9) + `"a"]}`)}
	for name, condition := range map[string]string{
		"kept rows":      "position > 0",
		"dropped rows":   "position < 0",
		"abandoned rows": "5 % (10 - position) >= 0", // the last element needs the general path
	} {
		t.Run(name, func(t *testing.T) {
			run := unnestWithLongKeys(t, condition)
			run.Begin(&record.Batch{Records: slices.Repeat([]record.Record{order}, 20)}, false)

			rest, err := run.Part(15_000)
			if taken := 20 - len(rest); err != nil || taken != 2 {
				t.Errorf("a part of 15 kB took %d records that write 10 kB each, want 2: %v", taken, err)
			}
		})
	}
}
