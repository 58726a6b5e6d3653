package timetext

import "testing"

var streamedTimes = []string{
	"2024-02-29", "1969-12-31 23:59:59.9995", "2026-01-31T19:00:09Z", "0001-01-01 00:00:00.123456789",
}

// compareReader checks r against the layouts of package time, and reports whether r has read text.
func compareReader(t *testing.T, r *Reader, text []byte) bool {
	got, ok := r.Millis(text)
	if ok {
		if want, _, isTime := parseByLayout(string(text)); !isTime || got != want.UnixMilli() {
			t.Fatalf("%q gives %d, want %d, %v", text, got, want.UnixMilli(), isTime)
		}
	}
	return ok
}

func TestReaderAgreesForEveryByteInEveryPlace(t *testing.T) {
	r := new(Reader)
	for _, valid := range streamedTimes {
		for i := range 256 * len(valid) {
			text := []byte(valid)
			if !compareReader(t, r, text) {
				t.Fatalf("%s is refused", text)
			}
			text[i/256] = byte(i)
			compareReader(t, r, text)
			compareReader(t, r, text[:i/256+1])
		}
	}
}

func FuzzReader(f *testing.F) {
	for _, text := range streamedTimes {
		f.Add(make([]byte, dateLength), []byte(text))
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		r := new(Reader)
		compareReader(t, r, first)
		compareReader(t, r, second)
	})
}
