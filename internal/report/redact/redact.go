// Package redact removes what may quote a record from the text of an error.
//
// The message of an expression, a decoder, a function or a service can contain keys and values. The
// log shows it, but a client without the HTTP token must not see it. The type of an error decides
// what is hidden, and never its words.
package redact

import "strings"

// Mark stands for the hidden part of a text.
const Mark = "[hidden without authorization: it may quote records]"

// Redacter is an error whose text may quote a record.
type Redacter interface {
	error
	// Redacted returns the text without anything that may come from a record.
	Redacted() string
}

// Error returns the text of err, with each Redacter that it wraps in its redacted form.
func Error(err error) string {
	text, found := err.Error(), redacters(err)
	var b strings.Builder
	for _, r := range found {
		before, after, intact := strings.Cut(text, r.Error())
		if !intact { // a wrapper has cut or quoted the text, so no part of its own is known to be safe
			return join(found)
		}
		b.WriteString(before + r.Redacted())
		text = after
	}
	return b.String() + text
}

func join(all []Redacter) string {
	texts := make([]string, len(all))
	for i, r := range all {
		texts[i] = r.Redacted()
	}
	return strings.Join(texts, "; ")
}

// redacters returns the outermost Redacters in the tree of err, in order.
func redacters(err error) (found []Redacter) {
	switch e := err.(type) { //nolint:errorlint // it walks the tree itself
	case Redacter:
		return []Redacter{e}
	case interface{ Unwrap() error }:
		return redacters(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, one := range e.Unwrap() {
			found = append(found, redacters(one)...)
		}
	}
	return found
}

// Wrap marks the whole text of err as private. Only the redacted forms of the Redacters that err
// wraps stay visible. Wrap returns nil for nil.
func Wrap(err error) error {
	if err == nil {
		return nil
	}
	return &privateError{err}
}

type privateError struct{ cause error }

func (e *privateError) Error() string { return e.cause.Error() }

func (e *privateError) Unwrap() error { return e.cause }

func (e *privateError) Redacted() string {
	if inner := redacters(e.cause); len(inner) > 0 {
		return join(inner)
	}
	return Mark
}

// Text returns an error with the text and the redacted text of err, which does not wrap err. Use it
// to quote an error that errors.Is and errors.As must not find.
func Text(err error) error { return &textError{err.Error(), Error(err)} }

type textError struct{ text, redacted string }

func (e *textError) Error() string { return e.text }

func (e *textError) Redacted() string { return e.redacted }
