package timetext

import (
	"cmp"
	"testing"
)

func FuzzWithISODate(f *testing.F) {
	const day = "2026-03-04"
	for text, want := range map[string]string{
		"2026/03/04": day, "2026.3.4": day, "2026-03-4 08:00": day + " 08:00", "4 Mar 2026": day, "04-MAR-2026": day,
		"March 4, 2026": day, day: "", "04/03/2026": "", "25/03/2026": "", "04-Mar-26": "", "2026/02/30": "",
	} {
		if got := WithISODate(text); got != cmp.Or(want, text) {
			f.Errorf("%s gives %s", text, got)
		}
		f.Add(text)
	}

	f.Fuzz(func(t *testing.T, text string) {
		got := WithISODate(text)
		if _, _, wasTime := Parse(text); wasTime && got != text || WithISODate(got) != got {
			t.Errorf("%q gives %q", text, got)
		}
	})
}
