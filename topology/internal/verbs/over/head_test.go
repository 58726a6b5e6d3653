package over

import (
	"reflect"
	"testing"
)

func TestStoredHeadsKeepTheirBytes(t *testing.T) {
	const numbers = "\x02\x04\x00\x00\x00\x00"
	for stored, want := range map[string]head{
		numbers:                  {rows: 1, time: 2, rangeTime: 2},
		numbers + "\x06":         {rows: 1, time: 2, rangeTime: 3, byKafkaTime: true},
		numbers + "\x04\x00\x08": {rows: 1, time: 2, rangeTime: 2, written: 4},
		numbers + "\x06\x02\x08": {rows: 1, time: 2, rangeTime: 3, byKafkaTime: true, written: 4},
	} {
		got := head{written: 9}
		if err := got.decode([]byte(stored)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%x is read as %+v (%v)", stored, got, err)
		}
		if written := want.append(nil); string(written) != stored {
			t.Errorf("%+v is written as %x", want, written)
		}
	}
}
