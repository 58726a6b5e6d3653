// Package verb is the interface between Weir and the verbs of a pipeline file, such as filter and
// aggregate. A [Verb] declares its keys and compiles an operator from their values. Weir derives
// the rest from that definition: parsing, the JSON Schema, the reference page, the comparison with
// stored state, the move to another number of key groups, and "weir state".
//
// Every optional field is safe when it is left out. Setting one enables an optimization or permits
// a change that Weir would refuse. docs/yaml/extending.md has a complete example.
//
// # Terms
//
//	edit       A change of the pipeline file of a job that has stored state.
//	change     A record of a table between operators. It has the old row, the new row or both.
//	side       One of the two inputs of a verb such as join.
//	stamp      The due time and the origin of a record, which give its place in event time.
//	redrive    To write a dead letter to its input topic again, with "weir dlq redrive".
//	lookup     A join of a stream with the current rows of a table.
//	formula    An expression over aggregate functions, such as sum(price) / count().
//	pruned     Left null, because nothing downstream reads the column.
//	built-in   A verb that comes with Weir, unlike one that an embedding program defines.
package verb

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
)

// Verb defines one kind of operator.
type Verb struct {
	// Property is the operator's key that selects the verb. Its Name is the name of the verb.
	Property
	// Options are further keys of the operator, as ttl is for aggregate. Verbs may share an option
	// if they define it identically.
	Options []Property
	// Roles tells which keys affect only a part of the results, or none.
	Roles Roles
	// Compile checks the arguments of one operator. It is also called if a required key is missing
	// or a value is not in its Enum, and its result is ignored after any error.
	Compile func(c *Compiler) Compiled
	// NewState returns a pointer to an empty State, into which Weir decodes the JSON that a
	// checkpoint stores. It is nil for a verb without state.
	NewState func() State
	// StateKinds has a NewState for each further kind of state; see [Compiled.StateKind].
	StateKinds map[string]func() State
	// Second is set for a verb with two inputs, whose Compile must then set [Compiled.TwoInputs].
	Second *SecondInput
	// CarriesKey is for a verb that emits whole input rows, such as top. Suppose that the rows of
	// an aggregate have a key named shop, and the operator groups them by city. The shop would then
	// be lost. With CarriesKey, that former key becomes a further column of [Compiler.In].
	CarriesKey bool
}

// Form is the YAML structure of a value.
type Form uint8

// The forms, with the fields of [Arg] that hold each.
const (
	// String is a scalar, in Text. An empty string counts as absent.
	String Form = iota
	// Strings is a scalar or a list of scalars, in Items.
	Strings
	// Map is a mapping from names that the user chooses to scalars, in Items.
	Map
	// StringOrMap is a scalar in Text, or a Map.
	StringOrMap
	// Section is a mapping with the keys of Property.Keys, in Items.
	Section
)

// Property describes one key of a pipeline file.
type Property struct {
	Name string
	Form Form
	// Doc describes the key in the reference page and the JSON Schema.
	Doc string
	// Enum lists the permitted values of a String. Any value is permitted if it is empty.
	Enum []string
	// Required keys must be present in their section or operator.
	Required bool
	// Keys are the keys of a Section.
	Keys []Property
	// Changeable lets an operator keep its state when this value, or one below it, changes. A
	// change of any other key of a verb with state is refused.
	Changeable bool
	// Secret marks a String or a Map whose values may hold credentials. Weir leaves them out of plans,
	// checkpoints and its own messages; the verb must do the same. It requires Changeable.
	Secret bool
	// Selects marks an option that may be written without the verb's own key, and then implies the
	// verb. For example, an operator with only the key drop has the verb set.
	Selects bool
	// Paths marks a Map whose names are the paths of fields to assign, such as customer.email.
	Paths bool
}

// Properties returns the verb's own key and its options.
func (v *Verb) Properties() []Property { return append([]Property{v.Property}, v.Options...) }

// Check returns an error if the definition is incomplete or contradicts itself.
func (v *Verb) Check() error {
	err := checkProperties(v.Properties())
	switch {
	case err != nil:
	case v.Compile == nil:
		err = errors.New("the Compile function is missing")
	case v.Second != nil && !slices.ContainsFunc(v.Keys, func(p Property) bool {
		return p.Name == v.Second.Name && p.Required
	}):
		err = errors.New("the name of the second input must be a required key of the verb's section")
	case v.Required:
		err = errors.New("the verb's own key cannot be required")
	}
	if err != nil {
		return fmt.Errorf("verb %q: %w", v.Name, err)
	}
	return nil
}

var keyName = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)

// checkProperties returns the first error in the definitions of a list of keys, or of the keys of
// their sections.
func checkProperties(list []Property) error {
	for i, p := range list {
		switch {
		case !keyName.MatchString(p.Name):
			return fmt.Errorf("%q is not a valid key, expected lower-case letters, digits and underscore", p.Name)
		case slices.ContainsFunc(list[:i], func(other Property) bool { return other.Name == p.Name }):
			return fmt.Errorf("key %s is declared twice", p.Name)
		case p.Doc == "":
			return fmt.Errorf("key %s has no Doc", p.Name)
		case p.Form > Section:
			return fmt.Errorf("key %s has an unknown Form", p.Name)
		case len(p.Keys) > 0 && p.Form != Section:
			return fmt.Errorf("key %s has Keys, which requires the form Section", p.Name)
		case len(p.Enum) > 0 && p.Form != String:
			return fmt.Errorf("key %s has an Enum, which requires the form String", p.Name)
		case p.Secret && (!p.Changeable || len(p.Enum) > 0 || p.Form != String && p.Form != Map):
			return fmt.Errorf("key %s is Secret, which requires Changeable, no Enum, and the form String or Map", p.Name)
		}
		if err := checkProperties(p.Keys); err != nil {
			return fmt.Errorf("in %s: %w", p.Name, err)
		}
	}
	return nil
}
