package connector

import "testing"

func TestWhichTablesShareATopic(t *testing.T) {
	list, pattern := &Table{Choice: &TopicChoice{List: []string{"a", "b1"}}}, &Table{Choice: &TopicChoice{Pattern: "b."}}
	for i, c := range []struct {
		a, b *Table
		want bool
	}{
		{&Table{Topic: "a"}, &Table{Topic: "a"}, true},
		{&Table{}, &Table{}, false},
		{list, &Table{Topic: "a"}, true},
		{list, &Table{Topic: "c"}, false},
		{list, pattern, true},
		{pattern, pattern, true},
		{pattern, &Table{Topic: "ab1"}, false},
	} {
		if c.a.SharesTopic(c.b) != c.want || c.b.SharesTopic(c.a) != c.want {
			t.Errorf("case %d: want %v in both directions", i, c.want)
		}
	}
}
