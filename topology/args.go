package topology

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/verb"
)

// Set gives the operator a verb or an option. A key that has a field of its own in OperatorSpec
// goes to that field, and any other is appended to Args.
func (o *OperatorSpec) Set(a verb.Arg) {
	for _, f := range o.fields() {
		switch {
		case f.key != a.Name:
			continue
		case f.text != nil:
			*f.text = a.Text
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

// args returns the verbs and options of o, from its fields and from Args.
func (o *OperatorSpec) args() (args []verb.Arg) {
	for _, f := range o.fields() {
		a := verb.Arg{Name: f.key}
		switch {
		case f.text != nil && *f.text != "":
			a.Text = *f.text
		case f.named == nil || len(*f.named) == 0:
			continue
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

// checkSection checks the entries of a section against its keys, and returns a copy with paths.
func (v *verbCompilation) checkSection(section verb.Arg, keys []verb.Property) verb.Arg {
	items := section.Items
	section.Items = nil
	for _, a := range items {
		a.Path = section.Path + "." + a.Name
		switch p := property(keys, a.Name); {
		case p == nil:
			v.errorf(a, "unknown key%s", oneOf(a.Name, propertyNames(keys)))
		case section.Get(a.Name).Given():
			v.errorf(a, "appears twice, expected once")
		case p.Form != verb.String || a.Text != "":
			section.Items = append(section.Items, v.checkValue(a, p))
		}
	}
	for _, p := range keys {
		if a := section.Get(p.Name); p.Required && !a.Given() {
			v.errorf(a, "is missing: %s", p.Doc)
		}
	}
	return section
}

func (v *verbCompilation) checkValue(a verb.Arg, p *verb.Property) verb.Arg {
	if p.Form == verb.Section {
		return v.checkSection(a, p.Keys)
	}
	if len(p.Enum) > 0 && !slices.Contains(p.Enum, a.Text) {
		v.errorf(a, "%q is not a valid value%s", a.Text, oneOf(a.Text, p.Enum))
	}
	a.Items = slices.Clone(a.Items)
	for i := range a.Items {
		switch item := &a.Items[i]; {
		case p.Form != verb.Strings:
			item.Path = a.Path + "." + item.Name
		case len(a.Items) > 1:
			item.Path = fmt.Sprintf("%s[%d]", a.Path, i)
		default:
			item.Path = a.Path
		}
	}
	return a
}

func propertyNames(list []verb.Property) (names []string) {
	for _, p := range list {
		names = append(names, p.Name)
	}
	return names
}

// describeArgs returns the default of verb.Compiled.Does: the verb, its value, and its options.
func describeArgs(name string, args verb.Arg) string {
	does := name
	if own := describeValue(args.Get(name)); own != "" {
		does += " " + own
	}
	options := verb.Arg{Items: slices.DeleteFunc(slices.Clone(args.Items), func(a verb.Arg) bool { return a.Name == name })}
	if len(options.Items) > 0 {
		does += "; " + describeValue(options)
	}
	return does
}

func describeValue(a verb.Arg) string {
	if len(a.Items) == 0 {
		return a.Text
	}
	var parts []string
	for _, item := range a.Items {
		text := describeValue(item)
		if len(item.Items) > 0 {
			text = "{" + text + "}"
		}
		parts = append(parts, strings.TrimPrefix(item.Name+": "+text, ": "))
	}
	return strings.Join(parts, ", ")
}

// fixedArgs adds the values of a section that are not changeable to fixed, by path.
func fixedArgs(fixed map[string]string, prefix string, section verb.Arg, keys []verb.Property) {
	for _, a := range section.Items {
		switch p := property(keys, a.Name); {
		case p.Changeable:
		case p.Form == verb.Section:
			fixed[prefix+a.Name] = "present"
			fixedArgs(fixed, prefix+a.Name+".", a, p.Keys)
		default:
			fixed[prefix+a.Name] = describeValue(a)
		}
	}
}
