package topology

import (
	"cmp"
	"fmt"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// keyFormLength is the number of hexadecimal digits in a result of KeyForms.
const keyFormLength = 12

// KeyForms returns a digest for each upsert topic of how its keys are written. If that changes, a new
// record no longer replaces the earlier one of its row. Checkpoints store the digests, so they must
// stay the same in each release.
//
// It leaves out a topic whose destination decodes the keys, and so compares their values. It covers
// the format and the columns of a key only if a script declares them. For any other key, an edit can
// state a format and leave the bytes as they are.
func KeyForms(g *Graph) map[string]string {
	inner, byTopic := g.inner(), map[string][]string{}
	for i := range inner.Sinks {
		k := &inner.Sinks[i]
		if k.Route != nil || !inner.IsReadAsRows(k) || dag.DecodesKeys(k) {
			continue
		}
		form := cmp.Or(k.Encoding.Partitioner, "murmur2")
		if table := inner.Names.TableOf(k.Name); table != nil {
			form += " " + declaredKeyForm(table, k.Encoding.KeyFormat)
		}
		byTopic[k.Topic] = append(byTopic[k.Topic], form)
	}

	forms := map[string]string{}
	for topic, list := range byTopic {
		forms[topic] = digest.Of([]byte(describeSet(list)))[:keyFormLength]
	}
	return forms
}

// declaredKeyForm describes what decides the bytes of a table's keys. format is "" for JSON and for
// raw text. A wider type of a column leaves the form as it is.
func declaredKeyForm(table *scriptnames.Table, format string) string {
	form := fmt.Sprintln(format, table.BareKey, len(table.Key))
	if table.BareKey || format == "csv" || format == "protobuf" { // these keys hold no names
		return form
	}
	for _, column := range table.Key {
		form += fmt.Sprintln(column.Member, column.Type.IsNumber(), column.Type.Scale)
	}
	return form
}
