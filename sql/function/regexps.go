package function

import "github.com/weirstream/weir/internal/facts/types"

func regexps() Group {
	const doc = "Patterns have RE2 syntax and at most 4 KiB. More than 100,000 matches are a record error."
	return Group{"Regular expressions", doc, []Function{{
		Name: "REGEXP", Params: "string, string", result: gives(types.Boolean),
		Doc: "Whether the pattern matches a part", Example: `REGEXP('a17', '\d+')`, Gives: "TRUE",
	}, {
		Name: "REGEXP_EXTRACT", Params: "string, string, [int]", result: gives(types.String),
		Doc: "The first match or a group of it, or null", Example: `REGEXP_EXTRACT('a17', '(\d)\d')`, Gives: "17",
	}, {
		Name: "REGEXP_REPLACE", Params: "string, string, string", result: gives(types.String),
		Doc:     "Replaces each match by plain text. `regexReplace` takes groups",
		Example: `REGEXP_REPLACE('a17', '\d', '$')`, Gives: "a$$",
	}, {
		Name: "REGEXP_SUBSTR", Params: "string, string", result: gives(types.String),
		Doc: "The first match, or null", Example: `REGEXP_SUBSTR('a17', '\d+')`, Gives: "17",
	}, {
		Name: "REGEXP_INSTR", Params: "string, string", result: gives(types.Int),
		Doc: "The position of the first match, or 0", Example: `REGEXP_INSTR('a17', '\d')`, Gives: "2",
	}, {
		Name: "REGEXP_COUNT", Params: "string, string", result: gives(types.Int),
		Doc: "The number of matches", Example: `REGEXP_COUNT('a17', '\d')`, Gives: "2",
	}, {
		Name: "REGEXP_EXTRACT_ALL", Params: "string, string, [int]", result: split,
		Doc:     "Group 1 or another group of each match; null if the pattern lacks the group",
		Example: `REGEXP_EXTRACT_ALL('a1 b2', '(\w)\d')`, Gives: `["a","b"]`,
	}, {
		Name: "STR_TO_MAP", Params: "string, [string], [string]", result: stringMap,
		Doc:     "A map, with patterns for the separators. The defaults are `,` and `=`",
		Example: "STR_TO_MAP('a:1;b', ';', ':')", Gives: `{"a":"1","b":null}`,
	}}}
}

func stringMap([]Arg) (types.Type, error) { return mapOf(types.Of(types.String)), nil }
