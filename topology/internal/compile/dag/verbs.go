package dag

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/internal/remote/custom"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/verbs/call"
	"github.com/weirstream/weir/topology/internal/verbs/changelog"
	"github.com/weirstream/weir/topology/internal/verbs/deduplicate"
	"github.com/weirstream/weir/topology/internal/verbs/delay"
	"github.com/weirstream/weir/topology/internal/verbs/filter"
	"github.com/weirstream/weir/topology/internal/verbs/flatmap"
	"github.com/weirstream/weir/topology/internal/verbs/join"
	"github.com/weirstream/weir/topology/internal/verbs/lastrow"
	"github.com/weirstream/weir/topology/internal/verbs/lookup"
	"github.com/weirstream/weir/topology/internal/verbs/mapping"
	"github.com/weirstream/weir/topology/internal/verbs/match"
	"github.com/weirstream/weir/topology/internal/verbs/merge"
	"github.com/weirstream/weir/topology/internal/verbs/over"
	"github.com/weirstream/weir/topology/internal/verbs/process"
	"github.com/weirstream/weir/topology/internal/verbs/retime"
	"github.com/weirstream/weir/topology/internal/verbs/route"
	"github.com/weirstream/weir/topology/internal/verbs/sessions"
	"github.com/weirstream/weir/topology/internal/verbs/set"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/internal/verbs/windowed"
	"github.com/weirstream/weir/topology/internal/verbs/windowrows"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/verb"
)

// This file lists the built-in verbs, and combines them with those that a Go program adds. Package
// check looks up the keys of each operator here, so filter: price > 100 selects filter.Verb. To add
// a verb, see docs/internals/adding-a-verb.md.

// registration is a built-in verb with its relational operation; see op.go.
type registration struct {
	verb verb.Verb
	op   Op
}

// registrations lists the verbs of every binary, in the order of the reference page.
func registrations(functions []invoke.Function) []registration {
	// The verb aggregate gets its windows from package windowed.
	aggregation := windowed.Extend(aggregate.Verb())
	return []registration{
		{filter.Verb(), Filter},
		{mapping.Verb(), Project},
		{set.Verb(), Project},
		{flatmap.Verb(), Unnest},
		{route.Verb(), Filter},
		{merge.Verb(), Extension},
		{aggregation, Aggregate},
		{deduplicate.Verb(), Deduplicate},
		{match.Verb(), Extension},
		{join.Verb(), Join},
		{lookup.Verb(), Extension},
		{top.Verb(), TopN},
		{lastrow.Verb(), Extension},
		{mapping.OnceVerb(), Extension},
		{mapping.ChangelogVerb(), Extension},
		{changelog.Verb(), Extension},
		{over.Verb(), Extension},
		{sessions.Verb(), Extension},
		{windowrows.Verb(), Extension},
		{retime.Verb(), Extension},
		{delay.Verb(), Extension},
		{process.Verb(functions, &aggregation), Extension},
		{call.Verb(functions, &aggregation), Extension},
		{call.ApplyVerb(functions), Extension},
	}
}

// builtIn returns new definitions of the built-in verbs. process and apply can call the given
// functions.
func builtIn(functions []invoke.Function) (verbs []verb.Verb) {
	for _, r := range registrations(functions) {
		verbs = append(verbs, r.verb)
	}
	return verbs
}

// Building the definitions is expensive, so functions that only read them, such as OpOf and Find,
// share these copies.
var (
	sharedRegistrations = sync.OnceValue(func() []registration { return registrations(nil) })
	sharedVerbs         = sync.OnceValue(func() []verb.Verb { return builtIn(nil) })
)

// OpOf returns the Op of a built-in verb, and Extension for any other name.
func OpOf(name string) Op {
	for _, r := range sharedRegistrations() {
		if r.verb.Name == name {
			return r.op
		}
	}
	return Extension
}

// RekeyVerb is the verb that gives a table the key of a sink.
const RekeyVerb = lastrow.Name

// commonKeys are the keys that every operator may have.
var commonKeys = []string{"from", "previously", "key", "table", "on_error", "dead_letter"}

// Registry holds the verbs of a binary. A nil *Registry has the built-in verbs.
type Registry struct {
	// added and functions are the verbs and the functions that a Go program has registered.
	added     []verb.Verb
	functions []invoke.Function
	// all is the read-only result of Verbs. It may be nil if there are no added verbs or functions.
	all []verb.Verb
	// destinations are those that a Go program has added.
	destinations []custom.Kind
	// kinds are further built-in destinations, which only tests add; see RegistryWithKind.
	kinds []kind.Kind
}

// NewRegistry returns the built-in verbs and the added ones. It refuses an incomplete definition
// and a key that has another meaning already.
func NewRegistry(added ...verb.Verb) (*Registry, error) {
	r := &Registry{added: slices.Clone(added)}
	all := r.Verbs()
	for i := range all {
		if err := all[i].Check(); err != nil {
			return nil, err
		}
		for _, p := range all[i].Properties() {
			if slices.Contains(commonKeys, p.Name) {
				return nil, fmt.Errorf("verb %q: every operator has the key %s, expected another name", all[i].Name, p.Name)
			}
			if j := slices.IndexFunc(all[:i], func(other verb.Verb) bool { return conflicts(&all[i], p, &other) }); j >= 0 {
				return nil, fmt.Errorf("verb %q: the key %s belongs to the verb %s, expected another name",
					all[i].Name, p.Name, all[j].Name)
			}
		}
	}
	r.all = all
	return r, nil
}

// conflicts reports whether other has a key with the name of p, which is a key of v. The keys of a
// verb in a pipeline file are its own name and its options. Two verbs may share an option if they
// define it identically.
func conflicts(v *verb.Verb, p verb.Property, other *verb.Verb) bool {
	return slices.ContainsFunc(other.Properties(), func(q verb.Property) bool {
		return q.Name == p.Name && (p.Name == v.Name || q.Name == other.Name || !reflect.DeepEqual(p, q))
	})
}

// Verbs returns the built-in verbs, followed by the added ones.
func (r *Registry) Verbs() []verb.Verb {
	if r == nil {
		return builtIn(nil)
	}
	all := builtIn(r.functions)
	// A Go program could give its own verb an option called order before the built-in verbs had
	// one. Such a program must keep working, so the built-in verbs then lose their option.
	if slices.ContainsFunc(r.added, hasOwnOrder) {
		for i := range all {
			all[i].Options = slices.DeleteFunc(all[i].Options, func(p verb.Property) bool { return p.Name == ordering.Option })
		}
	}
	return append(slices.DeleteFunc(all, func(v verb.Verb) bool { return r.Replaces(v.Name) }), r.added...)
}

// readOnlyVerbs returns the built-in verbs, followed by the added ones. The caller must not change
// the result.
func (r *Registry) readOnlyVerbs() []verb.Verb {
	if r == nil || r.all == nil {
		return sharedVerbs()
	}
	return r.all
}

// reservedVerbs are the built-in verbs that no added verb can replace. The list must not grow. A Go
// program may have given its own verb the name of a built-in verb that came later, and reserving
// that name would break the program.
var reservedVerbs = strings.Fields("filter map set flat_map route aggregate deduplicate join top process call")

// Replaces reports whether an added verb displaces the built-in verb called name. It does so by
// using that name, as its own or for an option. A program with its own verb merge thus keeps
// working.
func (r *Registry) Replaces(name string) bool {
	return r != nil && !slices.Contains(reservedVerbs, name) &&
		slices.ContainsFunc(r.added, func(added verb.Verb) bool { return args.Property(added.Properties(), name) != nil })
}

// hasOwnOrder reports whether v has an option called order that differs from the built-in one.
func hasOwnOrder(v verb.Verb) bool {
	p := args.Property(v.Properties(), ordering.Option)
	return p != nil && !reflect.DeepEqual(*p, ordering.Property())
}

// Find returns the verb called name, or nil. The caller must not change it.
func (r *Registry) Find(name string) *verb.Verb {
	all := r.readOnlyVerbs()
	if i := slices.IndexFunc(all, func(v verb.Verb) bool { return v.Name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}

// SelectedBy returns the verb that one of the given options implies, as drop implies set, or nil.
// It is for an operator that names no verb.
func (r *Registry) SelectedBy(given []verb.Arg) *verb.Verb {
	for _, v := range r.readOnlyVerbs() {
		for _, a := range given {
			if p := args.Property(v.Options, a.Name); p != nil && p.Selects {
				return &v
			}
		}
	}
	return nil
}

// Names returns the names of the verbs that accept the option called key, or of all verbs if key is
// empty.
func (r *Registry) Names(key string) (names []string) {
	for _, v := range r.readOnlyVerbs() {
		if key == "" || args.Property(v.Properties(), key) != nil {
			names = append(names, v.Name)
		}
	}
	return names
}

// IsAdded reports whether a program has added the verb called name.
func (r *Registry) IsAdded(name string) bool {
	return r != nil && slices.ContainsFunc(r.added, func(v verb.Verb) bool { return v.Name == name })
}
