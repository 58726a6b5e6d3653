package shell

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/app/query/display"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/tests/kafkatest"
)

// brokerVariable makes the test binary a shell, because the line editor uses the standard streams.
const brokerVariable = "SHELL_TEST_BROKER"

func TestMain(m *testing.M) {
	if os.Getenv(brokerVariable) == "" {
		m.Run()
		return
	}
	ctx := context.Background()
	client, err := scan.Open(ctx, kafka.Options{
		Brokers: []string{os.Getenv(brokerVariable)}, ControlTimeout: kafkatest.Patience,
	})
	if err == nil {
		o := query.Options{Cluster: &query.Cluster{Client: client}, Out: os.Stdout, Screen: display.SizeOf(os.Stdout)}
		o.Warn = func(text string) { fmt.Println(text) }
		s := New(o)
		s.patience = kafkatest.Patience
		err = s.Interact(ctx, HistoryFile(), os.Stderr)
	}
	fmt.Println("ended with", err)
}

// user is the other end of a shell's pseudo-terminal.
type user struct {
	t        *testing.T
	terminal *os.File
	unread   string
}

func startShell(t *testing.T, broker, historyFile string) *user {
	ctx, cancel := context.WithTimeout(t.Context(), kafkatest.Patience)
	cmd := exec.CommandContext(ctx, os.Args[0])
	cmd.Env = append(os.Environ(), brokerVariable+"="+broker, "TERM=xterm", "LC_ALL=C.UTF-8",
		"WEIR_SQL_HISTORY="+historyFile)
	f, err := pty.StartWithSize(cmd, &pty.Winsize{Rows: 8, Cols: 60})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // the shell prints how it has ended
		f.Close()
	})
	u := &user{t: t, terminal: f}
	u.types("", "weir> ")
	return u
}

// types sends keys, and waits for each of the texts in turn.
func (u *user) types(keys string, texts ...string) {
	u.t.Helper()
	fmt.Fprint(u.terminal, keys)
	buffer := make([]byte, 4096)
	for _, want := range texts {
		for !strings.Contains(u.unread, want) {
			n, err := u.terminal.Read(buffer)
			u.unread += string(buffer[:n])
			if err != nil {
				u.t.Fatalf("expected %q after the keys %q, found %q", want, keys, u.unread)
			}
		}
		_, u.unread, _ = strings.Cut(u.unread, want)
	}
}

func TestOnAPseudoTerminal(t *testing.T) {
	k, historyFile := kafkatest.Fake(t), filepath.Join(t.TempDir(), "history")
	k.CreateExactTopic("views", 1)
	produce := func(pages ...string) {
		var records []kafkatest.Record
		for _, page := range pages {
			records = append(records, kafkatest.Record{Value: []byte(`{"page":"` + page + `"}`)})
		}
		k.Produce("views", records...)
	}
	frame := func(lines ...string) string { return "\x1b[H" + strings.Join(lines, "\x1b[K\r\n") }
	produce("a日本", `b\u001b[2J`)
	u := startShell(t, k.Brokers()[0], historyFile)
	u.types("SELECT nothing;\r", "unknown column", "weir> ")
	u.types("SELECT 'open;\r", "   -> ")
	u.types("z", "z")
	u.types("\x03", "^C", "weir> ")
	u.types("SEL\t page, COUNT(*) n\r\tFROM vi\t GROUP BY pag\t;\r",
		frame("page        n", "a日本       1", `"b\x1b[2J"  1`))

	produce("a日本", "c10", "c9", "d", "e"+strings.Repeat("x", 99))
	u.types("", frame("page        n", "a日本       2", `"b\x1b[2J"  1`, "c9          1", "c10         1",
		"", "records read: 7",
		"rows: 6 (the first 4 shown)"))
	if err := pty.Setsize(u.terminal, &pty.Winsize{Rows: 20, Cols: 20}); err != nil {
		t.Fatal(err)
	}
	u.types("", "\nexxxxxxxxxxxxxx…  1\x1b")
	u.types("\x03", "\x1b[?1049l", strings.Repeat("x", 99), "rows: 6\r\n", "weir> ")
	u.types("\x04", "ended with <nil>")

	u = startShell(t, k.Brokers()[0], historyFile)
	// Ctrl-P stands for Up, whose escape sequence the editor drops if reading it takes 50 ms.
	u.types("\x10", "SELECT page, COUNT(*) n FROM views GROUP BY page;")
	u.types("\x15DESCRIBE views;\r", "page  STRING")
}
