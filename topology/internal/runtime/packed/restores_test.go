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
