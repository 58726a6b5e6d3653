package function

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
)

// Lack is a group of functions that Flink or another dialect has, and Weir lacks.
type Lack struct {
	// Names lists the functions, separated by spaces. Advice is what the error tells the user to do.
	Names, Advice string
	// Example is an expression to write in place of a call. It may be empty.
	Example string
}

// Lacks lists functions that Weir refuses with advice. [Foreign] lists more of them, from ksqlDB and
// other systems.
func Lacks() []Lack {
	return []Lack{
		{"RANDOM", "use the name that Flink has", "RAND()"},
		{"IS_VARIANT_NULL", "the null of JSON is NULL, so ask whether the member exists",
			"VARIANT_EXISTS(PARSE_JSON(s), '$.a')"},
		{"OBJECT_OF OBJECT_UPDATE", "use a row", "NAMED_ROW('id', id)"},
		{"TYPEOF", "DESCRIBE in the shell shows the types of a view", ""},
		{"CURRENT_DATABASE", "write the name as a string", "'default_database'"},
		{"APPROX_COUNT_DISTINCT", "count exactly", "COUNT(DISTINCT id)"},
		{"SINGLE_VALUE", "use another aggregate", "MAX(id)"},
		{"GROUP_ID", "list each grouping set once, and tell the sets apart with GROUPING", ""},
		{"HASH_CODE", "use a hash with other values", "hashBucket(s, 100)"},
		{"SOURCE_WATERMARK", "write the time column minus an INTERVAL", ""},
		{"ML_PREDICT ML_EVALUATE VECTOR_SEARCH", "call your service through CREATE FUNCTION", ""},
		{"LENGTH LEN", "use CHAR_LENGTH", ""},
		{"REGEXP_SPLIT_TO_ARRAY", "split at a fixed separator", "SPLIT(REGEXP_REPLACE(s, ' +', ' '), ' ')"},
	}
}

// Missing returns what to write in place of a known function that Weir lacks, and otherwise "".
func Missing(name string) string {
	// PROCTIME() is in no Group, because the checker handles its valid uses by itself. This is the
	// advice for any other use.
	if name == "PROCTIME" {
		return "declare a column TIMESTAMP_LTZ(3) METADATA FROM 'timestamp' for the time of the record"
	}

	for _, lack := range slices.Concat(Lacks(), Foreign()) {
		if !slices.Contains(strings.Fields(lack.Names), name) {
			continue
		}
		if lack.Example == "" {
			return lack.Advice
		}
		return lack.Advice + ", as in " + lack.Example
	}
	return ""
}

// Hint returns ", did you mean NAME?" for an unknown function, or "". A similar name often has
// another meaning: COVAR_POP is not VAR_POP. So Hint corrects only one keystroke in a name of four
// or more letters, and never suggests an operator. A real function of another system that is only
// one keystroke from one of Weir belongs in Foreign, which gives it proper advice.
func Hint(name string) string {
	const shortest = 4
	hidden := operators().Functions
	candidates := slices.DeleteFunc(Callable(), func(known string) bool {
		return slices.ContainsFunc(hidden, func(f Function) bool { return f.Name == known })
	})

	if meant := nearest.Typo(name, candidates); meant != "" && len(name) >= shortest {
		return ", did you mean " + meant + "?"
	}
	return ""
}
