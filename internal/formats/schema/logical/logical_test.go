package logical

import (
	"bytes"
	"encoding/json"
	"math"
	"math/big"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"
)

// anyCount returns counts of every length, and the extremes.
func anyCount(r *rand.Rand) int64 {
	if r.IntN(20) == 0 {
		return []int64{0, -1, math.MinInt64, math.MaxInt64}[r.IntN(4)]
	}
	return int64(r.Uint64()) >> r.IntN(64)
}

func TestTimesRoundTripAndAgreeWithPackageTime(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 20000 {
		count, scale := anyCount(r), 3*(1+r.IntN(3))
		for _, kind := range []struct {
			format func([]byte, int64, int) []byte
			parse  func([]byte, int) (int64, error)
		}{{AppendTimestamp, ParseTimestamp}, {AppendLocalTimestamp, ParseLocalTimestamp}, {AppendTime, ParseTime}} {
			text := kind.format(nil, count, scale)
			if got, err := kind.parse(text, scale); got != count || err != nil {
				t.Fatalf("%d at scale %d is %s, which gives %d, %v", count, scale, text, got, err)
			}
		}
		if got, err := ParseDate(AppendDate(nil, int32(count))); got != int32(count) || err != nil {
			t.Fatalf("day %d gives %d, %v", int32(count), got, err)
		}
		if at := time.UnixMicro(count).UTC(); at.Year() >= 0 && at.Year() <= 9999 {
			want := at.Format(`"2006-01-02T15:04:05.000000Z"`)
			if got := AppendTimestamp(nil, count, 6); string(got) != want {
				t.Fatalf("%d is %s, want %s", count, got, want)
			}
		}
	}
}

func TestParsing(t *testing.T) {
	parsers := map[string]func([]byte) (any, error){
		"timestamp": func(v []byte) (any, error) { return ParseTimestamp(v, 3) },
		"nanos":     func(v []byte) (any, error) { return ParseTimestamp(v, 9) },
		"local":     func(v []byte) (any, error) { return ParseLocalTimestamp(v, 3) },
		"date":      func(v []byte) (any, error) { return ParseDate(v) },
		"time":      func(v []byte) (any, error) { return ParseTime(v, 3) },
		"int32":     func(v []byte) (any, error) { return ParseInt(v, 32) },
		"int64":     func(v []byte) (any, error) { return ParseInt(v, 64) },
		"uint64":    func(v []byte) (any, error) { return ParseUint(v, 64) },
		"float":     func(v []byte) (any, error) { return ParseFloat(v, 32) },
		"scale":     func(v []byte) (any, error) { return Scale(v) },
		"bytes":     func(v []byte) (any, error) { return ParseBytes(nil, v) },
		"uuid": func(v []byte) (any, error) {
			id, err := ParseUUID(v)
			return json.RawMessage(AppendUUID(nil, id)), err
		},
		"decimal": func(v []byte) (any, error) {
			unscaled, err := ParseDecimal(nil, v, 5, 2)
			text, _ := AppendDecimal(nil, unscaled, 2)
			return json.RawMessage(text), err
		},
	}
	for _, c := range [][3]string{
		{"timestamp", `"1970-01-01T01:00:01.5+01:00"`, `1500`},
		{"timestamp", `"1969-12-31 23:00:00.001000000000-01:00"`, `1`},
		{"timestamp", `1.5e3`, `1500`},
		{"timestamp", `"1970-01-01T00:00:00.0001Z"`, `more than 3 digits`},
		{"timestamp", `"1970-01-01T00:00:00"`, `expected a timestamp`},
		{"timestamp", `"2025-02-29T00:00:00Z"`, `expected a timestamp`},
		{"timestamp", `"2025-00-10T00:00:00Z"`, `expected a timestamp`},
		{"timestamp", `"2025-02-28T24:00:00Z"`, `expected a timestamp`},
		{"nanos", `"2263-01-01T00:00:00Z"`, `outside the range`},
		{"local", `"1970-01-01T00:00:02Z"`, `2000`},
		{"local", `"1970-01-01T00:00:02+01:00"`, `without a zone`},
		{"date", `"1970-01-03T00:00:00Z"`, `2`},
		{"date", `"1970-01-03T00:00:01Z"`, `expected a date`},
		{"date", `"+10000-01-01"`, `2932897`},
		{"time", `"-00:00:01.5"`, `-1500`},
		{"time", `"00:60:00"`, `expected a time`},
		{"int32", `-2147483648`, `-2147483648`},
		{"int32", `2147483648`, `does not fit`},
		{"int64", `-9223372036854775808`, `-9223372036854775808`},
		{"int64", `12.50e1`, `125`},
		{"int64", `1.5`, `expected a whole number`},
		{"int64", `"1"`, `expected a whole number`},
		{"int64", `1e99999999999999999999999`, `does not fit`},
		{"uint64", `18446744073709551615`, `18446744073709551615`},
		{"uint64", `18446744073709551616`, `does not fit`},
		{"uint64", `-1`, `does not fit`},
		{"float", `1e39`, `does not fit`},
		{"float", `"1"`, `expected a number`},
		{"scale", `1.500`, `3`},
		{"bytes", `"\/w=="`, `"/w=="`},
		{"bytes", `"abc"`, `base64`},
		{"uuid", `"123E4567-e89b-12d3-a456-426614174000"`, `"123e4567-e89b-12d3-a456-426614174000"`},
		{"uuid", `"123e4567+e89b-12d3-a456-426614174000"`, `expected a UUID`},
		{"decimal", `"-1.2800"`, `-1.28`},
		{"decimal", `5e-2`, `0.05`},
		{"decimal", `-0e999`, `0.00`},
		{"decimal", `1.005`, `round it first`},
		{"decimal", `1e3`, `does not fit into decimal(5,2)`},
		{"decimal", `1e999999999`, `more than 100 digits`},
		{"decimal", `"."`, `expected a decimal`},
	} {
		value, err := parsers[c[0]]([]byte(c[1]))
		got, _ := json.Marshal(value)
		if err == nil && string(got) != c[2] ||
			err != nil && (json.Valid([]byte(c[2])) || !strings.Contains(err.Error(), c[2])) {
			t.Errorf("%s %s: got %s, %v; want %s", c[0], c[1], got, err, c[2])
		}
	}
}

// An exponent of zero keeps a number from the shortcut, and changes nothing else.
func TestShortNumbersHaveTheResultsOfOthers(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 3))
	for range 20000 {
		text := make([]byte, 1+r.IntN(wordDigits+2))
		for i := range text {
			text[i] = "00123456789999.."[r.IntN(16)]
		}
		long := []byte(string(text) + "e0")
		_, fraction, _ := bytes.Cut(text, []byte("."))
		precision, scale := max(len(text)-r.IntN(4), 0), len(fraction)+r.IntN(3)-1

		got, err := ParseDecimal(nil, text, precision, scale)
		want, wantErr := ParseDecimal(nil, long, precision, scale)
		if !bytes.Equal(got, want) || (err == nil) != (wantErr == nil) {
			t.Fatalf("%s as decimal(%d,%d) is %x, %v; want %x, %v", text, precision, scale, got, err, want, wantErr)
		}
		n, err := ParseUint(text, 64)
		if want, wantErr := ParseUint(long, 64); n != want || (err == nil) != (wantErr == nil) {
			t.Fatalf("%s is %d, %v; want %d, %v", text, n, err, want, wantErr)
		}
	}
}

func FuzzDecimal(f *testing.F) {
	r := rand.New(rand.NewPCG(2, 2))
	for size := range 95 {
		random := make([]byte, size)
		for i := range random {
			random[i] = byte(r.Uint32())
		}
		f.Add(random, int8(r.IntN(110)))
		f.Add(append([]byte{0x80}, make([]byte, size)...), int8(100))
		f.Add(append([]byte{0xff}, make([]byte, size)...), int8(2))
		f.Add(bytes.Repeat([]byte{0xff}, size), int8(-size))
	}
	f.Fuzz(func(t *testing.T, unscaled []byte, scale int8) {
		n := new(big.Int).SetBytes(unscaled)
		if len(unscaled) > 0 && unscaled[0] >= 0x80 {
			n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))))
		}
		exact, _ := new(big.Rat).SetString(n.String() + "e" + strconv.Itoa(-int(scale)))
		want := exact.FloatString(max(0, int(scale)))
		whole, _, _ := strings.Cut(strings.TrimPrefix(want, "-"), ".")
		got, err := AppendDecimal(nil, unscaled, int(scale))
		if tooLong := len(whole) > MaxDigits || scale > MaxDigits || scale < -MaxDigits; tooLong != (err != nil) {
			t.Fatalf("%s: error %v", want, err)
		}
		if err != nil {
			return
		}
		shortest := append([]byte{0}, unscaled...)
		if n.Sign() < 0 {
			shortest[0] = 0xff
		}
		for len(shortest) > 1 && shortest[0] == byte(int8(shortest[1])>>7) {
			shortest = shortest[1:]
		}
		if back, err := ParseDecimal(nil, got, 0, int(scale)); string(got) != want || err != nil ||
			!bytes.Equal(back, shortest) {
			t.Fatalf("%x is %s, want %s; back %x, %v", unscaled, got, want, back, err)
		}
	})
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{`"2026-01-31T13:45:00.123+02:00"`, `"-0001-12-31"`, `"838:59:59"`, `-12.5e1`, `"a\n"`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		if !json.Valid(value) {
			return
		}
		if seconds, nanos, err := ParseInstant(value); err == nil {
			text, _ := ParseString(value)
			if at, err := time.Parse(time.RFC3339Nano, string(text)); err == nil && !at.Equal(time.Unix(seconds, int64(nanos))) {
				t.Fatalf("%s gives %d s and %d ns", value, seconds, nanos)
			}
		}
		if n, err := ParseInt(value, 64); err == nil {
			if want, _ := strconv.ParseFloat(string(value), 64); float64(n) != want {
				t.Fatalf("%s gives %d", value, n)
			}
		}
		if scale, err := Scale(value); err == nil {
			if _, err := ParseDecimal(nil, value, 0, scale); err != nil {
				t.Fatalf("%s at its own scale %d: %v", value, scale, err)
			}
		}
		if count, err := ParseTime(value, 6); err == nil {
			if again, _ := ParseTime(AppendTime(nil, count, 6), 6); again != count {
				t.Fatalf("%s gives %d, then %d", value, count, again)
			}
		}
	})
}

func TestFloatsAndStrings(t *testing.T) {
	for _, want := range []string{`"NaN"`, `"Infinity"`, `"-Infinity"`, `0.1`, `-0`, `100000`, `1e+21`, `1e-07`} {
		f, err := ParseFloat([]byte(want), 32)
		if got := AppendFloat(nil, f, 32); string(got) != want || err != nil {
			t.Errorf("%s gives %s, %v", want, got, err)
		}
	}
	if got, err := AppendString(nil, []byte("é\"\x01")); string(got) != `"é\"\u0001"` || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
	if _, err := AppendString(nil, []byte("a\xff")); err == nil {
		t.Error("invalid UTF-8 was accepted")
	}
}

func TestNoAllocations(t *testing.T) {
	text, data := make([]byte, 0, 256), make([]byte, 0, 256)
	wide := bytes.Repeat([]byte{0x91}, 16)
	if n := testing.AllocsPerRun(10, func() {
		out, _ := AppendDecimal(text, wide, 9)
		_, _ = ParseDecimal(data, out, 0, 9)
		_, _ = ParseTimestamp(AppendTimestamp(text, 1e15, 6), 6)
		_, _ = ParseUUID(AppendUUID(text, [16]byte(wide)))
		_, _ = ParseBytes(data, AppendBytes(text, wide))
		_, _ = ParseFloat(AppendFloat(text, 1.5, 64), 64)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
