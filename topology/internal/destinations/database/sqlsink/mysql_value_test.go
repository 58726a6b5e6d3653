package sqlsink

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// The reference finds the numbers with package json.
func FuzzNumbersOfADocument(f *testing.F) {
	f.Add(`{"1e999\\":[true,-0.10,1e2,"\"1e999"]}`)
	f.Add(`[1,12345678901234567.89]`)
	f.Fuzz(func(t *testing.T, text string) {
		if !json.Valid([]byte(text)) {
			return
		}
		fits := true
		tokens := json.NewDecoder(strings.NewReader(text))
		tokens.UseNumber()
		for token, err := tokens.Token(); err == nil; token, err = tokens.Token() {
			if n, ok := token.(json.Number); ok {
				_, notInteger := parseInteger([]byte(n))
				fits = fits && (notInteger == nil || fitsFloat([]byte(n), 64))
			}
		}
		if err := (&myCodec{name: "json"}).checkDocument([]byte(text)); (err == nil) != fits {
			t.Errorf("%s gives %v", text, err)
		}
	})
}

// A wider column would not help, so the error must not advise one.
func TestMySQLSaysThatNoColumnHoldsNaN(t *testing.T) {
	for _, column := range []*columnType{{class: intClass}, {class: floatClass}, {class: numericClass}} {
		for _, text := range []string{"NaN", "Infinity", "-Infinity"} {
			if _, err := new(myCodec).appendText(column, nil, []byte(text)); !errors.Is(err, errNotFinite) {
				t.Errorf("%s gives %v", text, err)
			}
		}
	}
}

func TestABinaryColumnDecodesOnlyAFieldOfBytes(t *testing.T) {
	for kind, want := range map[schema.Kind]class{schema.String: otherClass, schema.Bytes: bytesClass} {
		target := &table{
			target:  &sqltable.Spec{Fields: []schema.Field{{Name: "f", Type: &schema.Type{Kind: kind}}}},
			byName:  map[string]int{"f": 0},
			columns: []column{{columnType: columnType{class: bytesClass, codec: &myCodec{name: "varbinary"}}}},
		}
		adaptToFields(target)
		if target.columns[0].class != want {
			t.Errorf("a field of %v gives the class %v", kind, target.columns[0].class)
		}
	}
}
