package notice

import "testing"

func TestEveryCauseHasANameAndAnEffect(t *testing.T) {
	for c := range causes {
		if c.String() == "" || c.Effect() == 0 {
			t.Errorf("cause %d (%s) needs an entry in names and in effects", c, c)
		}
	}
}
