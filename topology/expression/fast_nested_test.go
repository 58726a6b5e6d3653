package expression

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/typed"
)

func TestFastPathAgreesOnMembersOfNestedValues(t *testing.T) {
	values := strings.Fields(`null 1 -0 1.005 99.995 1e1 "2.5" "\u0041" "{\"a\":1}" true [] [1,"x"] {} {"a":1.5} ` +
		`{"a":"x","a":2} {"b":1,"a":{}} "2026-01-31"`)
	var documents [][]byte
	for _, a := range values {
		documents = append(documents, []byte(`{"o":`+a+`}`))
		for _, b := range values {
			documents = append(documents, []byte(`{"o":{"b":`+b+`, "a":`+a+`}}`))
		}
	}

	for _, source := range []string{
		"ITEM(o::ROW<a DECIMAL(4,2), b INT>, 'a')", "ITEM(o::ROW<a STRING, b ROW<a STRING>>, 'a')",
		"ITEM(o::ROW<a DATE, b MAP<STRING, STRING>>, 'b')", "ITEM(o::ROW<a DOUBLE, b ARRAY<INT>>, 'a')",
		"ITEM(o::MAP<STRING, STRING>, 'a')", "ITEM(o::MAP<STRING, INT>, 'b')",
		"ITEM(ITEM(o::MAP<STRING, ROW<a INT>>, 'b'), 'a')", "ITEM(ITEM(o::ROW<b MAP<STRING, STRING>>, 'b'), 'a')",
		"ROW(JSON_VALUE(o::STRING, '$.a'), JSON_VALUE(o::STRING, '$.a.a'), JSON_VALUE(o::STRING, '$.b[1]'))",
		"ROW(JSON_EXISTS(o::STRING, '$.b'), JSON_QUERY(o::STRING, '$.b'), o::STRING ->> 'a')", "o::DECIMAL(4,2)",
	} {
		expression := func(*rand.Rand) string { return `sql("` + source + `")` }
		if comparePaths(t, rand.New(rand.NewPCG(1, 1)), documents, expression) == 0 {
			t.Errorf("%s: instructions gave no result", source)
		}
	}
}

// An allocation shows that a record derives a type, builds a layout or copies a value.
func TestEverydayValuesAreReadWithoutAllocating(t *testing.T) {
	r := &record.Record{Value: []byte(`{"at":"2026-01-31 08:00:00.250","amount":19.9,"tags":{"b":"x","a":"y"},` +
		`"lines":[{"price": 2.5, "sku": "a", "at": "2026-01-31"}],"address":{"geo":{"zip":7},"city":"Köln"}}`)}
	for _, source := range []string{
		"at::TIMESTAMP(3)", "CAST(amount::DECIMAL(10,2) / 3 AS DECIMAL(10,2))", "tags::MAP<STRING, STRING>",
		"lines::ARRAY<ROW<sku STRING, price DECIMAL(10,2), at DATE>>", "JSON_VALUE(address::STRING, '$.city')",
		"ITEM(ITEM(address::ROW<city STRING, geo ROW<zip INT>>, 'geo'), 'zip')",
		"TO_TIMESTAMP(at::STRING, 'yyyy-MM-dd HH:mm:ss.SSS')",
	} {
		s := NewScope(format.Shape{Format: format.JSON})
		p, err := s.Compile(`sql("` + source + `")`)
		if err != nil {
			t.Fatal(err)
		}

		f, b := s.Frame(topicName), new(typed.Builder)
		result := b.Compile(p.code, &f.fast)
		block := b.Take()
		allocations := testing.AllocsPerRun(20, func() {
			f.Load(r)
			if !block.Run() || result.Value.IsNull() {
				t.Fatalf("%s has no result", source)
			}
		})
		if allocations > 0 {
			t.Errorf("%s allocates %v times", source, allocations)
		}
	}
}

func TestFastPathAgreesOnConversionsAndPatterns(t *testing.T) {
	var documents [][]byte
	for value := range strings.SplitSeq(`null|0|-0.0|1.5|1.50|42.0|99.995|1e999|-1|-719162|-719163|2932896|2932897|`+
		`253402300799|253402300800|-9223372036854775808|""|"007"|"-0"|"-"|"127"|"128"|" 1"|"1.005"|"aba"|"ab"|"a"|`+
		`"a\"b\nba"|"éab"|"0000-01-01"|"2026-02-30"|"1969-12-31 23:59:59.9995"|"2026-01-31T08:00:00+01:00"|`+
		`true|0.0000001`, "|") {
		documents = append(documents, []byte(`{"o":`+value+`}`))
	}

	for _, source := range []string{
		"o::DATE", "o::TIMESTAMP(3)", "o::DOUBLE", "o::STRING", "o::DOUBLE >= 42", "o::DOUBLE = 1.5", "-(o::BIGINT)",
		"-(o::DECIMAL(4,2))", "o::DECIMAL(30,2) + 1", "CAST(o::STRING AS TINYINT)", "TRY_CAST(o::STRING AS BIGINT)",
		"TRY_CAST(o::STRING AS DECIMAL(4,2)) * 2", "JSON_TIME(o::DATE, 'T')", "JSON_TIME(o::TIMESTAMP_LTZ(3), ' ')",
		"FROM_UNIXTIME(o::BIGINT)", "FROM_UNIXTIME(o::BIGINT, 'yyyy HH')", "o::STRING LIKE 'ab%ba'", "o::STRING LIKE 'a'",
		"o::STRING LIKE '%a%%b%'", "o::STRING LIKE '_ab'", "o::STRING LIKE '%'", "REGEXP(o::STRING, 'a.*a|^$')",
		"REGEXP_REPLACE(o::STRING, '^a|[0-9]+', '*')", "REGEXP_REPLACE(o::STRING, '(a)', '$1')",
		"CAST(NAMED_ROW('a', o::STRING, 'b', TRY_CAST(o::STRING AS DECIMAL(4,2))) AS ROW<y STRING, x DECIMAL(4,2)>)",
		"CAST(NAMED_ROW('a', o::INT) AS ROW<b INT>)", "JSON_VALUE(CONCAT('[', o::STRING, ']'), '$[0]')",
	} {
		expression := func(*rand.Rand) string { return `sql("` + source + `")` }
		if comparePaths(t, rand.New(rand.NewPCG(1, 1)), documents, expression) == 0 {
			t.Errorf("%s: instructions gave no result", source)
		}
	}
}
