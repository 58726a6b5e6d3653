package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migration"
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// stateChange is the comparison of the states of two operators.
type stateChange struct {
	verb.Comparison
	operatorPair
	// state is that of is.
	state verb.State
	// stored and args describe the state of was, after the changes that were accepted so far.
	stored verb.State
	args   map[string]string
	// inputs has the conversion of the stored rows of each input, or is nil if they need none.
	inputs []*keyed.Reshaping
	// resort is set if the records that wait for the watermark need other sort keys.
	resort keyed.Resort
	// converts is false for a step of Blueprint.Unconverted. checks is Transition.ChecksValues.
	converts, checks bool
}

// compareStates tells what becomes of the state of was. Every difference is a refusal unless the verb
// accepts it.
func compareStates(p operatorPair) *stateChange {
	r, was, is := blueprint.VerbsOf(p.now), p.was, p.is
	converts := !slices.Contains(p.before.Unconverted, was.Name)

	stored, err := blueprint.StateOf(r, was)
	state, isErr := blueprint.StateOf(r, is)
	s := &stateChange{operatorPair: p, state: state, stored: stored, args: maps.Clone(was.StateArgs), converts: converts}
	err = cmp.Or(err, isErr)
	switch {
	case err != nil:
		s.Refusal = err.Error()
	case was.StateVerb() != is.StateVerb():
		s.Refusal = fmt.Sprintf("its state belongs to the verb %s, and its verb is now %s", was.StateVerb(), is.StateVerb())
	default:
		s.include(released.EntriesOf(was))
		s.endFinalRows()
		s.matchEventTime(p.before, p.now)
		if p.queuesOnlyBacklog() {
			s.acceptArg(dag.InputArg)
		} else if converts {
			s.matchColumns(renamedResults(p.before, p.now, was, is))
		}
		s.compareArgs()
		s.include(s.compareRest())
	}
	return s
}

// argumentComparer is a verb.State that can continue after a change of an argument which released
// blueprints list among those that must stay the same.
type argumentComparer interface {
	// CompareArgument reports whether the argument at path may change, and with which effect.
	CompareArgument(path, was, is string, terms scriptnames.Terms) (verb.Comparison, bool)
}

func (s *stateChange) compareArgs() {
	comparer, compares := s.state.(argumentComparer)
	for _, path := range dag.SortedKeys(s.args) {
		if !compares || s.args[path] == s.is.StateArgs[path] {
			continue
		}
		if c, ok := comparer.CompareArgument(path, s.args[path], s.is.StateArgs[path], s.terms()); ok {
			s.acceptArg(path)
			s.include(c)
		}
	}
}

// acceptArg makes an argument count as unchanged.
func (s *stateChange) acceptArg(path string) {
	if _, ok := s.args[path]; ok {
		s.args[path] = s.is.StateArgs[path]
	}
}

// valueChecker is a verb.Comparer whose migration can fail because a value does not fit its new type.
type valueChecker interface {
	// CompareTypes is Compare, and also reports whether the migration can fail. If mayCheck is false,
	// the fields that could fail are incompatible.
	CompareTypes(stored verb.State, mayCheck bool) (c verb.Comparison, checks bool)
}

// wordedComparer is a verb.Comparer whose reasons name options or fields that a script does not have.
type wordedComparer interface {
	// CompareIn is Compare with the given words for those.
	CompareIn(terms scriptnames.Terms, stored verb.State) verb.Comparison
}

// ask returns the verb's own comparison with the stored state.
func (s *stateChange) ask(comparer verb.Comparer) verb.Comparison {
	if worded, ok := comparer.(wordedComparer); ok {
		return worded.CompareIn(s.terms(), s.stored)
	}
	return comparer.Compare(s.stored)
}

// compareRest judges the differences that were not accepted so far.
func (s *stateChange) compareRest() (c verb.Comparison) {
	comparer, compares := s.state.(verb.Comparer)
	checker, mayFail := s.state.(valueChecker)
	switch changed := s.changedArguments(s.args); {
	case changed != "" && compares:
		c.Refusal = changed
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
		c.Refusal = changedState(s.stored, s.state, s.terms())
	}
	if i := slices.IndexFunc(c.Fields, needsMigration); i >= 0 && c.Migrate == nil && c.Refusal == "" {
		c.Refusal = fmt.Sprintf("%s: %s, and the verb has no migration for that", c.Fields[i].Field, c.Fields[i].Reason)
	}
	return c
}

// include adds a change that applies after those so far.
func (s *stateChange) include(c verb.Comparison) {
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

func needsMigration(f verb.FieldChange) bool { return f.Fate != verb.Kept && f.Fate != verb.New }
