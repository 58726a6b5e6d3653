package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"
)

// maxAnswer limits the bytes of an answer. The names of jobs and instances are shorter.
const maxAnswer = 1024

// confirmByName asks on a terminal, and fails unless the user types name. Without a terminal it
// fails at once. Its error of type unconfirmed makes the command suggest --yes.
func confirmByName(ctx context.Context, in io.Reader, out io.Writer, question, name string) error {
	if f, ok := in.(*os.File); !ok || !term.IsTerminal(int(f.Fd())) {
		return unconfirmed{errors.New("nothing is changed yet")}
	}
	if _, err := fmt.Fprintf(out, "\n%s, %s: ", question, name); err != nil {
		return err
	}
	// A read from a terminal cannot be canceled. After Ctrl-C it ends with the process.
	answers := make(chan string, 1)
	go func() {
		answer, _ := bufio.NewReader(io.LimitReader(in, maxAnswer)).ReadString('\n') // a failed read confirms nothing
		answers <- answer
	}()
	select {
	case answer := <-answers:
		if strings.TrimSpace(answer) == name {
			return nil
		}
	case <-ctx.Done():
	}
	return unconfirmed{errors.New("not confirmed, nothing is changed")}
}
