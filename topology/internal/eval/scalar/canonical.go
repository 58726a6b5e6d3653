package scalar

import (
	"fmt"
	"strconv"
)

// Canonical returns a text that does not depend on how the expression is spelled. Two expressions
// over the same input with equal texts give the same value for each record, and fail for the same
// records. The text leaves out e.Type. It is never stored, so its form may change.
func (e Expr) Canonical() string { return string(e.Root.appendText(nil, false)) }

// appendText implements Node. total and value.total get different texts only below an Opaque,
// because only expr's machine treats them differently.
func (c Column) appendText(text []byte, opaque bool) []byte {
	text = fmt.Appendf(text, "%s:%s", c.Type, c.Kind)
	if opaque && c.ViaValue {
		text = append(text, ":value"...)
	}
	for _, step := range c.Path {
		if step.Optional {
			text = append(text, '?')
		}
		text = strconv.AppendQuote(append(text, '.'), step.Name)
	}
	return text
}

func (c Const) appendText(text []byte, _ bool) []byte {
	return fmt.Appendf(text, "%s:%q", c.Type, c.Text)
}

func (c Call) appendText(text []byte, opaque bool) []byte {
	text = append(append(text, '('), c.Fn...)
	for _, arg := range c.Args {
		text = arg.appendText(append(text, ' '), opaque)
	}
	return append(text, ')')
}

func (o Opaque) appendText(text []byte, _ bool) []byte {
	return append(o.Syntax.appendText(append(text, '{'), true), '}')
}
