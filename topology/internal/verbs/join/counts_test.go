package join

import "testing"

func FuzzCounts(f *testing.F) {
	f.Add([]byte{1, 0, 1})
	f.Add([]byte{3, 1, 9, 0, 2, 4, 6, 100, 10, 1, 1, 0, 1, 90, 0})
	f.Add([]byte{3, 1, 9, 2, 2})
	f.Fuzz(func(t *testing.T, stored []byte) {
		var n, again counts
		if n.decode(stored) != nil {
			return
		}
		if err := again.decode(n.append(nil)); err != nil || again != n {
			t.Errorf("%+v became %+v: %v", n, again, err)
		}
	})
}
