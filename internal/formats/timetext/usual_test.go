package timetext

import (
	"strings"
	"testing"
	"time"
)

var usualTexts = []string{
	"2024-02-29", "1900-02-28 23:59:59", "2026-12-31T20:00:50.123456789Z", "0001-01-01 00:00:00.5",
}

func compareWithLayout(t *testing.T, text string) (isUsual bool) {
	if len(text) < dateLength {
		return false
	}

	got, gotOffset, isUsual := parseUsual(text)
	if want, wantOffset, ok := parseByLayout(text); isUsual && (!ok || !got.Equal(want) || gotOffset != wantOffset) {
		t.Fatalf("%q gives %v, %t; want %v, %t, %t", text, got, gotOffset, want, wantOffset, ok)
	}
	return isUsual
}

func TestUsualTextsNeedNoLayout(t *testing.T) {
	for day := range 420 * 365 {
		text := time.Date(1799, 1, day, 0, 0, day, day, time.UTC).Format(time.RFC3339Nano)
		if !compareWithLayout(t, text) {
			t.Fatalf("%s needs a layout", text)
		}
	}

	for _, text := range usualTexts {
		for at := range len(text) {
			for _, c := range strings.Split("0123456789 TZtz.,:-+/", "") {
				compareWithLayout(t, text[:at]+c)
				compareWithLayout(t, text[:at]+c+text[at:])
				compareWithLayout(t, text[:at]+c+text[at+1:])
			}
		}
	}
}

func FuzzUsualTexts(f *testing.F) {
	for _, text := range usualTexts {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) { compareWithLayout(t, text) })
}
