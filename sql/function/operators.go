package function

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
)

// operators returns the operations that SQL writes with symbols or keywords, and not as calls. Each
// is declared as a function whose arguments are its operands.
func operators() Group {
	const doc = "An operator gives null if an operand is null, unless the table says otherwise. " +
		"`NOT IN`, `IS NOT NULL` and the like negate.\n\n" +
		"`code > 100` reads the string `code` as a number, and so do `<`, `<=`, `>=` and `BETWEEN`.\n" +
		"Every digit counts, so `'100.5' > 100` is true. A string that is no number is a record error.\n" +
		"`IN` compares numbers if a number is on its left, and text if a string is: `'7.0' IN (7)` is false.\n" +
		"`=` and `<>` need a `CAST`. They also compare [arrays, maps and rows](sql.md#arrays-maps-and-rows)."
	return Group{"Operators", doc, slices.Concat(arithmeticOperators(), comparisons(), predicates(), selectors())}
}

func arithmeticOperators() []Function {
	return []Function{{
		Name: "+", Params: "operand, [operand]", result: arithmetic('+'),
		Doc: "The sum, or a later time", Example: "DATE '2026-01-31' + INTERVAL '1' MONTH", Gives: "2026-02-28",
	}, {
		Name: "-", Params: "operand, [operand]", result: arithmetic('-'),
		Doc: "The difference, or an earlier time", Example: "5.00 - 0.1", Gives: "4.90",
	}, {
		Name: "*", Params: "operand, operand", result: arithmetic('*'),
		Doc: "The product", Example: "0.908 * 50", Gives: "45.400",
	}, {
		Name: "/", Params: "number or interval, number", result: arithmetic('/'),
		Doc: "The quotient. That of integers is truncated", Example: "-7 / 2", Gives: "-3",
	}, {
		Name: "%", Params: "number, number", result: arithmetic('%'),
		Doc: "The remainder, with the sign of the dividend", Example: "-7 % 2", Gives: "-1",
	}}
}

func comparisons() []Function {
	return []Function{{
		Name: "=", Params: "value, value", result: compare, ReadsTimes: implied.Cast,
		Doc: "Equal. Beside a time, a string of the row that is no time counts as null", Example: "1 = 1.0", Gives: "TRUE",
	}, {
		Name: "<>", Params: "value, value", result: compare, ReadsTimes: implied.Cast,
		Doc: "Not equal; also `!=`", Example: "1 <> NULL", Gives: "NULL",
	}, {
		Name: "<", Params: "any, any", result: compareOrder,
		Doc: "Less. Strings are ordered by code point", Example: "'Z' < 'a'", Gives: "TRUE",
	}, {
		Name: "<=", Params: "any, any", result: compareOrder,
		Doc: "Less or equal", Example: "FALSE <= TRUE", Gives: "TRUE",
	}, {
		Name: ">", Params: "any, any", result: compareOrder,
		Doc:     "Greater. A string beside a time is read as a time",
		Example: "DATE '2026-02-01' > '2026-01-31'", Gives: "TRUE",
	}, {
		Name: ">=", Params: "any, any", result: compareOrder,
		Doc: "Greater or equal", Example: "2 >= 3", Gives: "FALSE",
	}}
}

func predicates() []Function {
	return []Function{{
		Name: "AND", Params: "boolean, boolean", result: gives(types.Boolean),
		Doc: "False if either side is false", Example: "NULL AND FALSE", Gives: "FALSE",
	}, {
		Name: "OR", Params: "boolean, boolean", result: gives(types.Boolean),
		Doc: "True if either side is true", Example: "NULL OR TRUE", Gives: "TRUE",
	}, {
		Name: "NOT", Params: "boolean", result: gives(types.Boolean),
		Doc: "The opposite", Example: "NOT NULL", Gives: "NULL",
	}, {
		Name: "IS NULL", Params: "value", result: gives(types.Boolean),
		Doc: "Never null", Example: "NULL IS NULL", Gives: "TRUE",
	}, {
		Name: "IS TRUE", Params: "boolean", result: gives(types.Boolean),
		Doc: "Never null", Example: "NULL IS TRUE", Gives: "FALSE",
	}, {
		Name: "IS FALSE", Params: "boolean", result: gives(types.Boolean),
		Doc: "Never null", Example: "NULL IS NOT FALSE", Gives: "TRUE",
	}, {
		Name: "IS DISTINCT FROM", Params: "value, value", result: compare,
		Doc: "Not equal, where null equals null", Example: "1 IS DISTINCT FROM NULL", Gives: "TRUE",
	}, {
		Name: "IN", Params: "value, value...", result: compareList,
		Doc: "`=` with each element, joined by `OR`", Example: "1 IN (2, NULL)", Gives: "NULL",
	}, {
		Name: "BETWEEN", Params: "any, any, any", result: compareOrder,
		Doc: "`>=` and `<=`, joined by `AND`", Example: "5 BETWEEN NULL AND 4", Gives: "FALSE",
	}, {
		Name: "LIKE", Params: "string, string, ['literal']", result: gives(types.Boolean),
		Doc: "`%` matches any text, and `_` one character", Example: "'5%' LIKE '_!%' ESCAPE '!'", Gives: "TRUE",
	}, {
		Name: "ILIKE", Params: "string, string, ['literal']", result: gives(types.Boolean),
		Doc: "`LIKE` in any case", Example: "'Tea' ILIKE 't%'", Gives: "TRUE",
	}, {
		Name: "SIMILAR TO", Params: "string, string, ['literal']", result: gives(types.Boolean),
		Doc:     "`LIKE` with the classes, groups, alternatives, repetitions and dot of a regular expression",
		Example: "'404 gone' SIMILAR TO '4[0-9]{2}%'", Gives: "TRUE",
	}, {
		Name: "IS JSON", Params: "string, 'literal'", result: gives(types.Boolean),
		Doc:     "Whether a string is JSON. `OBJECT`, `ARRAY` or `SCALAR` may follow. Never null",
		Example: "'[1]' IS JSON OBJECT", Gives: "FALSE",
	}, {
		Name: "OVERLAPS", Params: "temporal, operand, temporal, operand", result: gives(types.Boolean),
		Doc:     "Whether two periods have a moment in common. A period includes both ends",
		Example: "(DATE '2026-05-01', INTERVAL '2' DAY) OVERLAPS (DATE '2026-05-03', DATE '2026-05-09')", Gives: "TRUE",
	}}
}

// selectors returns the operators that pick a value. "CASE" is the form with conditions, and "CASE
// OF" is CASE x WHEN value THEN ...
func selectors() []Function {
	return []Function{{
		Name: "CASE", Params: "value...", result: choice(0, conditions),
		Doc:     "The first branch whose condition is true. No other is computed",
		Example: "CASE WHEN 1 > 2 THEN 1 / 0 ELSE 7 END", Gives: "7",
	}, {
		Name: "CASE OF", Params: "value...", result: choice(1, compare),
		Doc: "The first branch with an equal value", Example: "CASE 2 WHEN 1 THEN 'a' WHEN 2 THEN 'b' END", Gives: "b",
	}, {
		Name: "->>", Params: "string, string", result: gives(types.String),
		Doc: "A member of a JSON object, or null", Example: `'{"a":{"b":1}}' ->> 'a' ->> 'b'`, Gives: "1",
	}}
}

func choices() Group {
	return Group{"Choice", "", []Function{{
		Name: "COALESCE", Params: "value...", result: unify,
		Doc:     "The first argument that is not null. Later ones are not computed",
		Example: "COALESCE(NULL, 1, 2.5)", Gives: "1.0",
	}, {
		Name: "NULLIF", Params: "value, value", result: nullIf,
		Doc: "Null if both are equal, and otherwise the first", Example: "NULLIF(1, NULL)", Gives: "1",
	}, {
		Name: "IF", Params: "boolean, value, value", result: choice(0, conditions),
		Doc: "A `CASE` with one condition", Example: "IF(NULL, 'a', 'b')", Gives: "b",
	}, {
		Name: "GREATEST", Params: "any...", result: unify,
		Doc: "The greatest argument", Example: "GREATEST(1, 3, 2)", Gives: "3",
	}, {
		Name: "LEAST", Params: "any...", result: unify,
		Doc: "The least argument", Example: "LEAST(1, NULL)", Gives: "NULL",
	}}}
}

// compareOrder is the type rule of <, <=, >, >= and BETWEEN, which can compare a string with a
// number. A string that is compared with an integer or a decimal is not converted, because a cast
// would lose digits. The evaluator reads the exact number from the string instead.
func compareOrder(args []Arg) (types.Type, error) {
	isString := func(a Arg) bool { return a.Type.Kind == types.String }
	number, err := unify(slices.DeleteFunc(slices.Clone(args), isString))
	switch {
	// This is no mix of strings and numbers, so the usual rule applies.
	case err != nil, !number.IsNumber(), !slices.ContainsFunc(args, isString):
		return compare(args)
	// Strings that are compared with a DOUBLE are converted to DOUBLE.
	case number.Kind == types.Double:
		convertEach(args, is(types.String), number)
		return compare(args)
	case isString(args[0]) && slices.ContainsFunc(args[1:], isString):
		return number, errTypes // one bound of BETWEEN would be text, and the other a number
	}
	return types.Of(types.Boolean), nil
}

// compareList is the rule of x IN (list), where x is the first argument. If x is a string, the
// numbers in the list are compared as text. If x is a number, the strings are read as numbers.
func compareList(args []Arg) (types.Type, error) {
	if args[0].Type.Kind == types.String {
		convertEach(args, types.Type.IsNumber, args[0].Type)
	}
	return compareOrder(args)
}

func convertEach(args []Arg, selects func(types.Type) bool, to types.Type) {
	for i := range args {
		if selects(args[i].Type) {
			args[i].Type = to
		}
	}
}
