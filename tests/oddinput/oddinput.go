// Package oddinput generates expressions and JSON documents for the tests that compare the fast path
// with the general path. Most values are ordinary. The others have escape sequences, extreme numbers or
// the wrong type.
//
// The paths are those of package topology/expression. The general path has a result or an error for
// every record, and the fast path must agree with it. A form is an expression with placeholders such
// as @T; see Expression.
package oddinput

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// Field is a member of the documents.
type Field struct {
	// Type is the type to declare. Form is an argument of Expression that yields such values.
	Name, Type, Form string
	// usual and odd are the ordinary and the unusual values, as JSON.
	usual, odd []string
}

// Fields returns the members that the expressions read.
func Fields() []Field {
	texts := []string{`"a/b"`, `"Ab/c//D"`, `"17"`, `"x/cy&z"`}
	oddTexts := []string{`""`, `" Äb/c\u0026//İ "`, `"a\/b"`, `"\ud800"`, `"\"\n\\"`, `"-17"`, `"é/\u2028"`, "\"\x7f\"",
		`"<a long text/with markup>"`, `"2026-01-31T08:00:00Z"`}
	ints := []string{"1", "3", "200", "-5", "0", "86400000", "1774746000000"}
	oddInts := []string{"-0", "3.0", "1e3", "9223372036854775807", "-9223372036854775808", "20000000000000000000",
		"1000000000000000000", "9007199254740993", "9999999999999999999", "12345678901234567", "null"}
	floats := []string{"12.5", "0.1", "19.90", "7", "-0.25"}
	oddFloats := []string{
		"-0.0", "0.00", "1e308", "1e999", "1E-9", "0.0000001", "0.99999999999999999999", "999999999999999999",
	}
	objects := []string{`{"a":1,"b":"x"}`, `{"b":{"a":2},"a":200}`, `{"a":3,"b":[1]}`}
	oddObjects := []string{`{}`, `{ "b" : "<\/é", "a":1.50 }`, `{"a":1,"a":2}`, `{"\u0061":-0,"<":[ ],"b":null}`,
		`{"b":{"z":1e999,"y":[0.000001,1E2,-0.0]},"a":20000000000000000000}`, `{"a":9223372036854775807,"b":2.50}`}
	lists := []string{"[" + strings.Join(objects, ",") + "]", "[" + objects[1] + "," + objects[0] + "]"}
	oddLists := []string{"[]", `[1.50, "a\n", null]`, "[[1],[20000000000000000000]]", "[20000000000000000000,null]"}
	for _, o := range oddObjects {
		oddLists = append(oddLists, "["+o+", "+o+"]")
	}
	return []Field{
		{"s", "any", "@T", texts, oddTexts}, {"t", "string", "@T", texts, oddTexts},
		{"m", "any", "@N", ints, oddInts}, {"n", "int", "@I", ints, oddInts},
		{"e", "any", "@N", floats, oddFloats}, {"f", "float", "@N", floats, oddFloats},
		{"d", "decimal", "@N", floats, oddFloats},
		{"yes", "bool", "@C", []string{"true", "false"}, []string{"null"}},
		{"o", "any", "list[0]", objects, oddObjects}, {"list", "any", "list", lists, oddLists},
	}
}

func pick[T any](random *rand.Rand, list []T) T { return list[random.IntN(len(list))] }

// Document returns the value of a record, which is usually a JSON object with all Fields. A few
// values are tombstones, empty, invalid, or not objects, or begin with a byte order mark or a
// space.
func Document(random *rand.Rand) []byte {
	var members []string
	// The higher the rarity, the fewer members of this document are odd.
	fields, rarity := Fields(), pick(random, []int{20, 60, 1000})
	for _, f := range fields {
		value := pick(random, f.usual)
		switch n := random.IntN(rarity); {
		case n == 0: // the member is missing
			continue
		case n == 1: // an odd value of any field, so probably of the wrong type
			value = pick(random, pick(random, fields).odd)
		case n == 2: // the member occurs twice, first as null
			members = append(members, fmt.Sprintf(`%q: null`, f.Name))
		case n == 3: // the member occurs twice, then with an escape sequence in its name
			members = append(members,
				fmt.Sprintf(`%q:%s,"\u%04x%s":%s`, f.Name, value, f.Name[0], f.Name[1:], pick(random, f.odd)))
			continue
		case n < 12:
			value = pick(random, f.odd)
		}
		members = append(members, fmt.Sprintf("%q:%s", f.Name, value))
	}
	text := "{" + strings.Join(members, ",") + "}"
	if random.IntN(12) > 0 {
		return []byte(text)
	}
	return pick(random, [][]byte{
		nil, {}, []byte("\ufeff" + text), []byte(" " + text), []byte(text[:len(text)/2]), []byte("[1]"),
	})
}

// rules has the replacements for each placeholder, by the letter after its @. forms nest the
// expression further, and leaves are used where it should end.
type rules map[byte]struct{ leaves, forms []string }

// grammar has the rules for the expressions of pipeline files. Expression explains the letters.
var grammar = rules{
	'T': {
		[]string{"s", "t", "s", "t", "value.t", "key", `""`, `"a/b"`, `"<"`},
		[]string{"lower(@T)", "upper(@T)", "trim(@T)", `split(@T, "/")[1]`, `split(@T, "/")[0]`, `split(@T, "//")[-1]`,
			`split(@T, "/")[-3]`, "(@T + @T)", "string(@A)", `regexExtract(@T, "(/|^)c(.)", 2)`, "(@C ? @T : @A)", "(@A ?? @T)",
			"(let x = @T; x + x)", `formatTime(@I, "%F")`, `formatTime(@I, "%H:%M", "Europe/Berlin")`, `trimPrefix(@T, "a")`},
	},
	'I': {
		[]string{"n", "m", "n", "m", "value.n", "o.a", "list[1].a", "timestamp", "offset", "0", "3", "9223372036854775807"},
		[]string{
			"int(@N)", "int(@T)", "len(@T)", "len(@A)", `len(split(@T, "/"))`, "(@I + @I)", "(@I - @I)",
			"(@I * @I)", "(@I % @I)",
		},
	},
	'N': {
		[]string{"n", "m", "e", "f", "d", "d", "0.1", "1.50", "mean(map(list, .a))"},
		[]string{"@I", "@I", "(@N + @N)", "(@N - @N)", "(@N * @N)", "(@N / @N)", "(@N % @N)",
			"-(@N)", "decimal(@N)", "round(@N, 1)",
			"(@C ? @N : @N)", "(let y = @N; y * @N)"},
	},
	'C': {
		[]string{"yes", "yes", "(n > 1)", "(n > 1 && yes)", "true", "false"},
		[]string{"(@A == @A)", "(@N != @N)", "(@N < @N)", "(@I <= @N <= @I)", "(@N > @I)", "(@T >= @T)",
			"(@C && @C)", "(@C || @C)",
			"not (@C)", "(@T contains @T)", `(@A in ["a/b", ""])`, `(@A not in [3, 200, "a/b"])`, "(@N in 0..300)"},
	},
	'A': {
		[]string{
			"nil", "o", "list", "list[0]", "list[-1]", "list[2]?.b", "list[0].b[0]", "o.b", "o?.b?.a", "o?.b.a", "m", "s",
		},
		[]string{"@T", "@N", "@C", "(let w = @A; w)"},
	},
	'R': {
		[]string{"@A"}, []string{"@T", "@N", "@I", "@C", "@A", "[@T, @N, @A]", "[@I, @T]", "let z = @A; @C", "let z = 1; @N"},
	},
}

// Expression replaces the operands of a form by random expressions of up to the given depth. @T is a
// text, @I an int, @N a number, @C a condition, @A any operand, and @R any whole expression. Some
// operands get the wrong type, so not every result compiles.
func Expression(random *rand.Rand, form string, depth int) string {
	return grammar.expand(random, form, depth)
}

// expand replaces the first placeholder of form, and recurses into the replacement and into the
// rest. One placeholder in 30 gets an operand of any type. It becomes a leaf if depth is used up,
// and otherwise in one case of four.
func (g rules) expand(random *rand.Rand, form string, depth int) string {
	before, after, found := strings.Cut(form, "@")
	if !found {
		return form
	}
	of := g[after[0]]
	if random.IntN(30) == 0 {
		of = g['A']
	}
	choices := of.forms
	if depth <= 0 || random.IntN(4) == 0 {
		choices = of.leaves
	}
	return before + g.expand(random, pick(random, choices), depth-1) + g.expand(random, after[1:], depth)
}
