package typed

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/row"
)

// valuesOfEveryKind returns at least one value of each row.Kind.
func valuesOfEveryKind(t *testing.T) []row.Value {
	values := []row.Value{row.OfDecimal([]byte("-1.50")), row.OfDecimal([]byte("12")), row.OfString("\xff")}
	for _, text := range []string{
		"null", "true", "false", "0", "258", "-9223372036854775808", "0.5", "1.0", "1e3", "20000000000000000000",
		`""`, `"a\nb"`, `{"a": 1}`, "[]",
	} {
		v, err := row.FromJSON([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		values = append(values, v)
	}
	return values
}

// randomRow returns a schema with one value for each column. It repeats each choice until accept is
// true for a row of that column alone.
func randomRow(t *testing.T, width int, accept func(*row.Schema, ...row.Value) bool) (*row.Schema, []row.Value) {
	random, choices := rand.New(rand.NewPCG(uint64(width), 0)), valuesOfEveryKind(t)
	schema, values := new(row.Schema), []row.Value(nil)
	for range 100 * width {
		c, v := row.Column{Type: row.Type(random.IntN(len(row.TypeNames())))}, choices[random.IntN(len(choices))]
		if accept(&row.Schema{Columns: []row.Column{c}}, v) {
			schema.Columns, values = append(schema.Columns, c), append(values, v)
		}
		if len(values) == width {
			return schema, values
		}
	}
	t.Fatal("too few values are accepted")
	return nil, nil
}

// rowInUsedMemory calls Row. Later calls reuse the memory, which is not zeroed.
func rowInUsedMemory(schema *row.Schema, values []row.Value) []byte {
	var registers []*Register
	for _, v := range values {
		registers = append(registers, &Register{Value: v})
	}
	var b record.Batch
	defer b.Reset()
	return bytes.Clone(Row(&b, schema, registers))
}

func TestRowWritesTheBytesOfSchemaAppend(t *testing.T) {
	isWritten := func(s *row.Schema, values ...row.Value) bool { return rowInUsedMemory(s, values) != nil }
	for width := 1; width <= 70; width++ {
		schema, values := randomRow(t, width, isWritten)
		want, err := schema.Append(nil, values)
		if got := rowInUsedMemory(schema, values); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("the row of %v is\n%x, want\n%x, %v", schema.Columns, got, want, err)
		}
	}
}

func TestColumnsReadsTheValuesOfSchemaGet(t *testing.T) {
	fits := func(s *row.Schema, values ...row.Value) bool {
		_, err := s.Append(nil, values)
		return err == nil
	}
	for width := 1; width <= 34; width++ {
		schema, values := randomRow(t, width, fits)
		whole, _ := schema.Append(nil, values) // each value fits
		out := new(Register)
		for size := range len(whole) + 1 {
			for i, c := range schema.Columns {
				want, err := schema.Get(whole[:size], i)
				ok := Loads{{Index: i, Type: c.Type, out: out}}.Columns(schema, whole[:size])
				if ok != (err == nil) || ok && out.Value != want {
					t.Fatalf("column %d of %x is %v, %t; want %v, %v", i, whole[:size], out.Value, ok, want, err)
				}
			}
		}
	}
}
