package implied

import (
	"strings"
	"testing"
)

func FuzzADescriptionLeavesOutTheRulesForNaN(f *testing.F) {
	for _, seed := range []string{"", "a", ")", "(", "'", "`", "it's (", "')`("} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		// Text may have anything, so this must end.
		Described(NaNAsNull + "(" + text)

		name := "`" + strings.ReplaceAll(text, "`", "``") + "`"
		literal := "'" + strings.ReplaceAll(text, "'", "''") + "'"
		value := "(" + name + " + f(" + literal + "))"
		if Described(value) != value || strings.Contains(text, NaNAsNull) {
			t.Skip("the text itself has a name of this package")
		}
		ruled := "NAN_HOLDS(NAN_AS_NULL(" + value + ") < 1) OR NAN_GREATEST(a = NAN_AS_NULL(b))"
		if got, want := Described(ruled), "("+value+" < 1) OR (a = b)"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
