package function

// Group is a section of docs/reference/sql-functions.md.
type Group struct {
	Title, Doc string
	Functions  []Function
}

// All returns every function. The first group has the operators.
func All() []Group {
	return []Group{operators(), choices(), numbers(), texts(), times(), nested(), documents(), shared(), aggregates(), generated()}
}

// aliases maps the other names of functions to those in All.
var aliases = map[string]string{
	"||": "CONCAT", "MOD": "%", "IFNULL": "COALESCE", "SUBSTR": "SUBSTRING", "CEILING": "CEIL", "CHARACTER_LENGTH": "CHAR_LENGTH",
	"CURRENT_TIMESTAMP": "NOW",
	"GROUPING_ID":       "GROUPING", "STDDEV": "STDDEV_SAMP", "VARIANCE": "VAR_SAMP",
}

// missing has advice for the functions that Weir lacks, under their names with spaces between.
var missing = map[string]string{
	"RAND RAND_INTEGER RANDOM UUID": "a replay must give the same result, so use hashBucket or uuid5",

	"PROCTIME CURRENT_TIME LOCALTIME": "declare a column " +
		"TIMESTAMP_LTZ(3) METADATA FROM 'timestamp' for the time of the record",

	"COLLECT":    "use ARRAY_AGG",
	"LENGTH LEN": "use CHAR_LENGTH",
	"DATE_TRUNC": "use FLOOR(time TO unit)",
}
