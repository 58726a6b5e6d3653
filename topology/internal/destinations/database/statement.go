package database

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/verb"
)

// This file compiles the options with the user's own SQL: statement, and update with update_if.

// statementBatch is the default batch for a statement, which takes longer for a record than an INSERT
// of many rows does, and so holds its locks longer.
const statementBatch = 1000

// verbs are the words with which a statement may begin. Others, such as COMMIT or MySQL's CREATE, could
// end the transaction that stores the offsets.
var verbs = []string{"INSERT", "UPDATE", "DELETE", "MERGE", "REPLACE", "WITH", "SELECT", "CALL"}

func statementProperties() []verb.Property {
	return []verb.Property{
		{Name: "statement", Doc: "SQL that runs once for each record in place of the insert, with `:NAME` for the " +
			"value of a field. `table` then names a table that it writes, and `key` only keeps the order of a key."},
		{Name: "update", Form: verb.Map, Doc: "For each column that changes if the key has a row already, its value in " +
			"SQL. `:NAME` is a field of the record, and `:stored.NAME` a column of that row. Other columns stay."},
		{Name: "update_if", Doc: "The condition in SQL under which `update` changes the row."},
	}
}

// ownSQL returns the option with the user's SQL, which is absent if the sink has none.
func ownSQL(given verb.Arg) verb.Arg {
	if statement := given.Get("statement"); statement.Given() {
		return statement
	}
	return given.Get("update")
}

// checkOwnSQL checks that the other options and the records of the sink suit the option own.
func checkOwnSQL(c *verb.Compiler, given, own verb.Arg, sink *kind.Sink) {
	excluded := []string{"on_conflict", "on_cycle"}
	if own.Name == "statement" {
		excluded = append(excluded, "update", "create")
	}
	for _, key := range excluded {
		if other := given.Get(key); other.Given() && other.Text != "false" {
			c.Errorf(other, "has no meaning beside %s; remove one of them", own.Name)
		}
	}

	switch key := given.Get("key"); {
	case sink.WritesTable():
		c.Errorf(own, "cannot take back the effect of a row, but the sink writes a table, whose rows change; %s",
			kind.AsStream)
	case sink.Encoding.NetChanges:
		c.Errorf(own, "needs every record, but emit: on_checkpoint keeps only the last of a key; remove emit")
	case own.Name == "update" && len(key.Items) == 0:
		c.Errorf(own, "needs key, with the columns by which a record finds its row")
	default:
		kind.CheckKey(c, key, sink)
	}
}

// parseOwnSQL sets t.Statement or t.Update, if the section has such an option.
func (d dialect) parseOwnSQL(c *verb.Compiler, given verb.Arg, t *sqltable.Spec) {
	statement, update, condition := given.Get("statement"), given.Get("update"), given.Get("update_if")
	switch {
	case condition.Given() && !update.Given():
		c.Errorf(condition, "needs update")
	case statement.Given():
		text, first := d.parseTemplate(c, statement)
		if !slices.Contains(verbs, first) {
			c.Errorf(statement, "is no statement that changes rows; begin it with one of %s", strings.Join(verbs, ", "))
		}
		t.Statement, t.Key = &sqltable.Statement{Text: text, Verb: first, InKeyOrder: len(t.Key) > 0}, nil
		if !given.Get("batch").Given() {
			t.Batch = statementBatch
		}
	case update.Given():
		t.Update = &sqltable.Update{Set: d.parseAssignments(c, update, t)}
		if condition.Given() {
			t.Update.If, _ = d.parseTemplate(c, condition)
		}
	}
}

func (d dialect) parseTemplate(c *verb.Compiler, a verb.Arg) (_ sqltable.Template, first string) {
	text, first, err := d.lexicon.parse(a.Text)
	if err != nil {
		c.Errorf(a, "%v", err)
	}
	return text, first
}

func (d dialect) parseAssignments(c *verb.Compiler, update verb.Arg, t *sqltable.Spec) (list []sqltable.Assignment) {
	if len(update.Items) == 0 {
		c.Errorf(update, "is empty, expected a column with its value; to change nothing, use on_conflict: nothing")
	}
	for _, a := range update.Items {
		if kind.IndexOfField(t.Key, a.Name) >= 0 {
			c.Errorf(a, "is a column of the key, which an update cannot change")
		}
		value, _ := d.parseTemplate(c, a)
		list = append(list, sqltable.Assignment{Column: a.Name, Value: value})
	}
	if !d.assignsInTurn {
		return list
	}

	ordered, stuck := readersFirst(list)
	if len(stuck) > 0 {
		c.Errorf(update.Get(stuck[0].Column), "the new values of several columns need each other's old values, but "+
			"MySQL assigns them one after the other; give the sink its own statement ('weir.statement' in SQL)")
	}
	return ordered
}

// readersFirst orders assignments so that none reads a column that an earlier one sets. stuck has those
// for which there is no such order.
func readersFirst(list []sqltable.Assignment) (ordered, stuck []sqltable.Assignment) {
	stuck = slices.Clone(list)
	isUnread := func(a sqltable.Assignment) bool {
		reads := func(p sqltable.Piece) bool { return p.Stored && strings.EqualFold(p.Name, a.Column) }
		return !slices.ContainsFunc(stuck, func(other sqltable.Assignment) bool {
			return other.Column != a.Column && slices.ContainsFunc(other.Value, reads)
		})
	}
	for i := slices.IndexFunc(stuck, isUnread); i >= 0; i = slices.IndexFunc(stuck, isUnread) {
		ordered = append(ordered, stuck[i])
		stuck = slices.Delete(stuck, i, i+1)
	}
	return ordered, stuck
}

// resolveFields gives each reference to a field the exact name of that field. t.Fields must be complete.
func resolveFields(c *verb.Compiler, given verb.Arg, t *sqltable.Spec) {
	var names []string
	for _, f := range t.Fields {
		names = append(names, f.Name)
	}
	if t.Statement != nil {
		statement := given.Get("statement")
		resolve(c, statement, t.Statement.Text, names)
		if slices.ContainsFunc(t.Statement.Text, func(p sqltable.Piece) bool { return p.Stored }) {
			c.Errorf(statement, "has :stored., which only update knows; name the column as the database does")
		}
	}
	if t.Update != nil {
		names = append(names, t.KeyNames()...)
		for _, a := range t.Update.Set {
			resolve(c, given.Get("update").Get(a.Column), a.Value, names)
		}
		resolve(c, given.Get("update_if"), t.Update.If, names)
	}
}

func resolve(c *verb.Compiler, option verb.Arg, text sqltable.Template, names []string) {
	for i := range text {
		p := &text[i]
		if p.Name == "" || p.Stored || slices.Contains(names, p.Name) {
			continue
		}
		at := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, p.Name) })
		if at < 0 {
			const declare = "; declare it in the table, or in YAML under fields"
			c.Errorf(option, "has :%s, which is no column of the rows%s", p.Name, cmp.Or(nearest.Hint(p.Name, names), declare))
			return
		}
		p.Name = names[at]
	}
}
