package star

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
)

// waits has the versions and the answers of one fact that wait for each other. They stay in memory
// between barriers. A fact that changes often can have thousands, and if they were in its stored
// entry, each record would have to rewrite them all.
//
// They are stored as the number of answers (uvarint), the answers, and the versions. Each has its
// length in front.
type waits struct {
	group record.KeyGroup
	// versions has the oldest first. A version that arrived at an empty queue is kept as its bytes.
	// Any other is kept as recordMark and its whole record; see Home.enqueue.
	versions [][]byte
	// answers has those of each join in the order of their arrival.
	answers [][]answer
	// chunk is the buffer into which keep copies versions and answers.
	chunk []byte
	// copies counts the copies since reset, and copied their bytes.
	copies, copied int
	// counted is the part of Home.load that stands for w.
	counted load
}

// load is what waits for one fact, or for all.
type load struct{ versions, bytes int }

// itemBytes is about the memory that a version or an answer takes beside its copy.
const itemBytes = 128

// load estimates the bytes from the average size of a copy.
func (w *waits) load() load {
	items := len(w.versions)
	for _, list := range w.answers {
		items += len(list)
	}
	if items == 0 {
		return load{}
	}
	return load{len(w.versions), chunkSize + items*(itemBytes+w.copied/w.copies)}
}

// recordMark is the first byte of an element of waits.versions that holds a whole record. A plain
// version starts with the byte Fact, so the two cannot be confused.
const recordMark = Fact + 1

// chunkSize is enough for a typical version with its answers.
const chunkSize = 512

// maxSmall limits the bytes that a waits value may have copied if Home is to keep it for reuse. A
// larger one would hold on to too much memory.
const maxSmall = 4 * chunkSize

// keep returns a copy of b that stays valid until reset.
func (w *waits) keep(b []byte) []byte {
	if len(b) > cap(w.chunk)-len(w.chunk) {
		w.chunk = make([]byte, 0, max(len(b), chunkSize))
	}
	w.copies++
	w.copied += len(b)
	at := len(w.chunk)
	w.chunk = append(w.chunk, b...)
	return w.chunk[at:len(w.chunk):len(w.chunk)]
}

func (w *waits) isEmpty() bool {
	return len(w.versions) == 0 && !slices.ContainsFunc(w.answers, func(list []answer) bool { return len(list) > 0 })
}

// isSmall reports whether the chunk and the lists of w hold little memory, however few elements are
// left in them.
func (w *waits) isSmall() bool { return w.copied <= maxSmall }

// reset makes an empty w reuse its memory.
func (w *waits) reset() { w.chunk, w.copies, w.copied = w.chunk[:0], 0, 0 }

// addAnswer takes the bytes of an answer to a question.
func (w *waits) addAnswer(b []byte) error {
	var a answer
	if err := a.read(w.keep(b), len(w.answers)); err != nil {
		return err
	}
	w.answers[a.join] = append(w.answers[a.join], a)
	return nil
}

// follow handles a changed row of a dimension. It puts the new row into each waiting answer for the
// same foreign key, which would otherwise give its fact an outdated row later.
func (w *waits) follow(update *answer) {
	for i := range w.answers[update.join] {
		if a := &w.answers[update.join][i]; a.follows(&update.link) {
			a.matched, a.row = update.matched, bytes.Clone(update.row)
			w.copies++
			w.copied += len(update.row)
		}
	}
}

// find returns the position of the oldest answer to a question, or -1. Answers arrive nearly in the
// order of their questions, so it is near the front.
func (w *waits) find(join int, question []byte) int {
	for i := range w.answers[join] {
		if string(w.answers[join][i].question) == string(question) {
			return i
		}
	}
	return -1
}

// without removes an element near the front of a list. A list that becomes empty keeps its memory.
func without[E any](list []E, at int) []E {
	copy(list[1:at+1], list[:at])
	clear(list[:1]) // it would keep a chunk alive
	if len(list) == 1 {
		return list[:0]
	}
	return list[1:]
}

func (w *waits) append(dst []byte) []byte {
	answers := slices.Concat(w.answers...)
	dst = binary.AppendUvarint(dst, uint64(len(answers)))
	for i := range answers {
		dst = sized.Append(dst, answers[i].append(nil))
	}
	for _, v := range w.versions {
		dst = sized.Append(dst, v)
	}
	return dst
}

// read adds what append has written.
func (w *waits) read(stored []byte) error {
	answers, n := binary.Uvarint(stored)
	if n <= 0 {
		return errCorrupt
	}
	for rest := stored[n:]; len(rest) > 0 || answers > 0; {
		field, later, ok := sized.Cut(rest)
		if !ok || len(field) == 0 {
			return errCorrupt
		}
		rest = later

		if answers == 0 {
			w.versions = append(w.versions, w.keep(field))
			continue
		}
		answers--
		if err := w.addAnswer(field); err != nil {
			return err
		}
	}
	return nil
}
