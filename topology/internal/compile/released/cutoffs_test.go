package released

import (
	"os"
	"testing"

	"github.com/weirstream/weir/internal/contracts/cutoff"
)

func TestStoredCutoffsAreReadAndWrittenAgain(t *testing.T) {
	text, err := os.ReadFile("testdata/cutoffs-1.json")
	if err != nil {
		t.Fatal(err)
	}
	want := cutoff.None()
	want.Skipped = 1767247200000

	for range 2 {
		b, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		lacking := b.Lacking()
		if got := b.Cutoffs["daily"]; got == nil || *got != want || len(b.Operators) > 0 || len(lacking) != 1 {
			t.Fatalf("%s gives the cutoff %+v, the operators %v and the added fields %v",
				text, got, b.Operators, lacking)
		}
		text = []byte(b.Text())
	}
}
