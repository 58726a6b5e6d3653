package expression

import (
	"regexp"
	"strings"
)

// expr words its errors in Go's types. The patterns here match whole messages of known forms, so a
// text that a message quotes from a record stays unchanged.

const goTypePattern = `(?:\*|\[\]|map\[(?:string|interface \{\})\])*(?:interface ` +
	`\{\}|<nil>|\b(?:time|json|row)\.[A-Z]\w+|` +
	`\b(?:nil|unknown|invalid|string|bool|u?int\d*|float64|slice|map|struct)\b)`

var goTypes = regexp.MustCompile(goTypePattern)

// rewording replaces a message that matches a pattern, in which TYPE stands for a Go type. with
// makes the new message from the submatches: groups[1] is the text of the first parenthesis, and so
// on.
type rewording struct {
	pattern *regexp.Regexp
	with    func(groups []string) string
}

func reword(pattern string, with func(groups []string) string) rewording {
	return rewording{regexp.MustCompile(`(?s)^(?:` + strings.ReplaceAll(pattern, "TYPE", goTypePattern) + `)$`), with}
}

func fixed(message string) func([]string) string { return func([]string) string { return message } }

// rewordings are tried in order, and the first match applies. The last one keeps the wording of
// expr, and only renames the types.
var rewordings = []rewording{
	reword(`interface conversion: interface \{\} is (TYPE), not (TYPE)`, func(g []string) string {
		return "a value is of type " + typeName(g[1]) + ", want " + typeName(g[2])
	}),
	reword(`cannot fetch (.*) from (TYPE)`, func(g []string) string {
		if g[1] == "<nil>" || strings.HasPrefix(g[1], "[") || strings.HasPrefix(g[1], "map[") {
			return "a value of type " + typeName(g[2]) + " has no such field or element"
		}
		return "a value of type " + typeName(g[2]) + " has no field " + g[1]
	}),
	reword(`invalid operation: (TYPE) (\S+) (TYPE)`, func(g []string) string {
		return g[2] + " is not defined for values of type " + typeName(g[1]) + " and " + typeName(g[3])
	}),
	reword(`invalid operation: (int|int64|float|bool)\((TYPE)\)`, func(g []string) string {
		return "a value is of type " + typeName(g[2]) + ", want " + typeName(g[1])
	}),
	reword(`invalid operation: (?:int|float)\((.*)\)`, func(g []string) string {
		return `the string "` + g[1] + `" is not a number of that type`
	}),
	reword(`cannot slice .*`, fixed("only a string or a list can be sliced")),
	reword(`(?:runtime error: )?hash of unhashable type.*`, fixed("a list or an object cannot be a key")),
	reword(`invalid pair.*`, fixed("an element is not a list of a name and a value")),
	reword(`reflect.*|.*%!s\(.*`, fixed("a value has the wrong type")),
	reword(`((?:invalid (?:operation|argument)|cannot (?:use|concat|take|get|transform|reverse|flatten|uniq)|builtin `+
		`\w+ takes only|non-bool expression|`+
		`non-integer slice index|predicate should return|array elements can|sort(?:By)? order argument|operator "in" `+
		`not defined|type)\b)(.*)`,
		func(g []string) string { return g[1] + renameTypes(g[2]) }),
}

// inOwnTerms returns a message of expr with the names that types have in a pipeline file.
func inOwnTerms(message string) string {
	for _, r := range rewordings {
		if groups := r.pattern.FindStringSubmatch(message); groups != nil {
			return r.with(groups)
		}
	}
	return message
}

// lastName finds the name of a function or a member at the end of a message, which is not a type.
var lastName = regexp.MustCompile(` (to call|has no field|has no method) .*$|$`)

func renameTypes(text string) string {
	end := lastName.FindStringIndex(text)[0]
	return goTypes.ReplaceAllStringFunc(text[:end], typeName) + strings.TrimRight(text[end:], " ")
}

// typeName returns the name of a Go type, or of its reflect.Kind, in the expression language.
func typeName(goType string) string {
	switch {
	case goType == "[]uint8": // the operator matches also takes bytes
		return "string"
	case strings.HasPrefix(goType, "[]"), goType == "slice":
		return "list"
	case strings.HasPrefix(goType, "map"):
		return "object"
	case strings.HasPrefix(goType, "time."), strings.HasPrefix(goType, "*time."):
		return strings.NewReplacer("Location", "time zone", "Time", "time", "Duration", "duration").
			Replace(strings.TrimPrefix(goType, "*")[len("time."):])
	}
	switch goType {
	case "<nil>", "nil", "invalid":
		return "null"
	case "interface {}", "unknown":
		return "any"
	case "float64", "row.Literal":
		return "float"
	case "row.DecimalNumber":
		return "decimal"
	case "struct":
		return "number or time"
	case "json.Number", "int64", "uint8":
		return "int"
	}
	return goType
}
