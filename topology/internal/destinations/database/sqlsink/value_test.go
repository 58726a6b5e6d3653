package sqlsink

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
)

func TestAStringLosesItsQuotesAndEscapes(t *testing.T) {
	column := &columnType{codec: pgCodec{}}
	for value, want := range map[string]string{`"ab"`: "ab", `"a\"\\\n\u00e9"`: "a\"\\\né"} {
		if got, err := column.appendValue(nil, []byte(value)); string(got) != want || err != nil {
			t.Errorf("%s gives %q, %v", value, got, err)
		}
	}
}

func TestADateColumnRefusesATimeOfDay(t *testing.T) {
	column := &columnType{class: dateClass, codec: pgCodec{}}
	for value, want := range map[string]error{
		`"2026-01-31"`: nil, `86400000`: nil, `"2026-01-31T00:00:01Z"`: errRounded, `86401000`: errRounded,
	} {
		if got, err := column.appendValue(nil, []byte(value)); !errors.Is(err, want) {
			t.Errorf("%s gives %q, %v", value, got, err)
		}
	}
}

func TestAColumnThatParsesItsValuesMergesTheSpellingsOfAString(t *testing.T) {
	for _, c := range []struct {
		cast  string
		field schema.Kind
		apart bool
	}{
		{"text", schema.String, true}, {"uuid", schema.String, false},
		{"bigint", schema.Any, false}, {"bigint", schema.Int, true},
	} {
		if got := (&columnType{cast: c.cast}).keepsApart(&schema.Type{Kind: c.field}); got != c.apart {
			t.Errorf("%v in %s: kept apart %t", c.field, c.cast, got)
		}
	}
}

func TestAnIntegerColumnThatRoundsTakesTheNearestEvenNumber(t *testing.T) {
	column := &columnType{class: intClass, rounds: true, codec: pgCodec{}}
	for value, want := range map[string]string{"2.5": "2", "3.5": "4", "-2.6": "-3", "7": "7"} {
		if got, err := column.appendValue(nil, []byte(value)); string(got) != want || err != nil {
			t.Errorf("%s gives %q, %v", value, got, err)
		}
	}
}
