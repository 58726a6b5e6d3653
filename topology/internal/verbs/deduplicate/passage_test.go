package deduplicate

import (
	"bytes"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

func TestAPassageKeepsItsStoredForm(t *testing.T) {
	for tail, p := range map[string]passage{
		"":                     {at: 9},
		"\x01\x02":             {at: 9, arrival: keyed.Arrival{Timestamp: 1, Latest: 2}},
		"\x00\x00\x03":         {at: 9, newest: 3},
		"\x00\x00\x00\x04":     {at: 9, delay: 4},
		"\x00\x00\x00\x00mark": {at: 9, mark: "mark"},
	} {
		stored := append(record.AppendTime(nil, 9), tail...)
		if got := p.append(nil); !bytes.Equal(got, stored) {
			t.Errorf("%+v is stored as %q, want %q", p, got, stored)
		}
		if got, err := readPassage(stored); err != nil || got != p {
			t.Errorf("%q is read as %+v with the error %v, want %+v", stored, got, err, p)
		}
	}
}
