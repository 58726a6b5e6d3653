package function

func numbers() Group {
	const doc = "A result that is infinite or not a number is a record error."
	return Group{"Numbers", doc, []Function{{
		Name: "ABS", Params: "number", result: likeFirst,
		Doc: "The magnitude", Example: "ABS(-1.50)", Gives: "1.50",
	}, {
		Name: "SIGN", Params: "number", result: sign,
		Doc: "-1, 0 or 1", Example: "SIGN(-8)", Gives: "-1",
	}, {
		Name: "ROUND", Params: "number, [int]", result: round,
		Doc:     "Rounds to a literal number of places, and a tie away from zero",
		Example: "ROUND(-2.675, 2)", Gives: "-2.68",
	}, {
		Name: "FLOOR", Params: "any, [unit]", result: floor,
		Doc:     "Rounds a number or a time down. A week starts on Sunday",
		Example: "FLOOR(DATE '2026-05-17' TO QUARTER)", Gives: "2026-04-01",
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
		Name: "EXP", Params: "number", result: doubles,
		Doc: "The power of e", Example: "EXP(0)", Gives: "1.0",
	}, {
		Name: "LN", Params: "number", result: doubles,
		Doc: "The natural logarithm", Example: "LN(1)", Gives: "0.0",
	}, {
		Name: "LOG10", Params: "number", result: doubles,
		Doc: "The decimal logarithm", Example: "LOG10(100)", Gives: "2.0",
	}}}
}
