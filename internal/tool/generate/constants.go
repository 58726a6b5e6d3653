package generate

import (
	"regexp"
	"slices"
	"strconv"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// constants holds, by field name, values that satisfy the comparisons in a pipeline. Without them,
// no generated record would pass a filter such as status == 200.
//
// They are found by pattern and not by parsing. A wrong guess only changes the generated values.
type constants struct {
	texts   map[string][]string
	numbers map[string][]float64
}

var (
	identifier = regexp.MustCompile(`[A-Za-z_]\w*`)
	literal    = regexp.MustCompile(`"[^"\\]*"|'[^'\\]*'|-?\d{1,15}(?:\.\d+)?`)
	comparison = regexp.MustCompile(`(` + identifier.String() + `)\s*(==|[<>]=?|\b(?:in|contains|startsWith|endsWith))\s*` +
		`(\[[^\]]*\]|` + literal.String() + `)`)
)

func constantsOf(spec *topology.Spec) constants {
	c := constants{map[string][]string{}, map[string][]float64{}}
	for _, o := range spec.Operators {
		c.add(o.Filter)
		for _, named := range slices.Concat(o.Map, o.Aggregate) {
			c.add(named.Text)
		}
		c.addArgs(o.Args)
	}
	return c
}

func (c constants) addArgs(args []verb.Arg) {
	for _, a := range args {
		c.add(a.Text)
		c.addArgs(a.Items)
	}
}

func (c constants) add(expression string) {
	for _, m := range comparison.FindAllStringSubmatch(expression, -1) {
		field, operator := m[1], m[2]
		for _, text := range literal.FindAllString(m[3], -1) {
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
}
