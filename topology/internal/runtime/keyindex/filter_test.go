package keyindex

import (
	"strconv"
	"testing"
)

func TestAFullFilterHasItsKeysAndFewOthers(t *testing.T) {
	const keys = 10_000
	f := NewFilter(keys)
	count := func(prefix string) (found int) {
		for i := range keys {
			if f.MayHave([]byte(prefix + strconv.Itoa(i))) {
				found++
			}
		}
		return found
	}
	for i := range keys {
		f.Add([]byte("added" + strconv.Itoa(i)))
	}

	if added, others := count("added"), count("other"); added != keys || others > keys/10 {
		t.Errorf("the filter has %d of its %d keys, and %d others", added, keys, others)
	}
	f.Forget()
	if left := count("added"); left > 0 {
		t.Errorf("the filter has %d keys after Forget", left)
	}
}
