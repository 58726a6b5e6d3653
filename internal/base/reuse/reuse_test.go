package reuse

import (
	"bytes"
	"testing"
)

// TestEachSizeHasAPoolOfItsOwn: memory out of a pool is taken for the size of that, unchecked.
func TestEachSizeHasAPoolOfItsOwn(t *testing.T) {
	size, class := least, 0
	for n := least; n <= most; n++ {
		if n > size {
			size, _ = sizeClass(n)
			class++
		}
		if s, c := sizeClass(n); s != size || c != class || s < n || s > n+n/8 {
			t.Fatalf("%d bytes get %d from pool %d, expected %d from %d", n, s, c, size, class)
		}
	}
	if class != len(unused)-1 {
		t.Errorf("%d of %d pools are used", class+1, len(unused))
	}
}

// TestMemoryIsUsedAgain, though a pool may drop what it gets.
func TestMemoryIsUsedAgain(t *testing.T) {
	for range 1000 {
		b := Take(1000)
		GiveBack(b[:0])
		if again := Take(990); len(again) == 990 && &again[0] == &b[0] {
			return
		}
	}
	t.Error("what is given back never comes again")
}

// TestMemoryOfAnotherSizeIsLeftAlone checks that a slice of an unpooled size is not reused. Its
// next user would write past its end.
func TestMemoryOfAnotherSizeIsLeftAlone(t *testing.T) {
	for _, n := range []int{0, least - 1, 1000, most + 1} {
		all := make([]byte, 2*n)
		for range 10 {
			GiveBack(all[:n:n])
			b := Take(n)
			copy(b[:cap(b)], bytes.Repeat([]byte{1}, cap(b)))
			if len(b) != n || bytes.IndexByte(all, 1) >= 0 {
				t.Fatalf("%d bytes were taken of %d, in memory that was given back or not", len(b), n)
			}
		}
	}
}
