package accumulate

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/topology/row"
)

func TestDecimalsInPlaceGiveTheBytesOfTheirFunctions(t *testing.T) {
	numbers := strings.Fields("0.00 1.50 -1.50 -2.50 9.99 10.0 1000 15.00 9999999999999999999 99999999999999999999.99")
	random := rand.New(rand.NewPCG(1, 6))
	for round := range 3000 {
		function := []Function{Sum, Min, Max}[round%3]
		a, err := New(Fields{{Function: function.String(), Type: row.Decimal.String()}})
		if err != nil {
			t.Fatal(err)
		}

		acc, first := bytes.Clone(a.Empty()), random.IntN(len(numbers))
		for range 6 {
			v, weight := row.OfDecimal([]byte(numbers[(first+random.IntN(3))%len(numbers)])), int64(1)
			if function == Sum && random.IntN(3) == 0 {
				weight = -1
			}

			want := bytes.Clone(acc)
			wantErr := errors.Join(a.split(want, a.cells), a.fields[0].add(&a.cells[0], v, nil, weight))
			want = bytes.Clone(a.join(want))
			got, err := a.add(acc, []row.Value{v}, nil, weight)
			if err := errors.Join(err, wantErr); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("%s with %d times %s gives %x, want %x; error %v", function, weight, v.Text(), got, want, err)
			}
			acc = want
			if function == Sum {
				checkSmallTotal(t, a.tail(acc, &a.fields[0]))
			}
		}
	}
}

func checkSmallTotal(t *testing.T, tail []byte) {
	want := exact{decimal: true}
	_, err := want.load(tail)
	if got, ok := smallTotal(tail); err != nil || ok && !bytes.Equal(got.Append(nil), want.appendPlain(nil)) {
		t.Fatalf("the total is %s, want %s; error %v", got.Append(nil), want.appendPlain(nil), err)
	}
}
