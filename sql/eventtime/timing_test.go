package eventtime

import "testing"

func TestOnlyTheBoundsOfOneWindowShareIt(t *testing.T) {
	start, plain := Timing{Known: true, Window: new(Window)}, Exactly(0)
	end, other := start.Moved(1000), Timing{Known: true, Window: new(Window)}
	if !start.SharesWindow(end) {
		t.Error("the start and the end do not share their window")
	}
	for name, pair := range map[string][2]Timing{
		"two windows": {start, other}, "a bound and a time": {start, plain}, "two times": {plain, plain},
	} {
		if pair[0].SharesWindow(pair[1]) {
			t.Errorf("%s share a window", name)
		}
	}
}
