package compile_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// printers has the function that gives the lines below each heading of an example.
var printers = map[string]func(example) []string{
	"Graph": printGraph, "Plan": printPlan, "Blueprint": printBlueprint, "Transitions": printTransitions,
	"Before": printBefore, "After": printAfter,
}

func printGraph(e example) (lines []string) {
	g := e.plan(true).KeyRules().Graph
	for _, o := range g.Operators {
		kind := "stream"
		if o.Out.Table {
			kind = "table"
		}
		lines = append(lines, fmt.Sprintf("%s = %s(%s): a %s by %s with %s",
			o.Name, o.Verb, strings.Join(o.Inputs(), ", "), kind, o.Out.KeyedBy(), o.Out.String()))
	}
	return lines
}

func printPlan(e example) (lines []string) {
	for _, chain := range e.plan(true).Describe().Chains {
		if chain.Steps != nil {
			lines = append(lines, "chain "+chain.Name)
		}
		for _, s := range chain.Steps {
			lines = append(lines, "  "+s.Name+" -> "+strings.Join(s.To, ", "))
		}
	}
	return lines
}

func printBlueprint(e example) (lines []string) {
	for _, o := range e.plan(true).Blueprint().Operators {
		line := o.Name + ": " + o.Does
		if o.HasState() {
			line += "; state by " + dag.KeyPhrase(o.Key, o.KeyMeans)
		}
		lines = append(lines, line)
	}
	return lines
}

// printTransitions compares the example without its lines with + and without its lines with -.
func printTransitions(e example) (lines []string) {
	version := func(kept, dropped string) *physical.Plan {
		text := regexp.MustCompile(`(?m)^[`+dropped+`].*\n`).ReplaceAllString(e.text, "")
		return example{e.t, strings.ReplaceAll(text, "\n"+kept, "\n ")}.plan(true)
	}
	before, now := version("-", "+").Blueprint(), version("+", "-").Blueprint()
	for _, t := range migrate.Compare(before, now, func(string) bool { return false }) {
		for _, c := range t.Changes {
			lines = append(lines, wrap(c.String())...)
		}
	}
	return lines
}

func printBefore(e example) []string { return printSteps(e.plan(false), e.plan(true)) }

func printAfter(e example) []string { return printSteps(e.plan(true), e.plan(false)) }

// printSteps lists the steps of p that have state, or that a rule affects in p or in other. Each
// follows the nearest listed steps or sources that feed it.
func printSteps(p, other *physical.Plan) (lines []string) {
	inputs := map[int][]string{}
	var feed func(targets []physical.Target, names []string)
	feed = func(targets []physical.Target, names []string) {
		for _, t := range targets {
			if t.Kind == physical.ToEdge {
				feed(p.Edges[t.Index].Out, names)
			}
			if t.Kind == physical.ToStep {
				inputs[t.Index] = dag.Union(inputs[t.Index], names)
			}
		}
	}
	for _, s := range p.Sources {
		feed(s.Out, []string{s.Name})
	}

	for i, s := range p.Steps {
		facts := describeStep(p, &s)
		if s.Owner.Kind == dag.SinkOwner || !s.Keyed && facts == nil && describeStep(other, &s) == nil {
			feed(s.Out, inputs[i])
			continue
		}
		feed(s.Out, []string{s.Name})
		lines = append(lines, s.Name+" <- "+strings.Join(inputs[i], ", "))
		for _, fact := range facts {
			lines = append(lines, wrap("    "+generated.ReplaceAllString(fact, ""))...)
		}
	}
	return lines
}

// describeStep returns the properties that rules can change, as a step has them in p.
func describeStep(p *physical.Plan, s *physical.Step) (facts []string) {
	g := p.KeyRules().Graph
	marks := g.Marks[s.Name]
	if o := g.Operator(s.Owner.Name); o != nil {
		ordering := map[dag.Role]dag.StepOrdering{
			dag.RoleOrder: o.Ordering.Order, dag.RoleVerb: o.Ordering.Verb, dag.RoleRows: o.Ordering.Rows,
		}
		if ordering[s.Role].Sorts && !marks.Presorted {
			facts = append(facts, "sorts by time")
		}
		if s.Role == dag.RoleVerb {
			facts = append(facts, describeVerb(p, o)...)
		}
	}
	if marks.Keep != nil && p.Shortcuts().Pruning(s.Owner.Name) == nil {
		facts = append(facts, "keeps "+only(marks.Keep))
	}
	for _, taken := range p.Shortcuts() {
		switch {
		case taken.Operator != s.Name:
		case taken.Fields != nil:
			for i, fields := range taken.Fields {
				facts = append(facts, fmt.Sprintf("stores %s of input %d", only(fields), i+1))
			}
		case taken.Skips == nil:
		case taken.Skips.InLanes:
			facts = append(facts, "finds rows by "+strings.Join(*taken.Skips.Copies, " and ")+", and keeps the order")
		case taken.Skips.Copies != nil:
			facts = append(facts, "has the key "+strings.Join(*taken.Skips.Copies, " and "))
		default:
			facts = append(facts, "skips "+taken.Skips.String())
		}
	}
	return facts
}

func describeVerb(p *physical.Plan, o *dag.OperatorNode) (facts []string) {
	replacesIndex := func(s *dag.Shortcut) bool { return s.Operator == o.Name && s.Pairing != nil }
	if o.Pairing != nil && !slices.ContainsFunc(p.Shortcuts(), replacesIndex) {
		facts = append(facts, "finds its pairs through an index")
	}
	if o.Subtotals != nil {
		facts = append(facts, "pre-aggregates each batch for "+o.Subtotals.Window)
	}
	if o.PrunedList != nil {
		facts = append(facts, "repeats only the members that are read")
	}
	if o.PrunedOutput != nil && o.Keyed {
		var names []string
		for _, c := range o.PrunedOutput.Columns {
			if !c.Unread {
				names = append(names, c.Name)
			}
		}
		facts = append(facts, "emits "+only(names))
	}
	return facts
}

func only(columns []string) string {
	switch {
	case columns == nil:
		return "all columns"
	case len(columns) == 0:
		return "no column"
	}
	return "only " + strings.Join(columns, ", ")
}

// generated matches what the SQL front end adds to a column: its type, quotes and a prefix for its side.
var generated = regexp.MustCompile("::\\w+|`|\\b[lr]_")

// wrap breaks a line so that it fits into a comment.
func wrap(line string) []string {
	const width = 92
	if len(line) <= width {
		return []string{line}
	}
	end := strings.LastIndex(line[:width], " ")
	return slices.Insert(wrap("     "+line[end:]), 0, line[:end])
}
