package keyed

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
)

func TestRenderedRecords(t *testing.T) {
	for _, c := range []struct {
		value  []byte
		side   uint8
		inputs []Input
		want   string
	}{
		{[]byte("{\n\"a\": 1}"), 0, nil, `"value":{"a":1}}`},
		{[]byte(`say "hi"`), 0, nil, `"value":"say \"hi\""}`},
		{[]byte{0, 1}, 0, nil, `"value":{"base64":"AAE="}}`},
		{nil, 0, nil, `"value":null}`},
		{[]byte("12"), 0, []Input{{Values: Values{Format: "string"}}}, `"value":"12"}`},
		{change.Append(nil, []byte("1"), nil), 1, []Input{{}, {Changes: true}}, `"side":1,"old":1,"new":null}`},
	} {
		r := record.Record{Value: c.value, Side: c.side, Source: -1, Stamp: &record.Stamp{Due: record.Beginning}}
		got, err := renderRecord(AppendRecord(nil, &r, nil), c.inputs)
		if want := `{"due":"beginning","time":"1970-01-01T00:00:00Z",` + c.want; err != nil || string(got) != want {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
	if _, err := renderRecord([]byte{9}, nil); err == nil || !strings.Contains(err.Error(), "corrupt") {
		t.Errorf("a truncated record: %v", err)
	}
}
