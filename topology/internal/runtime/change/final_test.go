package change

import "testing"

func TestAFinalChangeReadsAsAnUpdateToTheSameRow(t *testing.T) {
	if got := string(AppendFinal(nil, []byte("ab"))); got != "\x03ab\x02ab" {
		t.Errorf("the stored form is %q", got)
	}

	for _, row := range [][]byte{{}, {finalMark}, make([]byte, 200)} {
		final := AppendFinal(nil, row)
		before, after, err := Rows(final)
		if err != nil || !IsFinal(final) || !Same(before, row) || !Same(after, row) {
			t.Errorf("%q reads as %q and %q, with the error %v", final, before, after, err)
		}

		for _, other := range [][]byte{nil, Append(nil, row, row), Append(nil, row, nil), Append(nil, nil, row)} {
			if IsFinal(other) {
				t.Errorf("%q counts as final", other)
			}
		}
	}
}
