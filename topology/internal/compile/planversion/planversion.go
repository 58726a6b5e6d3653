// Package planversion converts the plans that earlier releases have stored, and the entries that
// belong to them. The rest of the compiler and the operators know only the current version.
//
// The version is part of a pipeline's revision, so binaries with different versions never run
// subtasks of the same attempt.
package planversion

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// Current is the version of the plans that this binary stores. A plan without a version has version 0.
const Current = 2

// object is a JSON object whose members keep their text.
type object map[string]json.RawMessage

// converters has, at the index of each earlier version, the conversion to the next version.
var converters = [Current]func(plan object) error{toVersion1, toVersion2}

// toVersion2 changes nothing. Version 2 only adds to what plans, entries and messages can hold, such as
// the Kafka timestamp beside the event time of a record.
func toVersion2(object) error { return nil }

// Of returns the version of a stored plan.
func Of(text []byte) (int, error) {
	var plan struct {
		Version int `json:"plan_version"`
	}
	err := json.Unmarshal(text, &plan)
	return plan.Version, err
}

// Convert returns a stored plan in the current version.
func Convert(text []byte) ([]byte, error) {
	version, err := Of(text)
	switch {
	case err != nil:
		return nil, err
	case version < 0 || version > Current:
		return nil, fmt.Errorf("it has plan version %d, and this binary reads versions 0 to %d", version, Current)
	case version == Current:
		return text, nil
	}

	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		return nil, err
	}
	var plan object
	if err := json.Unmarshal(compact.Bytes(), &plan); err != nil || plan == nil {
		return text, err
	}

	for _, convert := range converters[version:] {
		if err := convert(plan); err != nil {
			return nil, err
		}
	}
	plan.set("plan_version", Current)
	return json.Marshal(plan)
}

// get decodes a member, unless it is absent.
func (o object) get(name string, value any) error {
	if o[name] == nil {
		return nil
	}
	return json.Unmarshal(o[name], value)
}

func (o object) set(name string, value any) {
	o[name], _ = json.Marshal(value) // the values are numbers, or have been decoded from JSON
}
