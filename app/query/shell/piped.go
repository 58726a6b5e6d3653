package shell

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/internal/formats/textfile"
	"github.com/weirstream/weir/sql/syntax"
)

// maxSplits limits how many lines of one statement may contain a semicolon, as inside a string.
// Each such line makes add scan the whole statement again, which would take quadratic time.
const maxSplits = 1000

var errTooLong = errors.New("the statement has more than 1MiB or 1,000 semicolons; " +
	"look for a missing semicolon or quote")

// pending collects lines until they form statements.
type pending struct {
	text strings.Builder
	// started is true if text has more than comments.
	started bool
	// splits counts the lines with a semicolon since the last complete statement; see maxSplits.
	splits int
}

// add returns the statements that a line completes. HELP and QUIT need no semicolon.
func (p *pending) add(line string) (statements []syntax.Source, err error) {
	if p.text.Len()+len(line) > syntax.MaxScript || p.splits > maxSplits {
		*p = pending{}
		return nil, errTooLong
	}
	if !p.started && slices.Contains([]string{"help", "quit", "exit"}, strings.ToLower(strings.TrimSpace(line))) {
		line += ";"
	}
	p.text.WriteString(line + "\n")
	if !strings.Contains(line, ";") {
		p.started = p.started || !syntax.Source(line).IsBlank()
		return nil, nil
	}
	statements, rest := syntax.Split(p.source())
	p.started, p.splits = !rest.IsBlank(), p.splits+1
	if statements != nil {
		p.splits = 0
	}
	p.text.Reset()
	p.text.WriteString(string(rest))
	return statements, nil
}

func (p *pending) source() syntax.Source { return syntax.Source(p.text.String()) }

// await returns the result of a blocking read, unless ctx ends first. The read cannot be
// interrupted, so its goroutine then keeps running.
func await[T any](ctx context.Context, read func() (T, error)) (none T, _ error) {
	var value T
	done := make(chan error, 1)
	go func() {
		var err error
		value, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return value, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

// Pipe reads statements and runs them as they arrive, without prompts. It ends at the first error.
// name is what messages call the input.
func (s *Shell) Pipe(ctx context.Context, name string, in io.Reader) error {
	text := textfile.NewReader(in)
	lines, part := &statementReader{in: bufio.NewReaderSize(text, syntax.MaxScript+2)}, query.Part{Name: name}
	for !lines.ended && ctx.Err() == nil {
		statements, err := await(ctx, lines.next)
		if errors.Is(err, errTooLong) {
			return mistake(part, syntax.Errorf(0, "%v", err))
		} else if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		for _, part.Text = range statements {
			if err := s.execute(ctx, part); errors.Is(err, errQuit) {
				return nil
			} else if err != nil {
				return err
			}
			part = part.Next()
		}
	}
	return nil
}

// statementReader splits piped input into statements. ended is true once the input has ended.
type statementReader struct {
	in      *bufio.Reader
	pending pending
	ended   bool
}

// next reads up to the end of a statement. The last statement needs no semicolon.
func (r *statementReader) next() (statements []syntax.Source, _ error) {
	for statements == nil {
		line, err := r.in.ReadSlice('\n')
		r.ended = errors.Is(err, io.EOF)
		// A line that fills the buffer is longer than any script, so add rejects it with
		// errTooLong.
		if err != nil && !r.ended && !errors.Is(err, bufio.ErrBufferFull) {
			return nil, err
		}
		statements, err = r.pending.add(strings.TrimSuffix(string(line), "\n"))
		if err != nil || r.ended {
			return append(statements, r.pending.source()), err
		}
	}
	return statements, nil
}
