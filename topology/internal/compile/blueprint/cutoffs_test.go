package blueprint

import (
	"os"
	"testing"

	"github.com/weirstream/weir/internal/formats/cutoff"
)

func TestStoredCutoffsAreReadAndWrittenAgain(t *testing.T) {
	text, err := os.ReadFile("testdata/cutoffs-1.json")
	if err != nil {
		t.Fatal(err)
	}
	want := cutoff.None()
	want.Skipped = 1767247200000

	for range 2 {
		b, err := ParseBlueprint(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := b.Cutoffs["daily"]; got == nil || *got != want || len(b.Operators) > 0 || len(b.lacking) != 1 {
			t.Fatalf("%s gives the cutoff %+v, the operators %v and the added fields %v",
				text, got, b.Operators, b.lacking)
		}
		text = []byte(b.Text())
	}
}
