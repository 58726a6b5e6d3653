package rowfile

import (
	"errors"
	"strings"
	"testing"
)

func TestAnOpenQuoteHidesNoLaterRows(t *testing.T) {
	layout := &Layout{Columns: []Column{{Name: "a"}}, Separator: ',', Lenient: true}
	for text, want := range map[string]error{"\"x\n1\n2\n": errQuote, "x\"y\n1\n2\n": nil} {
		row, err := newHeaderlessRows(layout, strings.NewReader(text)).next()
		if !errors.Is(err, want) || row.Line != 1 {
			t.Errorf("%q: got %v in line %d, want %v in line 1", text, err, row.Line, want)
		}
	}
}

func TestNoMarkGetsIntoTheFirstCell(t *testing.T) {
	layout := &Layout{Columns: []Column{{Name: "a"}}, Separator: ','}
	if row, err := layout.NewReader("f", strings.NewReader("\ufeff\ufeffx")).Next(); string(row.Value) != `{"a":"x"}` {
		t.Errorf("got %s, %v", row.Value, err)
	}
}
