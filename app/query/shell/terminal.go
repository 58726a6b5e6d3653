package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/peterh/liner"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/app/query/display"
	"github.com/weirstream/weir/sql/syntax"
)

// terminal is a shell with a line editor.
type terminal struct {
	*Shell
	editor    *liner.State
	history   history
	completer completer
	pending   pending
	errOut    io.Writer
}

// Interact runs the shell on the standard input and output of the process, which must be a
// terminal. It prints errors to errOut and continues. historyFile may be empty.
func (s *Shell) Interact(ctx context.Context, historyFile string, errOut io.Writer) error {
	// A Ctrl-C between a query and the next prompt must not end the process.
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, os.Interrupt)
	defer signal.Stop(ignored)
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()

	t := &terminal{Shell: s, editor: liner.NewLiner(), history: history{historyFile, s.options.Warn}, errOut: errOut}
	defer t.editor.Close()
	t.editor.SetCtrlCAborts(true)
	t.editor.SetMultiLineMode(true)
	t.editor.SetTabCompletionStyle(liner.TabPrints)
	t.editor.SetWordCompleter(func(line string, at int) (string, []string, string) {
		before, after := string([]rune(line)[:at]), string([]rune(line)[at:])
		head, words := t.completer.complete(ctx, s, t.pending.source(), before, after)
		return head, words, after
	})
	for _, line := range t.history.load() {
		t.editor.AppendHistory(line)
	}
	fmt.Fprintln(errOut, "End a statement with a semicolon. HELP lists the statements, and Ctrl-D ends the shell.")
	var err error
	for err == nil {
		err = t.turn(ctx)
	}
	if errors.Is(err, errQuit) {
		return nil
	}
	return err
}

// turn reads a line, and runs the statements that it completes up to the first error.
func (t *terminal) turn(ctx context.Context) error {
	prompt := "   -> "
	if t.pending.source().IsBlank() {
		prompt, t.pending = "weir> ", pending{}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	line, err := await(ctx, func() (string, error) { return t.editor.Prompt(prompt) })
	switch {
	case errors.Is(err, liner.ErrPromptAborted):
		t.pending = pending{}
		return nil
	case errors.Is(err, io.EOF):
		fmt.Fprintln(t.options.Out)
		return errQuit
	case err != nil:
		return err
	}
	statements, err := t.pending.add(line)
	for i := 0; err == nil && i < len(statements); i++ {
		err = t.run(ctx, statements[i])
	}
	if err == nil || errors.Is(err, errQuit) {
		return err
	}
	for text := range strings.SplitSeq(err.Error(), "\n") {
		fmt.Fprintln(t.errOut, display.Text(text))
	}
	t.pending = pending{}
	return nil
}

// run runs a statement that Ctrl-C can end.
func (t *terminal) run(ctx context.Context, text syntax.Source) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
	defer stop()
	if line := text.OneLine(); line != "" {
		t.editor.AppendHistory(line)
		t.history.save(line)
	}
	t.completer = completer{} // the statement may change the names that Tab has cached
	return t.execute(ctx, query.Part{Name: "statement", Text: text})
}
