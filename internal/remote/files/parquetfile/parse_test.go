package parquetfile

import (
	"encoding/binary"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
)

// int64Of returns the value that a column of type t, which is stored as an INT64, gets for some JSON.
func int64Of(t *schema.Type, o Options, text string) (n int64, fits bool) {
	s := NewSchema([]schema.Field{{Name: "q", Type: t}}, o).NewShredder()
	if _, err := s.Shred([]byte(`{"q":`+text+`}`), nil); err != nil {
		return 0, false
	}
	return s.Value(0).Int64(), true
}

func TestTimesAreCutOnlyOnRequest(t *testing.T) {
	const value = `"1969-12-31 23:59:59.999998999"`
	micros := &schema.Type{Kind: schema.Timestamp, Scale: 6}
	if _, ok := int64Of(micros, Options{}, value); ok {
		t.Error("a column of microseconds takes nanoseconds")
	}
	if got, ok := int64Of(micros, Options{CutsTimes: true}, value); !ok || got != -2 {
		t.Errorf("got %v, want -2 microseconds", got)
	}
}

func TestAQuotientIsRounded(t *testing.T) {
	quotient, reported := &schema.Type{Kind: schema.Decimal, Precision: 4, Scale: 2, Quotient: true}, ""
	o := Options{Rounded: func(name string, _ int) { reported += name }}
	for text, want := range map[string]int64{"1.3333": 133, "-0.6667": -67, `"0.125"`: 13, "-1e-9": 0, "7": 700} {
		if got, ok := int64Of(quotient, o, text); !ok || got != want {
			t.Errorf("%s becomes %v, want %d", text, got, want)
		}
	}
	for _, text := range []string{"99.999", `"1/3"`, "1e-999999999", "true"} {
		if _, ok := int64Of(quotient, o, text); ok {
			t.Errorf("%s is accepted", text)
		}
	}
	if reported != "qqqq" {
		t.Errorf("the reported columns are %q, want one for each rounded value", reported)
	}
}

func randomNumber(dice *rand.Rand) string {
	digits := func() (text string) {
		for range 1 + dice.IntN(1+dice.IntN(21)) {
			text += string("0099123456789"[dice.IntN(13)])
		}
		return text
	}
	whole := digits()
	whole = strings.TrimLeft(whole[:len(whole)-1], "0") + whole[len(whole)-1:]
	return []string{"", "-"}[dice.IntN(2)] + whole + []string{"", "." + digits()}[dice.IntN(2)] +
		[]string{"", "", "", "e1", "E-2"}[dice.IntN(5)]
}

func TestNumbersAreExactOrRefused(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 2))
	power := func(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }
	for i := range 50_000 {
		text, column := randomNumber(dice), &schema.Type{Kind: schema.Int}
		if i%3 > 0 {
			column = &schema.Type{Kind: schema.Decimal, Precision: 1 + dice.IntN(maxInt64Digits)}
			column.Scale = dice.IntN(column.Precision + 1)
		}
		want, _ := new(big.Rat).SetString(text)
		want.Mul(want, new(big.Rat).SetInt(power(column.Scale)))
		wantFits := want.IsInt() && want.Num().IsInt64() &&
			(column.Kind == schema.Int || want.Num().CmpAbs(power(column.Precision)) < 0)

		plain, fits := NewParser(column, false, nil)(nil, []byte(text))
		if fits != wantFits || fits && int64(binary.LittleEndian.Uint64(plain)) != want.Num().Int64() {
			t.Fatalf("%s in (%d,%d): got %x, %t", text, column.Precision, column.Scale, plain, fits)
		}
	}
}
