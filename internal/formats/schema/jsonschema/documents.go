package jsonschema

import (
	"bytes"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	validator "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/report/clip"
)

const (
	// baseURL is what relative references resolve against in a schema without an $id.
	baseURL = "schema:///"
	rootURL = baseURL + "(root)"
	// maxObjects bounds the JSON objects of a schema. The library's time grows with their square.
	maxObjects = 20000
	// maxLocationBytes bounds the URL and the JSON pointer of an object.
	maxLocationBytes = 4096
)

var errSchemaTooLarge = fmt.Errorf("the schema and its references have more than %d bytes or %d objects",
	schema.MaxSchemaBytes, maxObjects)

// documents is the library's only loader. It serves a schema and its references from memory.
type documents struct {
	source schema.Source
	// base is the URL against which the names of references resolve.
	base *url.URL
	// ids holds the $id of each reference.
	ids   []string
	texts texts
	// loaded is the number of bytes served.
	loaded int
}

// newDocuments returns the loader of source. The schema's $id, if it has one, gives the base URL.
func newDocuments(source schema.Source) (*documents, error) {
	d := &documents{source: source, texts: texts{}}
	size := len(source.Text)
	for _, r := range source.References {
		size, d.ids = size+len(r.Text), append(d.ids, idOf(r.Text))
	}
	if size > schema.MaxSchemaBytes {
		return nil, errSchemaTooLarge
	}
	// A schema may refer to itself by its name.
	if source.Name != "" {
		d.source.References, d.ids = append(slices.Clip(source.References), source), append(d.ids, "")
	}
	var err error
	if d.base, err = url.Parse(rootURL); err == nil {
		d.base, err = d.base.Parse(idOf(source.Text))
	}
	return d, err
}

// idOf returns the $id of a schema, or "". Draft 4 spells it id.
func idOf(text string) string {
	id := member([]byte(text), "$id")
	if id == nil {
		id = member([]byte(text), "id")
	}
	return strings.TrimSuffix(unquoted(id), "#")
}

// Load implements validator.URLLoader.
func (d *documents) Load(address string) (any, error) {
	source, err := d.find(address)
	if err != nil {
		return nil, err
	}
	d.loaded += len(source.Text)
	if d.loaded > schema.MaxSchemaBytes {
		return nil, errSchemaTooLarge
	}
	text, err := lazyjson.Value([]byte(source.Text))
	if err == nil {
		text, err = appendCompact(nil, text, true)
	}
	if err == nil {
		err = d.texts.add(address+"#", text)
	}
	if err != nil && address != rootURL {
		return nil, fmt.Errorf("reference %s: %w", source.Name, err)
	} else if err != nil {
		return nil, err
	}
	return validator.UnmarshalJSON(bytes.NewReader(text))
}

// find returns the reference that has the given URL as its name or its $id. A name is relative to
// the schema that uses it, which may be another reference. So the longest name that the URL ends
// with counts too, though less than an exact match. Equally good matches with different texts are
// an error.
func (d *documents) find(address string) (schema.Source, error) {
	if address == rootURL {
		return d.source, nil
	}
	var found schema.Source
	best, tied := 0, false
	for i, r := range d.source.References {
		score := 0
		if u, err := d.base.Parse(r.Name); err == nil && u.String() == address || d.ids[i] == address {
			score = len(address) + 1
		} else if suffix := (&url.URL{Path: path.Clean("/" + r.Name)}).EscapedPath(); strings.HasSuffix(address, suffix) {
			score = len(suffix)
		}
		if score > best {
			found, best, tied = r, score, false
		} else if score == best && r.Text != found.Text {
			tied = true
		}
	}
	name := clip.Middle(strings.TrimPrefix(address, baseURL), maxQuotedBytes)
	switch {
	case best == 0:
		return found, fmt.Errorf("%s is not among the references of the schema", name)
	case tied:
		return found, fmt.Errorf("%s matches several references of the schema; give them distinct names", name)
	}
	return found, nil
}

// texts holds the text of each JSON object by its location. The library's compiled schema lacks the
// order of its properties, unknown keywords, and the keywords beside $ref, so those are read from
// these texts.
type texts map[string][]byte

var pointerEscaper = strings.NewReplacer("~", "~0", "/", "~1")

// add stores every object within text, which is at location, under its URL and JSON pointer.
func (t texts) add(location string, text []byte) error {
	switch {
	case text[0] != '{' && text[0] != '[':
		return nil
	case len(location) > maxLocationBytes:
		return fmt.Errorf("the path %s has more than %d bytes", clip.Middle(location, maxQuotedBytes), maxLocationBytes)
	case len(t) >= maxObjects:
		return errSchemaTooLarge
	case text[0] == '[':
		i := -1
		return lazyjson.Elements(text, func(element []byte) error {
			i++
			return t.add(location+"/"+strconv.Itoa(i), element)
		})
	}
	t[location] = text
	return lazyjson.Members(text, func(name, value []byte) error {
		return t.add(location+"/"+url.PathEscape(pointerEscaper.Replace(string(name))), value)
	})
}

// keyword returns the value of the keyword called name in the first schema that has it, or nil.
func (t texts) keyword(schemas []*validator.Schema, name string) []byte {
	for _, s := range schemas {
		if value := member(t[s.Location], name); value != nil {
			return value
		}
	}
	return nil
}

// member returns a member of a JSON object, or nil.
func member(object []byte, name string) []byte {
	var value [1][]byte
	if len(object) == 0 || lazyjson.Fields(object, []string{name}, value[:]) != nil {
		return nil
	}
	return value[0]
}

// unquoted returns the characters of a JSON string, and the text of any other value.
func unquoted(value []byte) string {
	if text, err := lazyjson.Unquote(nil, value); err == nil {
		return string(text)
	}
	return string(value)
}
