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

// TestTheKafkaTimestampFollowsTheNumbers holds a stored format of plan version 2, which never changes.
func TestTheKafkaTimestampFollowsTheNumbers(t *testing.T) {
	const stored = "\x01s" + "\x0e\x00\x00\x00\x82\x04\x00" + "\x17" + "\x02v"
	sources := []string{"s"}
	r := record.Record{Value: []byte("v"), Group: record.NoGroup, Side: 1, Timestamp: 7}
	r.Written = record.WrittenAt(5, true)
	if got := AppendRecord(nil, &r, sources); string(got) != stored {
		t.Errorf("stored %q, want %q", got, stored)
	}
	if got, err := ReadRecord([]byte(stored), sources); err != nil || !reflect.DeepEqual(got, r) {
		t.Errorf("read %+v, %v", got, err)
	}
	if times, value, err := ReadValue([]byte(stored)); err != nil || times.Event != 7 || string(value) != "v" {
		t.Errorf("read %v and %q, %v", times, value, err)
	}
}
