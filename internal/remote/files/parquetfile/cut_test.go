package parquetfile

import "testing"

func TestTimesAreCutOnlyOnRequest(t *testing.T) {
	s, value := allTypes(), []byte(`"1969-12-31 23:59:59.999998999"`)
	column := s.root.children[s.root.byName["ts"]].leaf
	if _, ok := column.parse(value); ok {
		t.Error("a column of microseconds takes nanoseconds")
	}

	s.CutTimes()
	if got, ok := column.parse(value); !ok || got.Int64() != -2 {
		t.Errorf("got %v, want -2 microseconds", got)
	}
}
