package prose

import (
	"regexp"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
)

// An edit of one column should not count as a change of the others, so this file splits a stored
// description by column. "map id: id, net: max(a, b)" has the formulas id and max(a, b). The text
// has no escaping, so splitOutside skips the commas inside brackets and quotes.

// valuesOf reads the description of an input, such as "json values" or "the fields id int, name
// string". ok is false for any other text, and for an unknown type.
func valuesOf(text string) (v keyed.Values, ok bool) {
	list, isRow := strings.CutPrefix(text, "the fields ")
	if !isRow {
		v.Format, ok = strings.CutSuffix(text, " values")
		return v, ok
	}
	v.Format = "row"
	for column := range strings.SplitSeq(list, ", ") {
		space := strings.LastIndexByte(column, ' ')
		if _, known := row.ParseType(column[space+1:]); space <= 0 || !known {
			return v, false
		}
		v.Columns = append(v.Columns, [2]string{column[:space], column[space+1:]})
	}
	return v, true
}

// resultFields is the description of an operator, as computationOf returns it, split into one
// formula for each output field and a remainder.
type resultFields struct {
	// Formulas has the text that computes each named field. That of a dropped field is empty.
	Formulas map[string]string
	// Names lists those fields in their order.
	Names []string
	// Selection is the part that only decides which results exist: the interval of a join.
	Selection string
	// Rest is the remainder of the description, which may affect every field.
	Rest string
}

// fieldsOf divides the description of a map, a set, an aggregate, a join or an over. For any other
// description, and for one that it cannot divide with certainty, Rest is the whole computation. If
// a Go program has its own verb named over, the description need not have the built-in format, so
// it is not divided either.
func fieldsOf(o *blueprint.OperatorBlueprint, verbs *dag.Registry) resultFields {
	does, over := computationOf(o), o.StateKind == "over" && !verbs.Replaces("over")
	sections := splitOutside(does, "; ")
	if sections == nil {
		return resultFields{Rest: does}
	}
	// The first section has the verb and its entries. Each further section has options.
	name, body, _ := strings.Cut(sections[0], " ")
	f, ok := resultFields{Formulas: map[string]string{}, Rest: name}, false
	entries, options := splitOutside(body, ", "), sections[1:]
	switch name {
	case "map":
		ok = f.add(entries) && len(options) == 0
	case "set":
		ok = (body == "" || f.add(entries)) && f.drop(options)
		options = nil
	case "aggregate":
		ok = f.addAggregates(entries)
	case "over":
		ok = over && f.addSelected(entries)
	case "join":
		ok = f.addSelected(entries)
	}
	if !ok {
		return resultFields{Rest: does}
	}
	f.Rest += "; " + strings.Join(options, "; ")
	return f
}

// plainName matches the names that can be neither a path nor a part of an expression.
var plainName = regexp.MustCompile(`^[\pL\d_$-]+$`)

// add adds entries such as "total: a + b". It reports false for any other entry.
func (f *resultFields) add(entries []string) bool {
	for _, entry := range entries {
		name, formula, ok := strings.Cut(entry, ": ")
		if !ok || !f.put(name, formula) {
			return false
		}
	}
	return len(entries) > 0
}

// put adds a field. It reports false if the name is repeated, or is not a plain name.
func (f *resultFields) put(name, formula string) bool {
	_, twice := f.Formulas[name]
	f.Formulas[name] = formula
	f.Names = append(f.Names, name)
	return !twice && plainName.MatchString(name)
}

// drop adds the fields of options such as "drop: {a, b}". It reports false for any other option.
func (f *resultFields) drop(options []string) bool {
	for _, option := range options {
		names := section(option, "drop")
		for _, name := range names {
			if !f.put(name, "") {
				return false
			}
		}
		if names == nil {
			return false
		}
	}
	return true
}

// addAggregates adds the entries of an aggregate, such as "n: count()". Remarks at the end, such as
// "kept for 1h", have no colon and go to Rest. It reports whether it could read the entries.
func (f *resultFields) addAggregates(entries []string) bool {
	end := len(entries)
	for end > 0 && !strings.Contains(entries[end-1], ": ") {
		end--
	}
	f.Rest += ", " + strings.Join(entries[end:], ", ")
	return f.add(entries[:end])
}

// addSelected divides the entries of a join or an over: select has the fields, between goes to
// Selection, and all others go to Rest. It reports whether it could read the fields.
func (f *resultFields) addSelected(entries []string) bool {
	for _, entry := range entries {
		switch selected := section(entry, "select"); {
		case section(entry, "between") != nil:
			f.Selection += strings.Join(section(entry, "between"), ", ")
		case selected == nil:
			f.Rest += ", " + entry
		case !f.add(selected):
			return false
		}
	}
	return len(f.Formulas) > 0
}

// section returns the entries of a text such as "NAME: {a, b}", and nil for any other text.
func section(text, name string) []string {
	inner, opens := strings.CutPrefix(text, name+": {")
	inner, closes := strings.CutSuffix(inner, "}")
	if !opens || !closes {
		return nil
	}
	return splitOutside(inner, ", ")
}

// splitOutside splits text at each separator outside of brackets and quotes. It returns nil if those
// are not balanced, and for a text with a comment, in which they need not be.
func splitOutside(text, separator string) (parts []string) {
	start, depth := 0, 0
	for i := 0; i < len(text) && depth >= 0; i++ {
		switch rest := text[i:]; {
		case strings.HasPrefix(rest, "//"), strings.HasPrefix(rest, "/*"):
			return nil
		case strings.IndexByte("\"'`", text[i]) >= 0:
			i = closingQuote(text, i)
			if i >= len(text) {
				return nil
			}
		case strings.IndexByte("([{", text[i]) >= 0:
			depth++
		case strings.IndexByte(")]}", text[i]) >= 0:
			depth--
		case depth == 0 && strings.HasPrefix(rest, separator):
			parts, start = append(parts, text[start:i]), i+len(separator)
		}
	}
	if depth != 0 {
		return nil
	}
	return append(parts, text[start:])
}

// closingQuote returns the index of the quote that closes the one at open, or at least len(text).
func closingQuote(text string, open int) int {
	i := open + 1
	for ; i < len(text) && text[i] != text[open]; i++ {
		if text[i] == '\\' && text[open] != '`' {
			i++
		}
	}
	return i
}
