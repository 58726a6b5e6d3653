package join

import (
	"encoding/hex"
	"encoding/json"
	"reflect"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Envelopes are stored in state and in checkpoints, so their bytes must stay the same.
func TestEnvelopeBytes(t *testing.T) {
	for want, e := range map[string]envelope{
		"0676":     {key: []byte("k"), row: []byte("v")},
		"05017076": {key: []byte("p"), row: []byte("v")},
		"0c":       {row: []byte{}, nullKey: true},
		"110170":   {key: []byte("p"), move: stage.AnyMove},

		"174142434445460001016b76": {key: []byte("k"), row: []byte("v"), move: 0x4142434445460001},
	} {
		r := record.Record{Key: []byte("k"), Value: e.append(nil, []byte("k"))}
		if got := hex.EncodeToString(r.Value); got != want {
			t.Errorf("%+v is written as %s, want %s", e, got, want)
		}
		if got, err := open(&r); err != nil || !reflect.DeepEqual(got, e) {
			t.Errorf("%+v reads back as %+v, %v", e, got, err)
		}
	}
}

func FuzzRenderWaiting(f *testing.F) {
	r := record.Record{
		Source: -1, Side: verb.Right, Value: (&envelope{key: []byte("p"), row: []byte(`{"a":1}`)}).append(nil, nil),
	}
	f.Add(keyed.AppendRecord([]byte{1}, &r, nil))
	s := State{Kind: interval, Type: fullJoin, Values: [2]keyed.Values{{Format: "string"}, {Format: "json"}}}
	f.Fuzz(func(t *testing.T, stored []byte) {
		if text, err := s.appendWaiting(nil, btree.Entry{Value: stored}); err == nil && !json.Valid(text) {
			t.Errorf("the entry is shown as %s", text)
		}
	})
}

func FuzzEnvelope(f *testing.F) {
	f.Add([]byte("\x17ABCDEF\x00\x01\x01kv"))
	f.Add([]byte("\x17AB"))
	f.Fuzz(func(t *testing.T, stored []byte) {
		var first, second envelope
		if first.read([]byte("j"), stored) != nil {
			return
		}
		err := second.read([]byte("j"), first.append(nil, []byte("j")))
		if err != nil || !reflect.DeepEqual(first, second) {
			t.Errorf("%+v becomes %+v, %v", first, second, err)
		}
	})
}
