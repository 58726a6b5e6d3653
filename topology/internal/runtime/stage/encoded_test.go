package stage

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/weirstream/weir/record"
)

// storedEncoded is the form that checkpoints have.
const storedEncoded = "\x00\x00\x00\x09\x01\x01k\x00\x06\x00\x00\x00\x00\x02\x02h\x02i\x02v"

func TestTheFormOfAnEncodedRecordIsStable(t *testing.T) {
	want := record.Record{
		Key: []byte("k"), Value: []byte("v"), Timestamp: 3, Offset: 5, Group: 2,
		Headers: []record.Header{{Key: []byte("h"), Value: []byte("i")}},
	}
	if got := AppendEncoded(nil, &want, 9); string(got) != storedEncoded {
		t.Errorf("the value is %q", got)
	}

	got := record.Record{Value: []byte(storedEncoded), Offset: 5}
	if err := UnwrapEncoded(&got, 7); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and %v", got, err)
	}
}

func FuzzUnwrapEncoded(f *testing.F) {
	for n := range len(storedEncoded) + 1 {
		f.Add([]byte(storedEncoded[:n]))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		r := record.Record{Value: value}
		if err := UnwrapEncoded(&r, 7); err == nil && (r.Group < 0 || r.Group >= 7) {
			t.Errorf("the key group is %d", r.Group)
		}
	})
}

// Kafka tells a null key from an empty one: it spreads the first, and compacts the second.
func TestAnEncodedRecordKeepsANullKeyAndAnEmptyOne(t *testing.T) {
	for _, key := range [][]byte{nil, {}, []byte("k")} {
		r := record.Record{Value: AppendEncoded(nil, &record.Record{Key: key, Value: []byte("v")}, 0)}
		if err := UnwrapEncoded(&r, 1); err != nil || !bytes.Equal(r.Key, key) || (r.Key == nil) != (key == nil) {
			t.Errorf("the key %#v comes back as %#v, %v", key, r.Key, err)
		}
	}
}
