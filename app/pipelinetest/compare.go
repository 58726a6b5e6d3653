package pipelinetest

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/record"
)

// keyID returns a text that is the same for equal keys. JSON objects and lists are compared by
// value, and other keys by their bytes. The text of such another key starts with "=", so that it
// cannot equal that of a JSON key or of a nil key.
func keyID(key []byte) string {
	if key == nil {
		return ""
	}
	if len(key) > 0 && (key[0] == '{' || key[0] == '[') {
		if id := canonicalJSON(key); id != "" {
			return id
		}
	}
	return "=" + string(key)
}

// sameBytes tells nil from empty, unlike bytes.Equal.
func sameBytes(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

// actual is a received record. canonical is canonicalJSON of its value.
type actual struct {
	*record.Record
	canonical string
}

// matches reports whether r is the expected record. It does not look at the key, by which align has
// grouped the records already. The timestamp, the partition and the headers count only as far as
// the test lists them. The value must equal one of the expected encodings, in bytes or as JSON.
// start is the start of the test, for a relative timestamp.
func (e *expected) matches(r actual, start int64) bool {
	if e.timestamp != nil && e.timestamp.at(start) != r.Timestamp || e.partition != nil && *e.partition != r.Partition {
		return false
	}
	for _, want := range e.headers {
		if !slices.ContainsFunc(r.Headers, func(h record.Header) bool {
			return bytes.Equal(h.Key, want.Key) && sameBytes(h.Value, want.Value)
		}) {
			return false
		}
	}
	return slices.ContainsFunc(e.values, func(v value) bool {
		return sameBytes(v.bytes, r.Value) || v.canonical != "" && v.canonical == r.canonical
	})
}

// pair holds the index of a wanted and of a received record. One is -1 if the other has no partner.
type pair struct {
	want, got int
	equal     bool
}

// align pairs the records of each key in order. want and got are the keys of the records.
func align(want, got []string, equal func(want, got int) bool) (pairs []pair) {
	var keys []string
	// sides has the indexes of the records of each key: first the wanted ones, then the received
	// ones. keys lists each key once.
	var sides [2]map[string][]int
	for side, list := range [][]string{want, got} {
		sides[side] = map[string][]int{}
		for i, key := range list {
			if sides[0][key] == nil && sides[1][key] == nil {
				keys = append(keys, key)
			}
			sides[side][key] = append(sides[side][key], i)
		}
	}
	for _, key := range keys {
		pairs = append(pairs, alignKey(sides[0][key], sides[1][key], equal)...)
	}
	return pairs
}

// alignKey pairs the wanted and the received records of one key, which are given by their indexes.
// It walks both lists in order, and pairs equal records. Where two differ, one list may have an
// extra record. For example, with the wanted A C and the received A B C, the B is extra, because
// the longer list has a partner for C nearby. Without such a partner, the two are paired as a
// change.
func alignKey(want, got []int, equal func(want, got int) bool) (pairs []pair) {
	const nearby = 32
	for len(want) > 0 || len(got) > 0 {
		extra := len(got) - len(want)
		switch {
		case len(want) > 0 && len(got) > 0 && equal(want[0], got[0]):
			pairs, want, got = append(pairs, pair{want[0], got[0], true}), want[1:], got[1:]
		// The first received record is unexpected.
		case len(want) == 0 ||
			extra > 0 && slices.ContainsFunc(got[:1+min(extra, nearby)], func(g int) bool { return equal(want[0], g) }):
			pairs, got = append(pairs, pair{-1, got[0], false}), got[1:]
		// The first wanted record is missing.
		case len(got) == 0 || extra < 0 &&
			slices.ContainsFunc(want[:1+min(-extra, nearby)], func(w int) bool { return equal(w, got[0]) }):
			pairs, want = append(pairs, pair{want[0], -1, false}), want[1:]
		default:
			pairs, want, got = append(pairs, pair{want[0], got[0], false}), want[1:], got[1:]
		}
	}
	return pairs
}

func differs(p pair) bool { return !p.equal }

func keysOf(records []record.Record) (keys []string) {
	for i := range records {
		keys = append(keys, keyID(records[i].Key))
	}
	return keys
}

func (x expectation) align(got []record.Record, start int64) []pair {
	keys, actuals := make([]string, len(x.records)), make([]actual, len(got))
	for i, e := range x.records {
		keys[i] = keyID(e.key)
	}
	for i := range got {
		actuals[i] = actual{&got[i], canonicalJSON(got[i].Value)}
	}
	return align(keys, keysOf(got), func(w, g int) bool { return x.records[w].matches(actuals[g], start) })
}

// maxDiffRecords is the number of differing records of one topic that a diff shows.
const maxDiffRecords = 20

// diff lists the pairs that differ. If the pair before one is equal, it is shown too, as context.
func diff(pairs []pair, want, got func(pair) string) string {
	var b strings.Builder
	count := 0
	for i, p := range pairs {
		if p.equal {
			continue
		}
		count++
		if count > maxDiffRecords {
			continue
		}
		if i > 0 && pairs[i-1].equal {
			b.WriteString("\n    " + got(pairs[i-1]))
		}
		if p.want >= 0 {
			b.WriteString("\n  - " + want(p))
		}
		if p.got >= 0 {
			b.WriteString("\n  + " + got(p))
		}
	}
	if count > maxDiffRecords {
		fmt.Fprintf(&b, "\n  and %d more", count-maxDiffRecords)
	}
	return b.String()
}

// checkStep returns a diff for each output that has not received what an expect step lists.
func (t *trial) checkStep(s *step, received map[*output][]record.Record) (failures []string) {
	for _, o := range t.pipeline.outputs {
		x, got := s.expectation(o), received[o]
		pairs := x.align(got, t.timeline.start)
		first := slices.IndexFunc(pairs, differs)
		if first < 0 {
			continue
		}
		// Point at the first expected record that differs, or else at the list of the output, or
		// else at the step. An implied step at the end of a list of steps (place.isStep) is not in
		// the file, so the message says which period it covers.
		line, when := s.line, ""
		if w := pairs[first].want; w >= 0 {
			line = x.records[w].node.Line
		} else if x.entry.given() {
			line = x.entry.key.Line
		} else if s.place.isStep {
			when = " after the last expect step, up to the end of the input"
		}
		failures = append(failures,
			located(t.path, line, "%s: expected %s, received %d%s (- expected, + received)",
				cmp.Or(x.entry.name, o.name), counted(len(x.records), "record"), len(got), when)+
				diff(pairs,
					func(p pair) string { return oneLine(x.records[p.want].node) },
					func(p pair) string { return t.describe(x, p, &got[p.got]) }))
	}
	return failures
}

// describe returns a received record for a diff. An unexpected dead letter comes with its reason.
func (t *trial) describe(x expectation, p pair, r *record.Record) string {
	if p.want >= 0 {
		return oneLine(recordNode(r, x.output, &x.records[p.want], t.timeline.start))
	}
	text := oneLine(recordNode(r, x.output, new(expected), t.timeline.start))
	for _, h := range slices.Backward(r.Headers) {
		if string(h.Key) == "weir.error" {
			return text + " # " + printable(string(h.Value))
		}
	}
	return text
}

// compareRuns returns the differences between a run without crashes and one with crashes, in the
// first step that has any. With anyOrder, the records of a key may come in any order.
func (t *trial) compareRuns(want, got *outcome, anyOrder bool) (failures []string) {
	if failure := t.checkFailure(got); failure != "" {
		return []string{failure + " (only with --crash)"}
	}
	for i := 0; i < len(t.steps) && len(failures) == 0; i++ {
		for _, o := range t.pipeline.outputs {
			wantKeys, wantLines := t.inFull(want.received[i][o], o, anyOrder)
			gotKeys, gotLines := t.inFull(got.received[i][o], o, anyOrder)
			pairs := align(wantKeys, gotKeys, func(w, g int) bool { return wantLines[w] == gotLines[g] })
			if slices.ContainsFunc(pairs, differs) {
				failures = append(failures,
					located(t.path, t.steps[i].line, "%s: crashes change the output; an operator may keep state outside its tables "+
						"(- without crashes, + with crashes)", o.name)+
						diff(pairs, func(p pair) string { return clipped(wantLines[p.want]) },
							func(p pair) string { return clipped(gotLines[p.got]) }))
			}
		}
	}
	return failures
}

// inFull returns each record with its timestamp and headers, and the keys by which to align them.
// With anyOrder, the whole text of a record is its key, so that equal records pair up wherever they
// are.
func (t *trial) inFull(records []record.Record, o *output, anyOrder bool) (keys, lines []string) {
	for i := range records {
		all := &expected{timestamp: new(instant), headers: records[i].Headers}
		lines = append(lines, flowText(recordNode(&records[i], o, all, t.timeline.start)))
	}
	if anyOrder {
		return lines, lines
	}
	return keysOf(records), lines
}

// counted returns a number with its noun, such as "1 record" or "2 records".
func counted(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
