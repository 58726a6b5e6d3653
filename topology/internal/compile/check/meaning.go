package check

import (
	"maps"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/row"
)

// Each shape has the map Made, which gives the meaning of its names in terms of source fields.
// After map: {shop: lower(store)} and key: shop, both Made["shop"] and Made["key"] are
// "lower(store)". Checkpoints store the meaning of each key, so that an edit of that map shows as a
// change of the key. These functions keep Made up to date; dag/meaning.go prints the texts.

// rekeyed sets the meaning of the key of in to that of the new key. It copies Made, which other
// shapes share.
func rekeyed(in *format.Shape, key *dag.KeyChange) {
	made := maps.Clone(in.Made)
	if made == nil {
		made = map[string]string{}
	}
	made["key"] = dag.MeaningOf(in, key.Program)
	in.Made = made
}

// makes sets o.Out.Made to made, which has the meanings of the columns that o computes. It adds the
// meaning of the input's key under the name "key", since the results keep that key.
//
// The key also gets an entry under its own name, such as shop, unless a column has that name. A
// name that means itself needs no entry.
func (c *compilation) makes(o *dag.OperatorNode, made map[string]string) {
	if made == nil {
		made = map[string]string{}
	}
	key := dag.Meaning(&o.In, "key")
	for _, name := range []string{"key", o.Out.Key.Name} {
		if _, column := made[name]; !column && name != "" && name != key {
			made[name] = key
		}
	}
	for name, means := range made {
		// Bounded replaces a very long text by its digest.
		made[name] = dag.Bounded(means)
	}
	o.Out.Made = made
}

// forgetKey drops the name and the type of the results' key if the verb makes its own keys. Such a
// verb sets KeyMeans to a description of them, which becomes the meaning of the key. For example,
// flat_map over a table keys each result by the old key and the position of the element.
func forgetKey(o *dag.OperatorNode) {
	if o.Compiled.KeyMeans == "" {
		return
	}
	// After key: shop, Made["shop"] has the meaning of the old key, which no longer applies. The
	// entry stays if the name also has another use: as a column, or as "value" (dag.WholeValue),
	// under which expressions read the entire value of a record.
	if o.Out.Fields.Index(o.Out.Key.Name) < 0 && o.Out.Key.Name != dag.WholeValue {
		delete(o.Out.Made, o.Out.Key.Name)
	}
	o.Out.By, o.Out.Key, o.Out.Made[dag.RecordKey] = nil, row.Column{}, o.Compiled.KeyMeans
}
