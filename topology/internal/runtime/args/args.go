// Package args checks and describes the arguments of a verb.
//
// The arguments are a tree of verb.Arg, as written in the pipeline file. A section is a mapping
// whose allowed keys are declared as a list of verb.Property. The path of an argument, such as
// operators.hourly.window.size, locates it in error messages.
package args

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/topology/verb"
)

// Errorf reports a validation error at an argument.
type Errorf func(a verb.Arg, format string, values ...any)

// OneOf returns the end of a message about an unknown name: the nearest known name, and all of them.
func OneOf(name string, known []string) string {
	return nearest.Hint(name, known) + " (expected " + strings.Join(known, ", ") + ")"
}

// Check reports the unknown, repeated and missing keys of a section, and the invalid values. It
// returns a copy in which each argument has its Path. The copy lacks the unknown and repeated keys.
func Check(errorf Errorf, section verb.Arg, keys []verb.Property) verb.Arg {
	items := section.Items
	section.Items = nil
	for _, a := range items {
		a.Path = section.Path + "." + a.Name
		switch p := Property(keys, a.Name); {
		case p == nil:
			errorf(a, "unknown key%s", OneOf(a.Name, propertyNames(keys)))
		case section.Get(a.Name).Given():
			errorf(a, "appears twice, expected once")
		// An empty string counts as absent, so it is left out.
		case p.Form != verb.String || a.Text != "":
			section.Items = append(section.Items, checkValue(errorf, a, p))
		}
	}
	for _, p := range keys {
		if a := section.Get(p.Name); p.Required && !a.Given() {
			errorf(a, "is missing: %s", p.Doc)
		}
	}
	return section
}

// checkValue checks the value of the key that p declares, and returns a copy whose items have
// paths. An entry of a mapping is located by its name, and an element of a list by its index. The
// only element of a list gets no index, because the file may have it as a plain scalar.
func checkValue(errorf Errorf, a verb.Arg, p *verb.Property) verb.Arg {
	if p.Form == verb.Section {
		return Check(errorf, a, p.Keys)
	}
	if len(p.Enum) > 0 && !slices.Contains(p.Enum, a.Text) {
		errorf(a, "%q is not a valid value%s", a.Text, OneOf(a.Text, p.Enum))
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

// Describe returns the text that describes an operator in plans, unless its verb sets another in
// verb.Compiled.Does. It lists the verb called name, the verb's value, and the other options.
func Describe(name string, args verb.Arg) string {
	does := name
	if own := describeValue(args.Get(name)); own != "" {
		does += " " + own
	}
	options := verb.Arg{
		Items: slices.DeleteFunc(slices.Clone(args.Items), func(a verb.Arg) bool { return a.Name == name }),
	}
	if len(options.Items) > 0 {
		does += "; " + describeValue(options)
	}
	return does
}

// WithoutSecrets returns a copy of a checked section without the keys that are secret.
func WithoutSecrets(section verb.Arg, keys []verb.Property) verb.Arg {
	items := section.Items
	section.Items = nil
	for _, a := range items {
		switch p := Property(keys, a.Name); {
		case p.Form == verb.Section:
			section.Items = append(section.Items, WithoutSecrets(a, p.Keys))
		case !p.Secret:
			section.Items = append(section.Items, a)
		}
	}
	return section
}

// describeValue returns an argument on one line, such as "size: 1h, tls: {ca: root.pem}".
// Checkpoints store this text, and a changed text counts as an edit of the pipeline. So
// implied.Described replaces a few internal function names with the ones that checkpoints have
// always stored.
func describeValue(a verb.Arg) string {
	if len(a.Items) == 0 {
		return implied.Described(a.Text)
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

// Fixed collects the arguments of a section that are not marked as changeable. It adds each value
// to the map fixed under its path, which begins with prefix. A nested section itself gets the value
// "present". An operator cannot keep its state if one of these arguments changes. section must be a
// result of Check, so that keys declares each of its arguments.
func Fixed(fixed map[string]string, prefix string, section verb.Arg, keys []verb.Property) {
	for _, a := range section.Items {
		switch p := Property(keys, a.Name); {
		case p.Changeable:
		case p.Form == verb.Section:
			fixed[prefix+a.Name] = "present"
			Fixed(fixed, prefix+a.Name+".", a, p.Keys)
		default:
			fixed[prefix+a.Name] = describeValue(a)
		}
	}
}

// Property returns the property called name, or nil.
func Property(list []verb.Property, name string) *verb.Property {
	if i := slices.IndexFunc(list, func(p verb.Property) bool { return p.Name == name }); i >= 0 {
		return &list[i]
	}
	return nil
}
