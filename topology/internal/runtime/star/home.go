package star

import (
	"errors"
	"iter"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
)

// Home combines the versions of each fact with the answers of the joins into results; see Order in
// doc.go. It implements stage.Assembler: for each record, the stage Rows calls Take, then Next
// until no result is left, and then Parts, which returns the bytes to store beside the result row.
// Home belongs to one goroutine.
type Home struct {
	joins []Join
	// sources has the names of the job's sources, because a queued record stores its source by name.
	sources []string
	// wide and rest build the two rows that are stored for a fact, in its entry. The row wide has
	// the columns of the result, and rest has the other columns that the joins use.
	wide, rest builder
	// inputs has the fact, the dimensions, and the two stored rows.
	inputs []input
	// questions picks, for each join, the columns of the fact that make its foreign key.
	questions []picker

	// waiting has, by the key of the fact, the queued versions and answers that cannot be applied
	// yet. spare has empty values of the type waits, for reuse.
	waiting map[string]*waits
	spare   []*waits
	// load is the sum over waiting.
	load load

	// key, entry and waits belong to the current record. entry is the stored state of its fact: the
	// two rows, and for each join a link, which has the foreign key and whether it has a match.
	// listed is true if waiting already has those waits, so that Parts need not add them.
	key    []byte
	entry  entry
	waits  *waits
	listed bool
	// update is a change of a current dimension that Next has yet to apply, if updates is true.
	update  answer
	updates bool

	// claims has the answers that isAnswered has found for the oldest version.
	claims         []claim
	parts, scratch []byte
}

// errUnknownFact means that the steps before a star have passed an old row that they had not passed
// when it was new. Home cannot ask for the dimensions, and any result would be wrong.
var errUnknownFact = step.Fatal(errors.New("a star join got an update of a row that it has never had, " +
	"so it lacks the rows to join it with; rebuild the job with weir rebuild"))

// maxSpare limits Home.spare to about the facts of a few batches.
const maxSpare = 4096

// maxWaitingBytes is the size of the waiting versions and answers at which home is full.
const maxWaitingBytes = 8 << 20

// IsFull reports whether home should get no further version for now; see Memory in doc.go. Answers
// alone never make it full, because only their versions can release them.
func (h *Home) IsFull() bool { return h.load.versions > 0 && h.load.bytes > maxWaitingBytes }

// claim is the position of an answer in waits.
type claim struct{ join, at int }

// builder makes a row in which the columns of some inputs are replaced.
type builder struct {
	// fresh has the place of each column in its input, and stored its place in the stored rows.
	// chosen is scratch memory for the places that one call of build uses.
	fresh, stored []Column
	chosen        []Column
	// buf and spare take turns. One record can apply several versions, and the row that was built
	// last is then an input of the next build, which must not overwrite it.
	buf, spare []byte
}

// build returns a new row. A column comes from its input i if replaced has the bit i, and otherwise
// from the stored rows.
func (b *builder) build(inputs []input, replaced uint64) (_ []byte, err error) {
	b.chosen = append(b.chosen[:0], b.stored...)
	for i, c := range b.fresh {
		if replaced>>c.Input&1 != 0 {
			b.chosen[i] = c
		}
	}
	b.buf, b.spare = b.spare, b.buf
	b.buf, err = appendRow(b.buf[:0], b.chosen, inputs)
	return b.buf, err
}

// NewHome returns the home of a star for one subtask. sources has the names of the job's sources.
func NewHome(l *Layout, sources []string) *Home {
	h := &Home{joins: l.Joins, sources: sources, inputs: []input{{width: l.factWidth()}}}
	h.waiting = map[string]*waits{}
	h.entry.links = make([]link, len(l.Joins))
	for i, j := range l.Joins {
		h.inputs = append(h.inputs, input{width: j.Width})
		h.questions = append(h.questions, l.questionPicker(i))
	}

	newBuilder := func(columns []Column) builder {
		stored := l.storedAs(columns)
		// In h.inputs, the two stored rows follow the fact and the dimensions.
		for i := range stored {
			stored[i].Input += len(l.Joins) + 1
		}
		return builder{fresh: columns, stored: stored}
	}
	h.wide, h.rest = newBuilder(l.results()), newBuilder(l.rest())
	h.inputs = append(h.inputs, input{width: len(h.wide.fresh)}, input{width: len(h.rest.fresh)})
	return h
}

// Take implements stage.Assembler. A version, or an answer to a question, is queued for Next. An
// answer without a question is a changed row of a dimension. It updates the waiting answers that
// have the same foreign key. If the current fact refers to that row, Next applies the change to the
// fact too.
func (h *Home) Take(r *record.Record, row, parts []byte) error {
	h.key, h.updates = r.Key, false
	storedWaits, err := h.entry.read(row, parts)
	if err == nil {
		err = h.findWaits(r.Group, storedWaits)
	}
	if err != nil {
		return err
	}
	if len(r.Value) > 0 && r.Value[0] == Fact {
		h.enqueue(r)
		return nil
	}

	if err := h.update.read(r.Value, len(h.joins)); err != nil {
		return err
	}
	if h.update.question != nil {
		return h.waits.addAnswer(r.Value)
	}
	h.waits.follow(&h.update)
	h.updates = h.entry.links[h.update.join].follows(&h.update.link)
	return nil
}

// findWaits sets h.waits to those of the current key: the ones in memory, or else new ones that are
// filled from stored. Waits are stored only for a checkpoint. While they are in memory, the stored
// copy is outdated, so it is needed only after a restore.
func (h *Home) findWaits(group record.KeyGroup, stored []byte) error {
	h.waits, h.listed = h.waiting[string(h.key)]
	if h.listed {
		return nil
	}

	if last := len(h.spare) - 1; last >= 0 {
		h.waits, h.spare = h.spare[last], h.spare[:last]
	} else {
		h.waits = &waits{answers: make([][]answer, len(h.joins))}
	}
	h.waits.group = group
	if stored == nil {
		return nil
	}
	return h.waits.read(stored)
}

// enqueue makes the version in r wait. Its result must have the timestamp, headers and offset of r.
// If the queue is empty, the version is applied while Home handles either r or an answer that r has
// caused. Such an answer has the same timestamp, headers and offset, so it is enough to keep the
// value of r. A version behind others may be applied while Home handles an unrelated record, so the
// whole of r is kept.
func (h *Home) enqueue(r *record.Record) {
	w, item := h.waits, r.Value
	if len(w.versions) > 0 {
		h.scratch = keyed.AppendRecord(append(h.scratch[:0], recordMark), r, h.sources)
		item = h.scratch
	}
	w.versions = append(w.versions, w.keep(item))
}

// Next implements stage.Assembler. It applies a change of a dimension if Take has noted one.
// Otherwise it applies the oldest version, if all its questions are answered. row is nil if the
// fact then has no result.
func (h *Home) Next(b *record.Batch, r *record.Record) (row []byte, ok bool, err error) {
	for i := range h.inputs {
		h.inputs[i].row = nil
	}
	if h.updates {
		h.updates = false
		return h.rebuild(h.use(&h.update))
	}
	if len(h.waits.versions) == 0 {
		return nil, false, nil
	}

	item := h.waits.versions[0]
	v, err := readQueued(item)
	if err == nil {
		ok, err = h.isAnswered(&v)
	}
	if err != nil || !ok {
		return nil, false, err
	}

	h.waits.versions = without(h.waits.versions, 0)
	if item[0] == recordMark {
		if err := h.restore(b, r, item[1:]); err != nil {
			return nil, false, err
		}
	}
	return h.apply(&v)
}

// readQueued decodes an element of waits.versions.
func readQueued(item []byte) (_ version, err error) {
	if item[0] == recordMark {
		if _, item, err = keyed.ReadValue(item[1:]); err != nil {
			return version{}, err
		}
	}
	return readVersion(item)
}

// restore replaces r by a stored record with the same key.
func (h *Home) restore(b *record.Batch, r *record.Record, stored []byte) error {
	cause, err := keyed.ReadRecord(format.Copy(b, stored), h.sources)
	cause.Key, cause.Group = r.Key, r.Group
	*r = cause
	return err
}

// isAnswered reports whether each question of v has an answer, and lists those in h.claims.
func (h *Home) isAnswered(v *version) (bool, error) {
	h.claims = h.claims[:0]
	for i := range h.joins {
		if v.asked>>i&1 == 0 {
			continue
		}
		question, err := h.questions[i].pick(v.row)
		at := h.waits.find(i, question)
		if err != nil || at < 0 {
			return false, err
		}
		h.claims = append(h.claims, claim{i, at})
	}
	return true, nil
}

// apply makes v the current version, with the answers in h.claims. It returns the result of Next.
func (h *Home) apply(v *version) (row []byte, ok bool, err error) {
	e := &h.entry
	if v.row == nil {
		e.wide, e.rest = nil, nil
		clear(e.links)
		return nil, true, nil
	}

	// A new fact asks every join. So a version that has asked fewer is an update, and home must
	// already have its fact.
	if e.wide == nil && len(h.claims) < len(h.joins) {
		return nil, false, errUnknownFact
	}

	h.inputs[Fact].row = v.row
	replaced := uint64(1 << Fact)
	for _, c := range h.claims {
		answers := h.waits.answers[c.join]
		replaced |= h.use(&answers[c.at])
		h.waits.answers[c.join] = without(answers, c.at)
	}
	return h.rebuild(replaced)
}

// use makes a the current row of its dimension, and returns the bit of that input.
func (h *Home) use(a *answer) uint64 {
	h.entry.links[a.join], h.inputs[a.join+1].row = a.link, a.row
	return 1 << (a.join + 1)
}

// rebuild replaces the columns of some inputs in the entry, and returns the result of Next.
func (h *Home) rebuild(replaced uint64) (row []byte, ok bool, err error) {
	e, stored := &h.entry, h.inputs[len(h.joins)+1:]
	stored[0].row, stored[1].row = e.wide, e.rest
	if e.wide, err = h.wide.build(h.inputs, replaced); err != nil {
		return nil, false, err
	}
	if e.rest, err = h.rest.build(h.inputs, replaced); err != nil {
		return nil, false, err
	}

	// An inner join without a match leaves the fact without a result.
	if !e.passes(h.joins) {
		return nil, true, nil
	}
	return e.wide, true, nil
}

// Parts implements stage.Assembler. The returned bytes leave out the queued versions and answers.
// Those stay in h.waiting, and only AllParts encodes them, for a checkpoint. Waits that have become
// empty are kept for reuse.
func (h *Home) Parts() []byte {
	h.parts = h.entry.appendParts(h.parts[:0], h.joins, nil)

	was, is := h.waits.counted, h.waits.load()
	h.load.versions += is.versions - was.versions
	h.load.bytes += is.bytes - was.bytes
	h.waits.counted = is

	switch {
	case h.waits.isEmpty():
		if h.listed {
			delete(h.waiting, string(h.key))
		}
		if len(h.spare) < maxSpare && h.waits.isSmall() {
			h.waits.reset()
			h.spare = append(h.spare, h.waits)
		}
	case !h.listed:
		h.waiting[string(h.key)] = h.waits
	}
	return h.parts
}

// Unstored implements stage.Assembler. It lists the facts whose waits are only in memory, so that
// the stage can call AllParts for each of them before a checkpoint.
func (h *Home) Unstored() iter.Seq2[record.KeyGroup, []byte] {
	return func(yield func(record.KeyGroup, []byte) bool) {
		for key, w := range h.waiting {
			if !yield(w.group, []byte(key)) {
				return
			}
		}
	}
}

// AllParts implements stage.Assembler.
func (h *Home) AllParts(key, row, parts []byte) ([]byte, error) {
	if _, err := h.entry.read(row, parts); err != nil {
		return nil, err
	}
	h.parts = h.entry.appendParts(h.parts[:0], h.joins, h.waiting[string(key)])
	return h.parts, nil
}
