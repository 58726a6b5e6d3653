package aggregate

import (
	"encoding/binary"
	"math"
	"testing"
	"time"
)

// TestStateReadsAsTheResults do.
func TestStateReadsAsTheResults(t *testing.T) {
	for _, later := range []bool{false, true} {
		b := newBench(t, later, "last(v)", "count()", "avg(n)", "sum(n)", "first(v)", "count_distinct(v)", "max(n)")
		l := b.layout()
		for _, value := range []string{`{"v":"a\"b","n":3}`, `{"v":{"x":[1]},"n":0.5}`, `{"v":7,"n":null}`, `{"v":"end"}`} {
			b.feed("k", value)
		}
		stored := b.tables[ValuesTable].rows["k"]
		const want = `{"last":"end","count":4,"avg":1.75,"sum":3.5,"first":"a\"b","count_distinct":4,"max":3}`
		if got, err := l.AppendJSON(nil, stored); err != nil || string(got) != want {
			t.Errorf("the state is %s, %v, want %s", got, err, want)
		}
		if at := l.LastRecord(stored); at.IsZero() == later || later && !at.Equal(time.UnixMilli(1234)) {
			t.Errorf("the last record is of %v", at)
		}
		for _, other := range [][]byte{nil, stored[1:], stored[:len(stored)-1], append(stored[:len(stored):len(stored)], 0)} {
			if _, err := l.AppendJSON(nil, other); err == nil {
				t.Errorf("%d bytes are read, which were %d", len(other), len(stored))
			}
		}
	}
}

// TestANumberThatJSONDoesNotKnow must not end a dump.
func TestANumberThatJSONDoesNotKnow(t *testing.T) {
	value := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, 1), math.Float64bits(math.Inf(1)))
	got, err := (&Layout{Form: firstForm, Fields: []Field{{Name: "a", Function: "avg"}}}).AppendJSON(nil, value)
	if err != nil || string(got) != `{"a":{"error":"the sum does not fit into 64 bits"}}` {
		t.Errorf("got %s, %v", got, err)
	}
}
