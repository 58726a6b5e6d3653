// Package document rewrites the JSON of a stored plan from one plan version to the next.
//
// An old plan may not fit today's Go types, so a conversion edits the members that it knows, and
// leaves the text of all others alone. version1.go is an example.
package document

import (
	"bytes"
	"encoding/json"
)

// Object is a JSON object whose members keep their text.
type Object map[string]json.RawMessage

// Parse returns the members of a stored plan without white space. It returns nil for the text null.
func Parse(text []byte) (Object, error) {
	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		return nil, err
	}

	var plan Object
	err := json.Unmarshal(compact.Bytes(), &plan)
	return plan, err
}

// get decodes a member, unless it is absent.
func (o Object) get(name string, value any) error {
	if o[name] == nil {
		return nil
	}
	return json.Unmarshal(o[name], value)
}

// Set replaces or adds a member.
func (o Object) Set(name string, value any) {
	o[name], _ = json.Marshal(value) // the values are numbers, or have been decoded from JSON
}
