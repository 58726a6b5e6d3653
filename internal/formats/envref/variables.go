package envref

import "strings"

// Variable is an environment variable whose value has become a part of an expression.
type Variable struct {
	Name, Value string
	// Spliced is true if the value has replaced a reference in the text of the expression, and so may
	// be a part of a literal. Otherwise the value is a whole literal.
	Spliced bool
}

// Variables lets a message name the variable that a literal comes from.
type Variables []Variable

// In returns the variables that a text refers to.
func In(text string) (all Variables) {
	for _, ref := range Pattern.FindAllString(text, -1) {
		if m := variableIn.FindStringSubmatch(ref); m != nil {
			value, _ := Expand(ref) // the caller reports an unset variable
			all = append(all, Variable{Name: m[1], Value: value, Spliced: true})
		}
	}
	return all
}

// Behind returns the names of the variables that a string literal may come from.
func (all Variables) Behind(literal string) (names []string) {
	for _, v := range all {
		if v.Value == literal || v.Spliced && strings.Contains(literal, v.Value) {
			names = append(names, v.Name)
		}
	}
	return names
}
