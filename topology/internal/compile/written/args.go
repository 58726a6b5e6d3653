package written

import (
	"github.com/weirstream/weir/topology/verb"
)

// An OperatorSpec holds its keys in two places. The oldest verbs have a field, such as Filter,
// which is public API. All others, such as join, are in Args. Set and AllArgs hide that difference,
// so that the compiler sees one list of arguments.

// Set gives the operator a verb or an option. A key that has a field of its own in OperatorSpec
// goes to that field, and any other is appended to Args. A map of a single expression becomes one
// entry without a name.
func (o *OperatorSpec) Set(a verb.Arg) {
	for _, f := range o.fields() {
		switch {
		case f.key != a.Name:
			continue
		case f.text != nil:
			*f.text = a.Text
		// The map is a single expression, as in map: price * 2.
		case a.Items == nil && f.named == &o.Map:
			o.Map = []NamedText{{Text: a.Text}}
		default:
			*f.named = namedTexts(a.Items)
		}
		return
	}
	o.Args = append(o.Args, a)
}

// specField is a key that has a field in OperatorSpec. One of the pointers is set.
type specField struct {
	key   string
	text  *string
	named *[]NamedText
}

// fields lists the keys that have a field in o, each with a pointer to that field.
func (o *OperatorSpec) fields() []specField {
	return []specField{
		{key: "filter", text: &o.Filter}, {key: "map", named: &o.Map}, {key: "flat_map", text: &o.FlatMap},
		{key: "aggregate", named: &o.Aggregate}, {key: "emit", text: &o.Emit}, {key: "ttl", text: &o.TTL},
		{key: "ttl_time", text: &o.TTLTime},
	}
}

func namedTexts(items []verb.Arg) (list []NamedText) {
	for _, item := range items {
		list = append(list, NamedText{item.Name, item.Text})
	}
	return list
}

// AllArgs returns the verbs and options of o, from its fields and from Args.
func (o *OperatorSpec) AllArgs() (args []verb.Arg) {
	for _, f := range o.fields() {
		a := verb.Arg{Name: f.key}
		switch {
		case f.text != nil && *f.text != "":
			a.Text = *f.text
		case f.named == nil || len(*f.named) == 0:
			continue
		// A single entry without a name stands for a map of one expression; see Set.
		case f.named == &o.Map && len(o.Map) == 1 && o.Map[0].Name == "":
			a.Text = o.Map[0].Text
		default:
			for _, t := range *f.named {
				a.Items = append(a.Items, verb.Arg{Name: t.Name, Text: t.Text})
			}
		}
		args = append(args, a)
	}
	return append(args, o.Args...)
}
