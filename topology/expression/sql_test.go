package expression

import (
	"errors"
	"slices"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

func TestTheFormSQL(t *testing.T) {
	columns := []row.Column{{Name: "n", Type: row.Int}, {Name: "offset", Type: row.Int}, {Name: "loose"}}
	s := NewScope(format.Shape{Format: format.JSON, Fields: row.Schema{Columns: columns}})
	p, err := s.Compile(`sql("n / 2 + offset + KEY(1)::INT")`)
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"n", "key", "value.offset"}; !slices.Equal(p.Inputs(), want) || p.Type() != row.Int {
		t.Errorf("the expression reads %v and gives %s, want %v and int", p.Inputs(), p.Type(), want)
	}
	f := s.Frame(nil)
	f.Load(&record.Record{Key: []byte("[100]"), Value: []byte(`{"n":7,"offset":10}`), Offset: 5})
	if v, err := p.Eval(f); err != nil || v.Int() != 113 {
		t.Errorf("the result is %v (%v), want 113", v.Go(), err)
	}
	if !s.Resembles(p, `sql("(n::BIGINT/2)+offset+key(1)::int")`) ||
		s.Resembles(p, `sql("n / 2 + offset + KEY(2)::INT")`) {
		t.Error("expressions are not compared by their meaning")
	}
	for source, column := range map[string]int{
		`sql("1 + m")`: 10, `sql("loose")`: 6, `sql("SUM(n)")`: 6, `1 + sql("n")`: 5,
	} {
		var invalid *CompileError
		if _, err := s.Compile(source); !errors.As(err, &invalid) || invalid.Column != column {
			t.Errorf("%s: %#v, want an error in column %d", source, invalid, column)
		}
	}
}
