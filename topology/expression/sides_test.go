package expression

import (
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

// Each expression runs in instructions if it can, and in the machine.
func TestJoinScope(t *testing.T) {
	typed := format.Shape{
		Format: format.JSON,
		Fields: row.Schema{Columns: []row.Column{{Name: "price", Type: row.Decimal}, {Name: "a b", Type: row.Int}}},
	}
	open, text := format.Shape{Format: format.JSON}, format.Shape{Format: format.String}
	left := &record.Record{Key: []byte("l"), Value: []byte(`{"price":"0.10","a b":2,"more":9007199254740993}`)}
	object := &record.Record{
		Key: []byte("r"), Value: []byte(`{"value":1,"in":{"id":9007199254740993},"list":[{"x":1},{"x":2}]}`),
	}
	for _, c := range []struct {
		shape        format.Shape
		right        *record.Record
		source, want string
	}{
		{open, object, `left.price * 3`, `0.30`},
		{open, object, `left?.price + left["a b"]`, `2.10`},
		{open, object, `let p = left.price; max(p, 0.05) + p`, `0.20`},
		{open, object, `left.value.more`, `9007199254740993`},
		{open, object, `[key, left.key, right.key, right.value]`, `["k","l","r",1]`},
		{open, object, `right["in"].id`, `9007199254740993`},
		{open, object, `map(right.list, .x)[1] + right.list[0].x`, `3`},
		{open, object, `right.missing.id`, `null`},
		{open, nil, `[right, right.key, right.a.b.c, right.list[0]]`, `[null,null,null,null]`},
		{open, nil, `right == nil ? left.price : 0`, `0.10`},
		{text, &record.Record{Value: []byte("a")}, `right + right.value`, `"aa"`},
	} {
		scope := NewJoinScope(typed, c.shape)
		p, err := scope.Compile(c.source)
		if err != nil {
			t.Errorf("%s: %v", c.source, err)
			continue
		}
		f := scope.Frame(nil)
		f.Load(&record.Record{Key: []byte("k")})
		f.SetSides(left, c.right)
		for _, run := range []func(*Frame) (row.Value, error){p.Eval, p.run} {
			v, err := run(f)
			if got, _ := v.AppendJSON(nil); err != nil || string(got) != c.want {
				t.Errorf("%s = %s, %v; want %s", c.source, got, err, c.want)
			}
		}
	}
}
