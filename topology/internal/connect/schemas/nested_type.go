package schemas

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
)

var (
	// nestedTypeStart matches the beginning of a type with parts, and captures its kind.
	nestedTypeStart = regexp.MustCompile(`^\s*(list|map|record)\s*\(`)
	// scalarTypeText matches a name with its parameters, such as decimal(12,2). It matches the
	// empty text too, so it never fails.
	scalarTypeText = regexp.MustCompile(`^[^(),]*(\([^()]*\)?)?`)
	// memberNameText captures the name of a record's member, which may be in quotes.
	memberNameText = regexp.MustCompile(`^\s*(\w+|"(?:[^"\\]|\\.)*")\s`)
)

// ParseNested reads a type such as list(record(id int, "unit price" decimal(12,2))). leaf reads the
// types without parts.
func ParseNested(text string, leaf func(string) (*schema.Type, error)) (*schema.Type, error) {
	p := nestedParser{text: text, rest: text, leaf: leaf}
	t, err := p.parse(0)
	if err == nil && strings.TrimSpace(p.rest) != "" {
		return nil, p.expected("nothing more")
	}
	return t, err
}

// nestedParser parses one type by recursive descent. text is the whole type, and rest is the part
// that is not read yet.
type nestedParser struct {
	text, rest string
	leaf       func(string) (*schema.Type, error)
}

func (p *nestedParser) expected(what string) error {
	return fmt.Errorf("%q is not a type, expected %s after %q; "+
		"inside {...}, YAML needs quotes around a type with commas", p.text, what, strings.TrimSuffix(p.text, p.rest))
}

// take returns the submatches of pattern and moves past them, or returns nil.
func (p *nestedParser) take(pattern *regexp.Regexp) []string {
	found := pattern.FindStringSubmatch(p.rest)
	if found != nil {
		p.rest = p.rest[len(found[0]):]
	}
	return found
}

func (p *nestedParser) skip(token string) (found bool) {
	p.rest, found = strings.CutPrefix(strings.TrimLeft(p.rest, " \t\n"), token)
	return found
}

// parse reads one type. depth is the number of lists, maps and records around it.
func (p *nestedParser) parse(depth int) (t *schema.Type, err error) {
	switch start := p.take(nestedTypeStart); {
	case start == nil:
		return p.leaf(strings.TrimSpace(p.take(scalarTypeText)[0]))
	case depth >= schema.MaxDepth:
		return nil, fmt.Errorf("the type is nested more than %d levels deep", schema.MaxDepth)
	case start[1] == "record":
		t = &schema.Type{Kind: schema.Record}
		t.Fields, err = p.members(depth + 1)
	default:
		t = &schema.Type{Kind: map[string]schema.Kind{"list": schema.List, "map": schema.Map}[start[1]]}
		t.Element, err = p.parse(depth + 1)
	}

	if err == nil && !p.skip(")") {
		return nil, p.expected("a closing parenthesis")
	}
	return t, err
}

// members reads the members of a record, up to its closing parenthesis. Each is a name and a type.
func (p *nestedParser) members(depth int) (fields []schema.Field, err error) {
	for more := true; more; more = p.skip(",") {
		found := p.take(memberNameText)
		if found == nil {
			return nil, p.expected("a name, a space and a type")
		}

		f := schema.Field{Name: found[1]}
		if f.Name[0] == '"' {
			f.Name, err = strconv.Unquote(f.Name)
		}
		if err != nil || slices.ContainsFunc(fields, func(other schema.Field) bool { return other.Name == f.Name }) {
			return nil, fmt.Errorf("%q is not a type: the name %s is invalid or occurs twice", p.text, found[1])
		}

		f.Type, err = p.parse(depth)
		if err != nil {
			return nil, err
		}
		fields = append(fields, f)
	}
	return fields, nil
}
