package function

// Group is a section of docs/reference/sql-functions.md.
type Group struct {
	Title, Doc string
	Functions  []Function
}

// All returns every function. The first group has the operators.
func All() []Group {
	return []Group{
		operators(), choices(), numbers(), trigonometry(), texts(), textEdits(), regexps(), encodings(), times(),
		nested(), arrayFunctions(), mapFunctions(), documents(), variants(), randomNumbers(), shared(), aggregates(),
		generated(),
	}
}

// aliases maps the other names of functions to those in All.
var aliases = map[string]string{
	"||": "CONCAT", "MOD": "%", "IFNULL": "COALESCE", "SUBSTR": "SUBSTRING", "CEILING": "CEIL",
	"CHARACTER_LENGTH":  "CHAR_LENGTH",
	"CURRENT_TIMESTAMP": "NOW", "CURRENT_ROW_TIMESTAMP": "NOW", "BTRIM": "TRIM",
	"GROUPING_ID": "GROUPING", "STDDEV": "STDDEV_SAMP", "VARIANCE": "VAR_SAMP",
}
