package generate

import (
	"regexp"
	"strconv"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology"
)

// constants holds, by field name, values that satisfy the comparisons in a pipeline. Without them,
// no generated record would pass a filter such as status == 200.
//
// They are found by pattern and not by parsing. A wrong guess only changes the generated values.
type constants struct {
	texts   map[string][]string
	numbers map[string][]float64
	// parsedAs has, for a string field that SQL converts, the type to which it does. epochUnits
	// has, for a number field that SQL converts to a time, its unit. Generated values must survive
	// those conversions.
	parsedAs   map[string]*schema.Type
	epochUnits map[string]string
	// origins maps the new name of a field that SQL has renamed to its name in the source.
	origins map[string]string
}

var (
	identifier = regexp.MustCompile(`[A-Za-z_]\w*`)
	literal    = regexp.MustCompile(`"[^"\\]*"|'[^'\\]*'|-?\d{1,15}(?:\.\d+)?`)
	comparison = regexp.MustCompile(`(` + identifier.String() +
		`)\s*(==|[<>]=?|\b(?:in|contains|startsWith|endsWith))\s*` +
		`(\[[^\]]*\]|` + literal.String() + `)`)
)

// constantsOf collects the constants from the expressions of all operators, and from those that
// give the sources their event times.
func constantsOf(spec *topology.Spec) constants {
	c := constants{
		texts: map[string][]string{}, numbers: map[string][]float64{}, parsedAs: map[string]*schema.Type{},
		epochUnits: map[string]string{}, origins: map[string]string{},
	}
	for _, s := range spec.Sources {
		c.addSQL(s.Time.Get("from").Text)
	}
	for _, o := range spec.Operators {
		for _, text := range expressionsOf(&o) {
			c.add(text)
			c.addSQL(text)
		}
		c.addCopies(o.Arg("map").Items)
	}
	return c
}

// add notes the comparisons of a field with a literal or a list, in an expression that is not SQL.
func (c constants) add(expression string) {
	for _, m := range comparison.FindAllStringSubmatch(expression, -1) {
		// The groups are the field, the operator and the operand.
		c.addLiterals(m[1], m[2], m[3])
	}
}

// addLiterals notes the strings and the numbers in the operand of a comparison. For an inequality
// it notes numbers a little beyond the bound, which satisfy the comparison.
func (c constants) addLiterals(field, operator, operand string) {
	for _, text := range literal.FindAllString(operand, -1) {
		switch n, err := strconv.ParseFloat(text, 64); {
		case err != nil:
			c.texts[field] = append(c.texts[field], text[1:len(text)-1])
		case operator[0] == '>':
			c.numbers[field] = append(c.numbers[field], n+1, n+2, n+5)
		case operator[0] == '<':
			c.numbers[field] = append(c.numbers[field], n-1, n-2, n-5)
		default:
			c.numbers[field] = append(c.numbers[field], n)
		}
	}
}
