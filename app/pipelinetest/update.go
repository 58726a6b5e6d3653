package pipelinetest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/formats/textfile"
	"github.com/weirstream/weir/record"
)

// place tells where an expect step is in the file, or where an implied one would be. A step is
// implied if the test does not end with expect, and so expects no further records.
type place struct {
	// entry is the YAML key "expect" with its value. For an implied step, it is the test's "inputs" or
	// "steps", after which the new step will be written.
	entry   entry
	implied bool
	// isStep is true if an implied step must be written as an item of the list "steps". needsEnd is
	// true if an item "end" must be written before it.
	isStep, needsEnd bool
	// editable is true if the entry has lines of its own that only this test uses.
	editable bool
}

func placeAfter(parent *yaml.Node, e entry) place {
	return place{entry: e, implied: true, editable: owns(parent, e)}
}

func isBlock(n *yaml.Node) bool { return n.Alias == nil && n.Style&yaml.FlowStyle == 0 }

// owns reports whether e is written in the block mapping parent itself.
func owns(parent *yaml.Node, e entry) bool {
	return isBlock(parent) && slices.Contains(parent.Content, e.key)
}

// edit replaces File.lines[from:to] with lines.
type edit struct {
	from, to int
	lines    []string
}

// updateRounds bounds the passes of Update. One pass may not be enough: if it rewrites an expectation
// with a YAML anchor, it also changes each test that refers to the anchor.
const updateRounds = 4

// Update rewrites the expect steps of the selected tests that differ from the output, and reports
// whether there were any. It skips tests whose job fails unexpectedly. The file is replaced only after
// the new expectations have been parsed and have passed.
func (f *File) Update(ctx context.Context, o Options) (changed bool, err error) {
	next := f
	// Each round edits the text in memory, and the next round runs the tests on it. No edits in the
	// first round means that the file is right as it is. No edits in a later round means that the
	// new text has passed.
	for round := range updateRounds {
		edits, err := next.edits(ctx, o)
		if err != nil || len(edits) == 0 && round == 0 {
			return false, err
		}
		if len(edits) == 0 {
			if err := replaceFile(f.path, f.data, next.data); err != nil {
				return false, fmt.Errorf("updating %s: %w", f.path, err)
			}
			// parse has not set these: the variants of the file for views, and the environment
			// variables to restore when the file is closed.
			next.byView, next.changed = f.byView, f.changed
			*f = *next
			return true, nil
		}
		next, err = parse(f.path, next.apply(edits), func(setup) (*pipeline, error) { return f.pipeline, nil })
		if err != nil {
			return false, fmt.Errorf("%s was not updated, because the result would be invalid: %s", f.path, err.Error())
		}
	}
	return false, fmt.Errorf("%s was not updated, because the output differs from run to run", f.path)
}

// edits runs the selected tests, and returns an edit for each expect step that differs from the
// output. It skips a test whose job does not fail or succeed as the test demands.
func (f *File) edits(ctx context.Context, o Options) (edits []edit, err error) {
	for _, t := range f.tests {
		if !o.selects(t) {
			continue
		}
		tr, out, err := f.first(ctx, t)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", f.path, t.line, err)
		}
		if tr.checkFailure(out) != "" {
			continue
		}
		for i := range t.steps {
			if s := &t.steps[i]; len(tr.checkStep(s, out.received[i])) > 0 {
				e, err := f.rewrite(s.place, tr.expectNode(s, out.received[i]))
				if err != nil {
					return nil, fmt.Errorf("%s:%d: %w", f.path, s.line, err)
				}
				edits = append(edits, e)
			}
		}
	}
	return edits, nil
}

// expectNode returns the new value of an expect step. The outputs that the step lists keep their
// order, and the others follow if they have received records.
func (t *trial) expectNode(s *step, received map[*output][]record.Record) *yaml.Node {
	n, all := &yaml.Node{Kind: yaml.MappingNode}, slices.Clone(s.expect)
	for _, o := range t.pipeline.outputs {
		if x := s.expectation(o); !x.entry.given() && len(received[o]) > 0 {
			x.entry.key = stringNode(o.name)
			all = append(all, x)
		}
	}
	for _, x := range all {
		list, key := t.listNode(x, received[x.output]), x.entry.key
		if len(list.Content) == 0 { // the encoder misplaces a comment between a key and []
			list.LineComment, key = key.LineComment, stringNode(x.entry.name)
		}
		n.Content = append(n.Content, key, list)
	}
	return n
}

// listNode returns the records of one output. Records that match keep their nodes, and changed
// records keep their comments.
func (t *trial) listNode(x expectation, got []record.Record) *yaml.Node {
	pairs := x.align(got, t.timeline.start)
	if x.entry.value != nil && !slices.ContainsFunc(pairs, differs) {
		return x.entry.value
	}
	list := &yaml.Node{Kind: yaml.SequenceNode, Content: make([]*yaml.Node, len(got))}
	for _, p := range pairs {
		switch {
		case p.equal:
			list.Content[p.got] = x.records[p.want].node
		case p.got >= 0 && p.want >= 0:
			old := &x.records[p.want]
			n := recordNode(&got[p.got], x.output, old, t.timeline.start)
			n.HeadComment, n.LineComment = old.node.HeadComment, strings.Join(lineComments(old.node), " ")
			list.Content[p.got] = n
		case p.got >= 0:
			list.Content[p.got] = recordNode(&got[p.got], x.output, new(expected), t.timeline.start)
		}
	}
	return list
}

func lineComments(n *yaml.Node) (comments []string) {
	if n.LineComment != "" {
		comments = append(comments, n.LineComment)
	}
	for _, child := range n.Content {
		comments = append(comments, lineComments(child)...)
	}
	return comments
}

// withoutFootComments returns a copy of n without foot comments. The YAML parser may attach a comment
// that follows an entry to the entry's nodes. That comment stays in the file, so encoding it with the
// nodes would duplicate it.
func withoutFootComments(n *yaml.Node) *yaml.Node {
	own := *n
	own.FootComment, own.Content = "", nil
	if own.Tag == "!!merge" { // otherwise the encoder would write "!!merge <<" for "<<"
		own.Tag = ""
	}
	for _, child := range n.Content {
		own.Content = append(own.Content, withoutFootComments(child))
	}
	return &own
}

// rewrite returns the edit that gives the expect step at p the value n. An implied step is added
// after p.entry, and a written one is replaced. Comment lines that n lacks are kept below the new
// lines.
func (f *File) rewrite(p place, n *yaml.Node) (edit, error) {
	if !p.editable {
		return edit{}, errors.New("--update cannot rewrite a test or step that is in braces or comes from an alias; " +
			"write expect on a line of its own")
	}
	body, err := encode(withoutFootComments(n))
	from, column := p.entry.key.Line-1, p.entry.key.Column-1
	e, head := edit{from: from, to: f.entryEnd(from, column)}, "expect:"
	switch {
	// Add an item to the list of steps, with the dash indented like that of the first item.
	case p.isStep:
		dash := strings.Repeat(" ", p.entry.value.Content[0].Column-1)
		if line := f.lines[p.entry.value.Content[0].Line-1]; strings.HasPrefix(strings.TrimSpace(line), "-") {
			dash = line[:indentOf(line)] + "- "
		}
		if p.needsEnd {
			e.lines = append(e.lines, dash+"end")
		}
		e.from, head, column = e.to, dash+head, len(dash)
	// Add the key "expect" after the key "inputs".
	case p.implied:
		e.from, head = e.to, strings.Repeat(" ", column)+head
	default:
		head = f.lines[from][:column] + head + headSuffix(p.entry)
	}
	indent := strings.Repeat(" ", column+2)
	e.lines = append(e.lines, head)
	for line := range strings.SplitSeq(body, "\n") {
		if line != "" {
			line = indent + line
		}
		e.lines = append(e.lines, line)
	}
	for _, line := range f.lines[e.from:e.to] {
		if text := strings.TrimSpace(line); strings.HasPrefix(text, "#") && !strings.Contains(body, text) {
			e.lines = append(e.lines, line)
		}
	}
	return e, err
}

// headSuffix returns the anchor and the comment that follow the key "expect".
func headSuffix(e entry) (suffix string) {
	if e.value.Anchor != "" {
		suffix = " &" + e.value.Anchor
	}
	if comment := cmp.Or(e.key.LineComment, e.value.LineComment); comment != "" {
		suffix += " " + comment
	}
	return suffix
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// entryEnd returns the index after the last line of the entry whose key is at the position
// (from, column), both from 0. The entry includes lines that are indented further, closing brackets,
// and list items at the key's own indentation. Blank lines, and comments that are not indented
// further, belong to it only if more of the entry follows.
func (f *File) entryEnd(from, column int) int {
	end := from + 1
	for i := end; i < len(f.lines); i++ {
		text, indent := strings.TrimSpace(f.lines[i]), indentOf(f.lines[i])
		switch {
		case text == "", text[0] == '#' && indent <= column:
		case indent > column, text[0] == '}', text[0] == ']', indent == column && text[0] == '-':
			end = i + 1
		default:
			return end
		}
	}
	return end
}

// apply returns the edited file as UTF-8. It keeps CRLF line ends and a UTF-8 byte order mark.
func (f *File) apply(edits []edit) []byte {
	slices.SortStableFunc(edits, func(a, b edit) int { return a.from - b.from })
	var lines []string
	done := 0
	for _, e := range edits {
		// Tests that share a step through a YAML alias give edits of the same lines. Apply only the first.
		if e.from >= done {
			lines, done = append(append(lines, f.lines[done:e.from]...), e.lines...), e.to
		}
	}
	mark, end := "", "\n"
	if bytes.HasPrefix(f.data, []byte("\ufeff")) {
		mark = "\ufeff"
	}
	if bytes.Contains(f.data, []byte("\r\n")) {
		end = "\r\n"
	}
	return []byte(mark + strings.Join(append(lines, f.lines[done:]...), end))
}

// replaceFile atomically replaces the content of a file with data. It fails if the present content is
// not equal to old. It keeps the mode and symbolic links.
func replaceFile(path string, old, data []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if now, err := textfile.Read(path, maxFile); err != nil || !bytes.Equal(now, old) {
		return cmp.Or(err, errors.New("the file has changed while its tests ran"))
	}
	temp, err := os.CreateTemp(filepath.Dir(path), ".weir-test-*")
	if err != nil {
		return err
	}
	_, err = temp.Write(data)
	if err = errors.Join(err, temp.Chmod(info.Mode().Perm()), temp.Sync(), temp.Close()); err == nil {
		err = os.Rename(temp.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(temp.Name()))
	}
	return nil
}
