package packed

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/topology/row"
)

func TestRestoredRowsKeepTheirBytes(t *testing.T) {
	spaced, _ := row.Verbatim([]byte("[1, 2]"))
	samples := [][]row.Value{
		row.Any:     {{}, spaced},
		row.Bool:    {{}, row.OfBool(true), row.OfBool(false)},
		row.Int:     {{}, row.OfInt(math.MinInt64)},
		row.Float:   {row.OfFloat(math.Copysign(0, -1)), row.OfFloat(1e20), row.OfFloat(1 << 62), row.OfFloat(1e-7)},
		row.String:  {{}, row.OfString(""), row.OfString("<é\n"), row.OfString("\xc3"), row.OfString("\xa9")},
		row.Decimal: {{}, row.OfDecimal([]byte("-1.50"))},
	}
	random, restored := rand.New(rand.NewPCG(1, 1)), 0
	for range 3000 {
		var schema row.Schema
		var values []row.Value
		for range 1 + random.IntN(10) {
			i := random.IntN(len(samples))
			schema.Columns = append(schema.Columns, row.Column{Type: row.Type(i)})
			values = append(values, samples[i][random.IntN(len(samples[i]))])
		}

		c := NewCodec(schema, false)
		want, appendErr := schema.Append(nil, values)
		stored, packErr := c.Pack(nil, want)
		got, err := c.Unpack(nil, stored)
		if err := errors.Join(appendErr, packErr, err); err != nil || c.Restores(want) && !bytes.Equal(got, want) {
			t.Fatalf("%q becomes %q; error %v", want, got, err)
		}
		if c.Restores(want) {
			restored++
		}
	}
	if restored < 500 {
		t.Errorf("only %d rows count as restored", restored)
	}
}

// Differ compares stored rows with new ones, so a value must always get the same bytes.
func TestEachValueHasOnePackedForm(t *testing.T) {
	samples := []struct {
		of    row.Type
		value row.Value
		want  string
	}{
		{row.Int, row.Value{}, "\x00"},
		{row.Int, row.OfInt(-65), "\x09\x81\x01"},
		{row.Any, row.OfInt(1), "\x05\x02"},
		{row.Bool, row.OfBool(true), "\x13true"},
		{row.Float, row.OfFloat(0.5), "\x0f0.5"},
		{row.Decimal, row.OfDecimal([]byte("1.50")), "\x131.50"},
		{row.String, row.OfString("a"), "\x06a"},
		{row.Any, row.OfString("a"), "\x06a"},
		{row.String, row.OfString("<"), "\x0f\"<\""},
		{row.String, row.OfString("é"), "\x13\"é\""},
	}
	for _, a := range samples {
		for _, b := range samples {
			schema := row.Schema{Columns: []row.Column{{Type: a.of}, {Type: b.of}}}
			value, appendErr := schema.Append(nil, []row.Value{a.value, b.value})
			got, err := NewCodec(schema, false).Pack(nil, value)
			if err := errors.Join(appendErr, err); err != nil || string(got) != a.want+b.want {
				t.Errorf("got %q, want %q; error %v", got, a.want+b.want, err)
			}
		}
	}
}
