package inserts

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// checkWritable reports whether an INSERT can fill the METADATA column def of t, and reports an
// error if not.
func checkWritable(b *clause.Builder, t *tabledef.Table, def syntax.ColumnDef) bool {
	const leaveOut = "add VIRTUAL, and leave the column out of the query"

	switch isKafka := (t.Topic != "" || t.Choice != nil) && t.Destination == nil; {
	case t.IsAPISink(): // CREATE TABLE has checked its metadata
		return true
	case !isKafka, !slices.Contains([]string{expr.Topic, "timestamp", expr.Headers}, def.Metadata):
		b.Errorf(def.Name.Pos, "INSERT can write only the metadata topic, timestamp and headers of Kafka records; "+leaveOut)
	case def.Metadata == expr.Topic && t.Choice == nil:
		b.Errorf(def.Name.Pos, "%s has only one topic; to choose a topic for each row, list the topics as in "+
			"'topic' = 'a;b', or set 'topic-pattern'; otherwise "+leaveOut, t.Name)
	default:
		return true
	}
	return false
}

func choosesTopic(def syntax.ColumnDef) bool { return def.Metadata == expr.Topic && !def.Virtual }

// checkTopicChoice reports a table with several topics unless exactly one column or option chooses among them.
func checkTopicChoice(b *clause.Builder, at syntax.Pos, t *tabledef.Table) {
	choosers := 0
	for _, def := range t.Columns {
		if choosesTopic(def) {
			choosers++
		}
	}
	namesTopic := func(s connector.Setting) bool { return s.Path[0] == "topic_from" || s.Path[0] == "topic" }
	if slices.ContainsFunc(t.Sink, namesTopic) {
		choosers++
	}

	switch {
	// A table with one topic has no choice to make. A table in memory writes to no topic at all.
	case t.Choice == nil, t.InMemory && choosers == 0:
	case choosers == 0 && t.Definition.OfView:
		b.Errorf(at, "a materialized view has one topic; name it in the option 'topic'")
	case choosers == 0:
		b.Errorf(at, "%s has several topics, so each row must name its own; add the column topic STRING METADATA "+
			"without VIRTUAL, and fill it in the query", t.Name)
	case choosers > 1:
		b.Errorf(at, "%s chooses the topic of a row twice; keep one METADATA column topic, without 'weir.topic_from'", t.Name)
	}
}
