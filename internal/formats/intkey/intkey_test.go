package intkey

import (
	"math"
	"testing"
)

func TestKeys(t *testing.T) {
	for _, c := range []struct {
		format, key string
		n           int64
	}{
		{Int32, "\x00\x00\x01\x02", 258}, {Int32, "\xff\xff\xff\xfe", -2}, {Int32, "\x80\x00\x00\x00", math.MinInt32},
		{Int64, "\x00\x00\x00\x00\x80\x00\x00\x00", 1 << 31}, {Int64, "\xff\xff\xff\xff\xff\xff\xff\xfe", -2},
	} {
		if key, err := Append(nil, c.format, c.n); string(key) != c.key || err != nil {
			t.Errorf("%d as %s is %x, %v", c.n, c.format, key, err)
		}
		for _, format := range []string{c.format, Int64} {
			if n, err := Decode(format, []byte(c.key)); n != c.n || err != nil {
				t.Errorf("%x as %s is %d, %v", c.key, format, n, err)
			}
		}
	}
	if _, err := Append(nil, Int32, 1<<31); err == nil {
		t.Error("an int32 holds 1<<31")
	}
	for format, size := range map[string]int{Int32: 8, Int64: 5} {
		if _, err := Decode(format, make([]byte, size)); err == nil {
			t.Errorf("an %s has %d bytes", format, size)
		}
	}
}
