package sales

import "testing"

func TestComparisonFindsEachKindOfError(t *testing.T) {
	want := fold{}
	want.add(0, 100, 2000)
	want.add(5, 50, 3999)
	want.add(1, 7, 4000)
	books := [2]string{"books", `{"window_start":2000,"window_end":4000,"orders":2,"cents":150}`}
	games := [2]string{"games", `{"window_start":4000,"window_end":6000,"orders":1,"cents":7}`}
	for name, c := range map[string]struct {
		rows                    [][2]string
		lost, duplicated, wrong int64
	}{
		"right":          {rows: [][2]string{games, books}},
		"lost":           {rows: [][2]string{books}, lost: 1},
		"duplicated":     {rows: [][2]string{books, games, books}, duplicated: 1},
		"counted twice":  {rows: [][2]string{books, {"games", `{"window_start":4000,"orders":2,"cents":14}`}}, wrong: 1},
		"unknown window": {rows: [][2]string{books, games, {"music", games[1]}}, wrong: 1},
		"not JSON":       {rows: [][2]string{books, {"games", "{"}}, lost: 1, wrong: 1},
	} {
		judged := newComparison(want)
		for _, r := range c.rows {
			judged.add([]byte(r[0]), []byte(r[1]))
		}
		expected := Verdict{Orders: 3, Windows: 2, Lost: c.lost, Duplicated: c.duplicated, Wrong: c.wrong}
		if got := judged.verdict; got != expected || got.OK() != (name == "right") {
			t.Errorf("%s: %v (OK: %v), want %v", name, got, got.OK(), expected)
		}
	}
	if newComparison(fold{}).verdict.OK() {
		t.Error("a check without input passed")
	}
}
