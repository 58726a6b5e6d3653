package service

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
)

func TestValuesAreJSONOrRaw(t *testing.T) {
	for _, c := range []struct {
		format      format.Format
		value, want string
		raw         bool
	}{
		{format.JSON, `{"n": 1.50}`, `{"n": 1.50}`, false},
		{format.JSON, `1},{"id":"x"`, `1},{"id":"x"`, true},
		{format.JSON, "\"\xff\"", "\"\xff\"", true},
		{format.JSON, "", "", true},
		{format.String, "say \"é\"\n", `"say \"é\"\n"`, false},
		{format.String, "", `""`, false},
		{format.String, "\xff", "\xff", true},
		{format.Int64, "\xff\xff\xff\xff\xff\xff\xff\xfe", "-2", false},
		{format.Int64, "7", "7", true},
		{format.Raw, "7", "7", true},
	} {
		if got, raw := encodeValue(c.format, []byte(c.value)); string(got) != c.want || got == nil || raw != c.raw {
			t.Errorf("%v %q: got %q, raw %v", c.format, c.value, got, raw)
		}
	}
}

func TestACallEndsAtItsSizeOrAtAnotherKindOfValue(t *testing.T) {
	to := &serviceDestination{sink: "out", topic: "t", Delivery: &Delivery{Format: format.JSON}}
	large := bytes.Repeat([]byte("1"), service.MaxCallBytes+1)
	var rest []record.Record
	for i, value := range [][]byte{[]byte("1"), nil, []byte("{"), []byte("}"), []byte("2"), large, []byte("3")} {
		rest = append(rest, record.Record{Offset: int64(i), Value: value})
	}
	for _, want := range []struct {
		records int
		raw     bool
	}{{2, false}, {2, true}, {1, false}, {1, false}, {1, false}} {
		call := to.newCall(rest)
		if len(call.Entries) != want.records || call.Raw != want.raw ||
			call.Entries[0].Events[0].ID.Offset != rest[0].Offset {
			t.Fatalf("the call at offset %d has %d records, raw %v; want %+v", rest[0].Offset, len(call.Entries), call.Raw, want)
		}
		rest = rest[want.records:]
	}
}

func FuzzEncodeValue(f *testing.F) {
	f.Add(uint8(format.JSON), []byte(`{"a":[1]}`))
	f.Add(uint8(format.String), []byte("a\x00<\u2028"))
	f.Fuzz(func(t *testing.T, n uint8, value []byte) {
		of := format.Format(n) % format.Row
		got, raw := encodeValue(of, value)
		var text string
		switch {
		case raw || value == nil:
			text = string(got)
		case !json.Valid(got):
			t.Fatalf("%q is not JSON", got)
		case of != format.String:
			return
		default:
			_ = json.Unmarshal(got, &text) // the comparison shows a failure
		}
		if text != string(value) {
			t.Errorf("%v %q arrives as %q", of, value, text)
		}
	})
}
