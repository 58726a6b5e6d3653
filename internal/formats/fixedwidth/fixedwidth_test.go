package fixedwidth

import (
	"bytes"
	"fmt"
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
		if key, err := EncodeInt(nil, c.format, c.n); string(key) != c.key || err != nil {
			t.Errorf("%d as %s is %x, %v", c.n, c.format, key, err)
		}
		for _, format := range []string{c.format, Int64} {
			if n, err := Decode(nil, format, []byte(c.key)); string(n) != fmt.Sprint(c.n) || err != nil {
				t.Errorf("%x as %s is %s, %v", c.key, format, n, err)
			}
		}
	}
	if _, err := EncodeInt(nil, Int32, 1<<31); err == nil {
		t.Error("an int32 holds 1<<31")
	}
	for format, size := range map[string]int{Int32: 8, Int64: 5} {
		if _, err := Decode(nil, format, make([]byte, size)); err == nil {
			t.Errorf("an %s has %d bytes", format, size)
		}
	}
}

func TestUnfitTextIsRefused(t *testing.T) {
	for format, texts := range map[string][]string{
		Int8: {"128", "1.5"}, Float32: {"1e39", ""}, Float64: {"NaN", "Inf", "0x1p2", "1e309"}, Bool: {"1", ""},
	} {
		for _, text := range texts {
			if data, err := Encode(nil, format, []byte(text)); err == nil {
				t.Errorf("%q as %s is %x", text, format, data)
			}
		}
	}
}

func FuzzDecodedNumbersEncodeToTheSameBytes(f *testing.F) {
	for _, seed := range []string{"", "\x80", "\x7f\xc0\x00\x00", "\x7f\x7f\xff\xff", "\x80\x00\x00\x00", "12345678"} {
		f.Add([]byte(seed))
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		for _, format := range Formats() {
			text, err := Decode(nil, format, data)
			if err != nil || format == Bool {
				continue
			}
			if again, err := Encode(nil, format, text); err != nil || !bytes.HasSuffix(again, data) {
				t.Errorf("%x as %s is %s, which gives %x, %v", data, format, text, again, err)
			}
		}
	})
}
