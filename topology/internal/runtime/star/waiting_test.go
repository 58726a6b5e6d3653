package star

import (
	"maps"
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestWaitingEqualsAMap(t *testing.T) {
	table, model := newWaiting(), map[string]*waits{}
	random := rand.New(rand.NewPCG(1, 1))
	var key []byte
	for step := range 20_000 {
		key = strconv.AppendInt(key[:0], random.Int64N(int64(1+step/10)), 10)
		w, hash := table.find(key)
		switch {
		case w != model[string(key)]:
			t.Fatalf("step %d: the table has the wrong waits for the key %s", step, key)
		case w == nil:
			model[string(key)] = new(waits)
			table.add(key, hash, model[string(key)])
		case random.IntN(2) == 0:
			delete(model, string(key))
			table.remove(w)
		}
	}

	listed := map[string]*waits{}
	for w := range table.all() {
		listed[string(w.key)] = w
	}
	if !maps.Equal(listed, model) || table.size != len(model) {
		t.Errorf("the table lists %d keys and counts %d, but the map has %d", len(listed), table.size, len(model))
	}
}
