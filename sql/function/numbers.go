package function

import "github.com/weirstream/weir/internal/facts/types"

func numbers() Group {
	const doc = "A result that is [NaN or infinite](sql.md#nan-and-infinity) is a record error, unless an argument is too."
	return Group{"Numbers", doc, []Function{{
		Name: "ABS", Params: "number or interval", result: likeFirst,
		Doc: "The magnitude", Example: "ABS(-1.50)", Gives: "1.50",
	}, {
		Name: "SIGN", Params: "number", result: sign,
		Doc: "-1, 0 or 1", Example: "SIGN(-8)", Gives: "-1",
	}, {
		Name: "ROUND", Params: "number, [int]", result: round,
		Doc:     "Rounds to a number of places from -38 to 38, and a tie away from zero",
		Example: "ROUND(-2.675, 2)", Gives: "-2.68",
	}, {
		Name: "TRUNCATE", Params: "number, [int]", result: round,
		Doc: "Cuts off the digits after a number of places", Example: "TRUNCATE(-2.679, 2)", Gives: "-2.67",
	}, {
		Name: "FLOOR", Params: "any, [unit]", result: floor,
		Doc:     "Rounds a number or a time down. A week starts on Sunday",
		Example: "FLOOR(DATE '2026-05-17' TO QUARTER)", Gives: "2026-04-01",
	}, {
		Name: "DATE_TRUNC", Params: "unit, temporal", result: dateTrunc,
		Doc:     "Rounds a time down as `FLOOR` does, but a week starts on Monday",
		Example: "DATE_TRUNC('week', DATE '2026-05-17')", Gives: "2026-05-11",
	}, {
		Name: "CEIL", Params: "any, [unit]", result: floor,
		Doc: "Rounds a number or a time up", Example: "CEIL(9.1)", Gives: "10",
	}, {
		Name: "POWER", Params: "number, number", result: doubles,
		Doc: "The power", Example: "POWER(2, 10)", Gives: "1024.0",
	}, {
		Name: "SQRT", Params: "number", result: doubles,
		Doc: "The square root", Example: "SQRT(2.25)", Gives: "1.5",
	}, {
		Name: "E", Params: "", result: gives(types.Double),
		Doc: "Euler's number", Example: "E()", Gives: "2.718281828459045",
	}, {
		Name: "EXP", Params: "number", result: doubles,
		Doc: "The power of e", Example: "EXP(0)", Gives: "1.0",
	}, {
		Name: "LN", Params: "number", result: doubles,
		Doc: "The natural logarithm", Example: "LN(1)", Gives: "0.0",
	}, {
		Name: "LOG", Params: "number, [number]", result: doubles,
		Doc:     "The natural logarithm, or that to the base in the first of two arguments",
		Example: "LOG(2, 4)", Gives: "2.0",
	}, {
		Name: "LOG2", Params: "number", result: doubles,
		Doc: "The binary logarithm", Example: "LOG2(8)", Gives: "3.0",
	}, {
		Name: "LOG10", Params: "number", result: doubles,
		Doc: "The decimal logarithm", Example: "LOG10(100)", Gives: "2.0",
	}}}
}

func trigonometry() Group {
	const doc = "Angles are in radians. Each result is a `DOUBLE`."
	return Group{"Trigonometry", doc, []Function{{
		Name: "PI", Params: "", result: gives(types.Double),
		Doc: "The number π", Example: "PI()", Gives: "3.141592653589793",
	}, {
		Name: "DEGREES", Params: "number", result: doubles,
		Doc: "Converts radians to degrees", Example: "DEGREES(PI())", Gives: "180.0",
	}, {
		Name: "RADIANS", Params: "number", result: doubles,
		Doc: "Converts degrees to radians", Example: "RADIANS(180) / PI()", Gives: "1.0",
	}, {
		Name: "SIN", Params: "number", result: doubles,
		Doc: "The sine", Example: "SIN(0)", Gives: "0.0",
	}, {
		Name: "COS", Params: "number", result: doubles,
		Doc: "The cosine", Example: "COS(0)", Gives: "1.0",
	}, {
		Name: "TAN", Params: "number", result: doubles,
		Doc: "The tangent", Example: "ROUND(TAN(1), 3)", Gives: "1.557",
	}, {
		Name: "COT", Params: "number", result: doubles,
		Doc: "The cotangent", Example: "ROUND(COT(1), 3)", Gives: "0.642",
	}, {
		Name: "ASIN", Params: "number", result: doubles,
		Doc: "The arc sine", Example: "DEGREES(ASIN(1))", Gives: "90.0",
	}, {
		Name: "ACOS", Params: "number", result: doubles,
		Doc: "The arc cosine", Example: "ACOS(1)", Gives: "0.0",
	}, {
		Name: "ATAN", Params: "number", result: doubles,
		Doc: "The arc tangent", Example: "DEGREES(ATAN(1))", Gives: "45.0",
	}, {
		Name: "ATAN2", Params: "number, number", result: doubles,
		Doc: "The angle of the point with the coordinates y and x", Example: "DEGREES(ATAN2(1, 0))", Gives: "90.0",
	}, {
		Name: "SINH", Params: "number", result: doubles,
		Doc: "The hyperbolic sine", Example: "SINH(0)", Gives: "0.0",
	}, {
		Name: "COSH", Params: "number", result: doubles,
		Doc: "The hyperbolic cosine", Example: "COSH(0)", Gives: "1.0",
	}, {
		Name: "TANH", Params: "number", result: doubles,
		Doc: "The hyperbolic tangent", Example: "TANH(100)", Gives: "1.0",
	}}}
}

// withCarry returns the type of ROUND(x, places) if x has the type t and places is no literal. A
// DECIMAL gets one more whole digit, because 9.99 may round to 10.00.
func withCarry(t types.Type) types.Type {
	if t.Kind == types.Decimal {
		t.Precision = min(t.Precision+1, types.MaxPrecision)
	}
	return t
}
