// Package jsonschema is the JSON Schema format: drafts 4 to 2020-12, and draft 7 by default.
//
// A payload is JSON already, so the decoder only checks its syntax, converts the decimals of Kafka
// Connect, and copies it. The encoder fits each value to the schema (fit.go), and validates it. No
// number passes through a float.
//
// "The library" is the imported validator. Types, comparisons and derived schemas work on variants.
// A variant is one way to satisfy a schema, with one choice from each oneOf and anyOf (variant.go).
// The Go type named "all" is a list of schemas that a value must all satisfy. An object is closed
// if it allows only its declared properties, and otherwise has open content.
package jsonschema

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	validator "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/report/clip"
)

// Format reads JSON Schema documents.
var Format schema.Format = format{}

type format struct{}

// maxQuotedBytes limits how much of a path, a name or a message of the library an error quotes.
const maxQuotedBytes = 400

// Parse implements schema.Format.
func (format) Parse(source schema.Source) (schema.Schema, error) {
	docs, err := newDocuments(source)
	if err != nil {
		return nil, err
	}
	var p patterns
	c := validator.NewCompiler()
	c.DefaultDraft(validator.Draft7)
	c.UseLoader(docs)
	c.UseRegexpEngine(p.compile)
	root, err := c.Compile(rootURL)
	if load, ok := errors.AsType[*validator.LoadURLError](err); ok {
		return nil, load.Err
	}
	if err != nil {
		text := strings.NewReplacer(rootURL, "", baseURL, "", "\n", " ").Replace(err.Error())
		return nil, fmt.Errorf("not a valid JSON Schema: %s", clip.Middle(strings.TrimPrefix(text, `"#" `), maxQuotedBytes))
	}
	p.compiled = true
	return &parsed{root: root, texts: docs.texts, badPattern: p.unsupported}, nil
}

// patterns compiles the regular expressions of a schema. Go's regexp lacks lookaround and
// backreferences. A schema that has those can still be read, because only the encoder validates
// values.
type patterns struct {
	// compiled is true once the schema is compiled. Later calls of compile check values of the
	// format "regex". unsupported is the error for a pattern of the schema that Go cannot compile.
	compiled    bool
	unsupported error
}

// escapes matches an escape sequence, and captures the digits of \uXXXX, which Go spells \x{XXXX}.
var escapes = regexp.MustCompile(`\\(?:u([[:xdigit:]]{4})|.)`)

// compile is the library's regexp engine. It notes an unsupported pattern of the schema in
// p.unsupported, and replaces it by one that matches everything.
func (p *patterns) compile(pattern string) (validator.Regexp, error) {
	re, err := regexp.Compile(escapes.ReplaceAllStringFunc(pattern, func(escape string) string {
		if digits := escapes.FindStringSubmatch(escape)[1]; digits != "" {
			return `\x{` + digits + `}`
		}
		return escape
	}))
	if err == nil || p.compiled {
		return re, err
	}
	p.unsupported = fmt.Errorf("values cannot be checked against the pattern %q; write it in RE2 syntax, "+
		"without lookaround or backreferences", clip.Middle(pattern, maxQuotedBytes))
	return regexp.Compile("")
}

// parsed implements schema.Schema.
type parsed struct {
	root  *validator.Schema
	texts texts
	// badPattern is patterns.unsupported. If it is not nil, NewEncoder fails with it.
	badPattern error
}

// At implements schema.Schema.
func (p *parsed) At([]int) (schema.Message, error) { return p.message(p.root), nil }

// Named implements schema.Schema. The names are the titles of the schema and of its alternatives. A
// name also matches the end of a title after a dot, if only one title ends that way. If the schema
// has no title at all, every name selects its root.
func (p *parsed) Named(name string) (schema.Message, error) {
	if name == "" {
		return p.At(nil)
	}
	root := target(p.root)
	var titles []string
	var matches []*validator.Schema
	for _, s := range slices.Concat([]*validator.Schema{p.root}, root.OneOf, root.AnyOf) {
		title := p.title(s)
		if title == name {
			return p.message(s), nil
		}
		if strings.HasSuffix(title, "."+name) {
			matches = append(matches, s)
		}
		if title != "" {
			titles = append(titles, title)
		}
	}
	switch {
	case len(titles) == 0:
		return p.At(nil)
	case len(matches) == 1:
		return p.message(matches[0]), nil
	}
	return nil, fmt.Errorf("the schema has no single title %s; it has %s",
		name, clip.Middle(strings.Join(titles, ", "), maxQuotedBytes))
}

// references returns s and the chain of schemas that it leads to with $ref.
func references(s *validator.Schema) (chain []*validator.Schema) {
	for ; s != nil && !slices.Contains(chain, s); s = s.Ref {
		chain = append(chain, s)
	}
	return chain
}

// target returns the last schema in the chain of $ref that starts at s.
func target(s *validator.Schema) *validator.Schema {
	chain := references(s)
	return chain[len(chain)-1]
}

func (p *parsed) title(s *validator.Schema) string {
	return unquoted(p.texts.keyword(references(s), "title"))
}

// message implements schema.Message.
type message struct {
	*parsed
	selected *validator.Schema
	typ      func() *schema.Type
	outline  func() *outline
	// view has the columns of a table, which only an encoder and Refuses need.
	view schema.View
}

func (p *parsed) message(s *validator.Schema) *message {
	m := &message{parsed: p, selected: s}
	m.typ = sync.OnceValue(func() *schema.Type { return m.newWalker().typeOf(all{s}, 0) })
	m.outline = sync.OnceValue(func() *outline { return p.outlineOf(s) })
	return m
}

// As implements schema.Adaptable.
func (m *message) As(v schema.View) schema.Message {
	bound := *m
	bound.view = v
	return &bound
}

// Name implements schema.Message.
func (m *message) Name() string { return m.title(m.selected) }

// Indexes implements schema.Message.
func (m *message) Indexes() []int { return nil }

// Type implements schema.Message.
func (m *message) Type() *schema.Type { return m.typ() }
