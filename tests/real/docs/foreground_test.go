package docs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/ports"
)

// foregroundInfo marks a block whose command keeps a terminal busy until the reader interrupts it.
const foregroundInfo = "console foreground"

// foreground returns a step that starts the block's command, and waits for the last line shown.
func (b block) foreground() step {
	last := strings.NewReplacer("'", `'\''`, "...", "'*'").Replace(b.body[len(b.body)-1])
	command := fmt.Sprintf(`terminal=$(mktemp)
%s >"$terminal" 2>&1 & foreground=$!
until [[ $(<"$terminal") == *'%s'* ]] || ! kill -0 $foreground; do sleep 0.05; done
echo "$(<"$terminal")"; rm "$terminal"; kill -0 $foreground`, strings.TrimPrefix(b.body[0], "$ "), last)
	return step{line: b.line + 1, command: command, checked: true, want: slices.Concat(b.body[1:], []string{"..."})}
}

// withInterrupts adds a step for each line that tells the reader to end the foreground command.
func (p page) withInterrupts(steps []step) []step {
	for i, line := range p.prose {
		if strings.HasPrefix(line, "Press Ctrl-C") {
			steps = append(steps, step{line: i + 1, command: "kill -INT $foreground && wait $foreground"})
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int { return a.line - b.line })
	return steps
}

// replacing changes a text in the blocks of p. It fails the test if no block has the text, because
// a command could then reach an address that is not the test's.
func (p page) replacing(t *testing.T, old, with string) page {
	t.Helper()
	found := false
	for _, b := range p.blocks {
		for i, line := range b.body {
			found = found || strings.Contains(line, old)
			b.body[i] = strings.ReplaceAll(line, old, with)
		}
	}
	if !found {
		t.Fatalf("no block of %s has %s", p.name, old)
	}
	return p
}

// onFreePort moves the playground of a page to a free port.
func (p page) onFreePort(t *testing.T) page {
	t.Helper()
	_, port, _ := strings.Cut(ports.Free(t), ":")
	return p.replacing(t, "19092", port)
}

// tutorial returns the page, with its HTTP requests sent to the address in WEIR__HTTP__LISTEN.
func tutorial(t *testing.T) page {
	p := readPage(t, "docs/start/getting-started.md")
	return p.replacing(t, "127.0.0.1:8470", "--noproxy 127.0.0.1 $WEIR__HTTP__LISTEN")
}
