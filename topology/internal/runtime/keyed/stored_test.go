package keyed

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/weirstream/weir/record"
)

// TestInternalHeadersAreStoredWithTheSource holds a stored format, which never changes. An earlier
// release reads the field of the source as a name, and finds only the public header after it.
func TestInternalHeadersAreStoredWithTheSource(t *testing.T) {
	const stored = "\x15s\x00\x02k\x11\xffweir internal\x00x" + "\x00\x00\x00\x00\x00" + "\x02\x02h\x021" + "\x02v"
	sources := []string{"s"}
	r := record.Record{Value: []byte("v"), Group: record.NoGroup, Headers: []record.Header{
		{Key: []byte("h"), Value: []byte("1")}, {Key: []byte("k"), Value: []byte(record.InternalPrefix + "x")},
	}}
	if got := AppendRecord(nil, &r, sources); string(got) != stored {
		t.Errorf("stored %q, want %q", got, stored)
	}
	if got, err := ReadRecord([]byte(stored), sources); err != nil || !reflect.DeepEqual(got, r) {
		t.Errorf("read %+v, %v", got, err)
	}
	if shown, err := renderRecord([]byte(stored), nil); err != nil || !bytes.Contains(shown, []byte(`"source":"s",`)) {
		t.Errorf("the record is shown as %s, %v", shown, err)
	}
}
