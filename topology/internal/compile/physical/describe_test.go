package physical

import "testing"

func TestEachNameHasItsOwnNodeInAChart(t *testing.T) {
	names := map[string]string{}
	for _, name := range []string{"a-b", "a_b", "a.b", "a b", "a_2db", "aäb", "aöb"} {
		id := nodeID(name)
		if other, taken := names[id]; taken {
			t.Errorf("%s and %s share the node %s", other, name, id)
		}
		names[id] = name
	}
}
