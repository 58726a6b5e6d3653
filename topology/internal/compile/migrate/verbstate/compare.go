package verbstate

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/migration"
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// Compare starts with the stored description of a step's state, and removes one difference from the
// new description after another: an older layout, event time, columns, arguments. Each removal may
// add a migration of the entries. The verb then judges what is left: an aggregate accepts a further
// sum, for example. If the state does not implement verb.Comparer, any difference that is left is a
// refusal.

// Result compares the state of the stored step Pair.Was with that of the new step Pair.Is.
// Comparison has the outcome so far: a refusal, or a migration with notes for the user.
type Result struct {
	verb.Comparison
	diff.Pair
	// state describes the state of the new step.
	state verb.State
	// stored and args describe the state of Pair.Was, after the changes that were accepted so far.
	stored verb.State
	args   map[string]string
	// inputs has the conversion of the stored rows of each input, or is nil if they need none.
	inputs []*keyed.Reshaping
	// resort is set if the records that wait for the watermark need other sort keys.
	resort keyed.Resort
	// converts is false if the user has declined the conversion with --drop-state. checks is true if a
	// stored value may not fit its new type.
	converts, checks bool
}

// Compare tells what becomes of the state of p.Was. A difference is a refusal unless this package
// converts the state for it, or the verb accepts it.
func Compare(p diff.Pair) *Result {
	r, was, is := p.Now.Verbs(), p.Was, p.Is
	converts := !slices.Contains(p.Before.Unconverted, was.Name)

	stored, err := blueprint.StateOf(r, was)
	state, isErr := blueprint.StateOf(r, is)
	s := &Result{Pair: p, state: state, stored: stored, args: maps.Clone(was.StateArgs), converts: converts}
	err = cmp.Or(err, isErr)
	switch {
	case err != nil:
		s.Refusal = err.Error()
	case was.StateVerb() != is.StateVerb():
		s.Refusal = fmt.Sprintf("its state belongs to %s, and it is now %s", operationOf(was), operationOf(is))
	default:
		// Each call removes one kind of difference; see ttl.go, event_time.go and columns.go. The
		// migrations run in the order of the calls. EntriesOf must come first, because it upgrades an
		// older layout, and the other migrations read the current layout. compareRest must come last,
		// because it may refuse any difference that is left.
		s.include(released.EntriesOf(was))
		s.checkExact()
		s.endFinalRows()
		s.matchEventTime(p.Before, p.Now)
		// If the step stores input records only to queue them, and takes them on arrival, its queue
		// is normally empty. A change of its input is then accepted here without a conversion.
		// Package waiting checks separately whether any records that are queued fit the new input.
		if p.QueuesOnlyBacklog() {
			s.acceptArg(dag.InputArg)
		} else if converts {
			s.matchColumns(diff.RenamedResults(p.Before, p.Now, was, is))
		}
		s.compareArgs()
		s.include(s.compareRest())
		s.declineMixedPeriods()
	}
	return s
}

// operations has words for the kinds of state whose names a user does not write.
var operations = map[string]string{
	dag.LayoutVerb:     "a running aggregation of a stream",
	"aggregate/table":  "an aggregation of rows that change",
	"aggregate/window": "a window aggregation",
	"deduplicate":      "a deduplication",
	"join":             "a join",
	"top":              "a ranking",
}

// operationOf returns the kind of a step's state for a message.
func operationOf(o *blueprint.OperatorBlueprint) string {
	return cmp.Or(operations[o.StateVerb()], "the verb "+o.StateVerb())
}

// Actions returns what the restore does for a step whose comparison has no refusal. Each such step
// takes over its state (Continue), and can move it between key groups (Regroup). Two actions are for
// a migration that may fail on an entry. CheckValues refuses the edit if a stored value does not fit
// its new type. TryFirst asks for a trial conversion, because the verb itself may refuse an entry.
func (s *Result) Actions() action.List {
	actions := action.List{action.Continue{KeyForm: s.Was.KeyForm}, action.Regroup{Tables: s.state.Tables()}}
	if s.Migrate != nil {
		actions = append(actions, action.Migrate{Start: s.Migrate, OnlyForm: s.onlyFormDiffers()})
	}
	if s.inputs != nil {
		actions = append(actions, action.Reshape{Inputs: s.inputs})
	}
	if s.resort != nil {
		actions = append(actions, action.Resort{Keys: s.resort})
	}
	if s.checks {
		actions = append(actions, action.CheckValues{})
	}
	if s.MayRefuse {
		actions = append(actions, action.TryFirst{})
	}
	return actions
}

// AggregateMigration returns the function that starts the migration of the stored values of an
// aggregate. It returns nil unless the step is an aggregate whose state is migrated.
func (s *Result) AggregateMigration() func() *aggregate.Migration {
	from, to, ok := s.layouts()
	if !ok || s.Migrate == nil {
		return nil
	}
	return func() *aggregate.Migration { return aggregate.NewMigration(from, to) }
}

// onlyFormDiffers reports whether an aggregate is unchanged, but has its entries in an older form.
// Operators that share their entries may go on sharing them after such a migration, because it is
// the same for all of them.
func (s *Result) onlyFormDiffers() bool {
	from, to, ok := s.layouts()
	return ok && from.Form != to.Form && reflect.DeepEqual(inspect.WithoutForm(s.Was.State), inspect.WithoutForm(to))
}

// layouts returns the stored and the new description of an aggregate's state. ok is false unless
// both are an aggregate.Layout.
func (s *Result) layouts() (from, to *aggregate.Layout, ok bool) {
	from, _ = s.stored.(*aggregate.Layout)
	to, _ = s.state.(*aggregate.Layout)
	return from, to, from != nil && to != nil
}

// argumentComparer is a verb.State that can continue after a change of an argument in StateArgs,
// such as top.n. compareRest refuses each changed argument that was not accepted.
type argumentComparer interface {
	// CompareArgument reports whether the argument at path may change, and with which effect.
	CompareArgument(path, was, is string, terms scriptnames.Terms) (verb.Comparison, bool)
}

// compareArgs accepts each changed argument that the verb says it can continue with.
func (s *Result) compareArgs() {
	comparer, compares := s.state.(argumentComparer)
	for _, path := range dag.SortedKeys(s.args) {
		if !compares || s.args[path] == s.Is.StateArgs[path] {
			continue
		}
		if c, ok := comparer.CompareArgument(path, s.args[path], s.Is.StateArgs[path], s.Terms()); ok {
			s.acceptArg(path)
			s.include(c)
		}
	}
}

// acceptArg makes an argument count as unchanged.
func (s *Result) acceptArg(path string) {
	if _, ok := s.args[path]; ok {
		s.args[path] = s.Is.StateArgs[path]
	}
}

// valueChecker is a verb.Comparer whose migration can fail because a value does not fit its new
// type. compareRest tests for it, and calls CompareTypes in place of Compare.
type valueChecker interface {
	// CompareTypes is Compare, and also reports whether the migration can fail. If mayCheck is false,
	// the fields that could fail are incompatible.
	CompareTypes(stored verb.State, mayCheck bool) (c verb.Comparison, checks bool)
}

// wordedComparer is a verb.Comparer whose messages name options or fields of a pipeline file, which
// the author of a SQL script has never written. Result.ask tests for it, and otherwise uses Compare.
type wordedComparer interface {
	// CompareIn is Compare, but its messages take the names of options and fields from terms.
	CompareIn(terms scriptnames.Terms, stored verb.State) verb.Comparison
}

// ask returns the verb's own comparison with the stored state.
func (s *Result) ask(comparer verb.Comparer) verb.Comparison {
	if worded, ok := comparer.(wordedComparer); ok {
		return worded.CompareIn(s.Terms(), s.stored)
	}
	return comparer.Compare(s.stored)
}

// compareRest judges the differences that were not accepted so far. A changed argument is always a
// refusal, to which the verb may add its own reason. Otherwise the verb decides, or the two
// descriptions must be equal if it cannot compare them.
func (s *Result) compareRest() (c verb.Comparison) {
	comparer, compares := s.state.(verb.Comparer)
	checker, mayFail := s.state.(valueChecker)
	switch changed := changedArguments(s.Pair, s.args); {
	case changed != "" && compares:
		c.Refusal = changed
		// The verb's own reason is added unless it is empty, or already a part of the text.
		if own := s.ask(comparer).Refusal; !strings.Contains(changed, own) {
			c.Refusal = own + "; " + changed
		}
	case changed != "":
		c.Refusal = changed
	case mayFail:
		c, mayFail = checker.CompareTypes(s.stored, s.converts)
		s.checks = s.checks || mayFail
	case compares:
		c = s.ask(comparer)
	case !reflect.DeepEqual(s.stored, s.state):
		c.Refusal = changedState(s.stored, s.state, s.Terms())
	}
	// The verb reports a field whose stored values are affected, but offers neither a migration nor
	// a refusal. The old entries must not continue unconverted.
	if i := slices.IndexFunc(c.Fields, needsMigration); i >= 0 && c.Migrate == nil && c.Refusal == "" {
		c.Refusal = fmt.Sprintf("%s: %s, and the verb has no migration for that", c.Fields[i].Field, c.Fields[i].Reason)
	}
	return c
}

// include merges c into s. The first refusal wins, and the migration of c runs after those so far.
func (s *Result) include(c verb.Comparison) {
	s.Refusal, s.Fields = cmp.Or(s.Refusal, c.Refusal), append(s.Fields, c.Fields...)
	s.Notes, s.Warnings = append(s.Notes, c.Notes...), append(s.Warnings, c.Warnings...)
	s.MayRefuse = s.MayRefuse || c.MayRefuse
	if first := s.Migrate; first == nil {
		s.Migrate = c.Migrate
	} else if c.Migrate != nil {
		s.Migrate = func(stored, now time.Time) verb.Migration {
			return migration.Chain(first(stored, now), c.Migrate(stored, now))
		}
	}
}

// needsMigration reports whether the change of a field affects its stored values.
func needsMigration(f verb.FieldChange) bool { return f.Fate != verb.Kept && f.Fate != verb.New }
