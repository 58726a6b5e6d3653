package sqlsink

import (
	"errors"
	"fmt"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
)

// PostgreSQL would round the other amounts silently.
func TestOnlyWholeCentsFitAScaleOfTwo(t *testing.T) {
	for n := range 10_000 {
		amount := fmt.Appendf(nil, "1.%04d", n)
		if got := fitsScale(amount, 2); got != (n%100 == 0) {
			t.Fatalf("%s fits: %t", amount, got)
		}
	}
}

func TestAnUpsertWithoutAKeyIsRefused(t *testing.T) {
	to := tableOf(&sqltable.Spec{Key: fields(schema.String, "text")}, "text")
	if err := new(batch).fill(to, []record.Record{{Value: []byte("{}")}}); !errors.Is(err, errNoKey) {
		t.Errorf("got %v, want %v", err, errNoKey)
	}
}
