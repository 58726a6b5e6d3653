// Package panes converts the state of hopping windows from an old layout. That layout occurs in
// checkpoints with plan version 0.
//
// A pane is the slice of time that overlapping windows share: a window of an hour that hops by ten
// minutes has six. The old layout has one entry for each pane. Today, a window finds the panes of a
// key through one entry, called a pack. The conversion keeps all entries, and adds the packs.
package panes

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"os"
	"time"

	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/verb"
)

// Unpacked marks a hopping window whose keys have no packs yet. Package document puts it into the
// JSON member state_form of that operator when it converts a stored plan, so that the restore uses
// Pack.
const Unpacked = 1

// Pack returns the conversion of the entries of a window that is marked Unpacked. The restore
// passes a temporary directory to Scratch, calls Value for each stored entry, and then calls
// Finish, which may add entries.
func Pack() verb.Comparison {
	return verb.Comparison{
		Notes: []string{"its windows are converted from the layout of an earlier release"},
		Migrate: func(_, _ time.Time) verb.Migration {
			p := new(packer)
			return verb.Migration{Scratch: p.useDir, Value: p.note, Finish: p.emitPacks}
		},
	}
}

// packer gives each key of a hopping window a pack that refers to its panes, which stay in place.
// An open pane still gets records, and a sealed one does not. The two kinds are in different state
// tables. The packer therefore writes the keys of each table to a file, and merges the two files.
// It holds two keys in memory.
type packer struct{ open, sealed spool }

func (p *packer) useDir(dir string) { p.open.dir, p.sealed.dir = dir, dir }

// note keeps an entry, and records its key in a spool if it is a pane. A window.Outside describes
// panes of one key that have entries of their own, as all panes of the old layout do.
func (p *packer) note(e verb.Entry) (_ []byte, keep bool, err error) {
	panes, err := window.OutsideOf(e)
	switch {
	case panes == nil:
	case panes.HasOpen():
		err = p.open.add(panes)
	default:
		err = p.sealed.add(panes)
	}
	return e.Value, true, err
}

// emitPacks merges the two spools, and emits one pack for each key.
func (p *packer) emitPacks(emit func(verb.Entry) error) error {
	defer p.open.close()
	defer p.sealed.close()

	err := errors.Join(p.open.rewind(), p.sealed.rewind())
	for err == nil && (p.open.head != nil || p.sealed.head != nil) {
		switch order := compareKeys(p.open.head, p.sealed.head); {
		case order < 0:
			err = p.open.emitHead(emit)
		case order > 0:
			err = p.sealed.emitHead(emit)
		default:
			// The key has both kinds of panes. The next iteration emits their common pack.
			p.open.head.Include(p.sealed.head)
			err = p.sealed.advance()
		}
	}
	return err
}

// compareKeys orders keys as a table does, and nil after all others. At most one is nil.
func compareKeys(a, b *window.Outside) int {
	switch {
	case a == nil:
		return 1
	case b == nil:
		return -1
	}
	return cmp.Or(cmp.Compare(a.Group, b.Group), bytes.Compare(a.Key, b.Key))
}

var errUnsorted = errors.New("the entries of a hopping window are not in the order of their key groups and keys")

// spool is a sorted list of keys in a temporary file. It is first written and then read.
type spool struct {
	dir string
	// head is the key that is about to be written, or that was read last. It is nil at the end.
	head *window.Outside

	file    *os.File
	buffer  *bufio.Writer
	encoder *json.Encoder
	decoder *json.Decoder
}

// add notes some panes of a key. It merges those of one key in head, and writes head when the next
// key begins.
func (s *spool) add(panes *window.Outside) error {
	if s.head == nil {
		s.head = panes
		return s.create()
	}

	switch order := compareKeys(s.head, panes); {
	case order == 0:
		s.head.Include(panes)
		return nil
	case order > 0:
		return errUnsorted
	}
	complete := s.head
	s.head = panes
	return s.encoder.Encode(complete)
}

// create opens the temporary file. It unlinks the file at once, so that a later error or kill does
// not leave it behind.
func (s *spool) create() (err error) {
	if s.file, err = os.CreateTemp(s.dir, "weir-panes-"); err != nil {
		return err
	}
	s.buffer = bufio.NewWriter(s.file)
	s.encoder = json.NewEncoder(s.buffer)
	return os.Remove(s.file.Name())
}

// rewind ends the writing, and reads the first key.
func (s *spool) rewind() error {
	if s.head == nil {
		return nil
	}
	if err := s.encoder.Encode(s.head); err != nil {
		return err
	}
	if err := s.buffer.Flush(); err != nil {
		return err
	}
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return err
	}

	s.decoder = json.NewDecoder(bufio.NewReader(s.file))
	return s.advance()
}

// advance reads the next key into head, which becomes nil at the end of the file.
func (s *spool) advance() error {
	s.head = new(window.Outside)
	err := s.decoder.Decode(s.head)
	if errors.Is(err, io.EOF) {
		s.head = nil
		return nil
	}
	return err
}

// emitHead emits the pack of the current key, and advances to the next key.
func (s *spool) emitHead(emit func(verb.Entry) error) error {
	if err := emit(s.head.Pack()); err != nil {
		return err
	}
	return s.advance()
}

func (s *spool) close() {
	if s.file != nil {
		_ = s.file.Close() // its content is no longer needed
	}
}
