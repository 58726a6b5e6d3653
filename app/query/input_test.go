package query

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// over returns the options for a query of the table t.
func over(t *testing.T, name string, content io.Reader) Options {
	in, err := ReadFile(name, content, func(string) {})
	must(t, err)
	t.Cleanup(in.Close)
	return Options{Files: map[string]*Input{"t": in}}
}

func TestRowsOfAStreamPrintBeforeItEnds(t *testing.T) {
	t.Parallel()
	r, w := io.Pipe()
	defer w.Close()
	out, _ := follow(t, "SELECT SUM(n) s FROM t", over(t, "stdin", r))
	for _, sum := range []string{"2", "4"} {
		fmt.Fprintln(w, `{"n":2}`)
		out.await(t, `+ {"s":`+sum)
	}
}

func TestFilesAndStreamsGiveTheSameRows(t *testing.T) {
	var long strings.Builder
	for i := range 2*chunkRows + 9 {
		fmt.Fprintf(&long, "{\"n\":%d}\n\n", (i+4000)%4100)
	}
	for _, c := range [][3]string{
		{"zip;n;ok;x\n007;2;TRUE;\n8;1.5;false;", "SELECT * FROM t WHERE ok", `{"zip":"007","n":2,"ok":true,"x":null}`},
		{"a,b\n", "SELECT COUNT(b) n FROM t", `{"n":0}`},
		{long.String(), "SELECT n FROM t ORDER BY n DESC LIMIT 2", "{\"n\":4099}\n{\"n\":4098}\n"},
		{long.String(), "SELECT 1 / (n - 3000) FROM t", "the record at stdin:6201 fails"},
	} {
		wantFinal(t, over(t, "stdin", strings.NewReader(c[0])), c[1], c[2])
		wantFinal(t, over(t, "stdin", iotest.HalfReader(strings.NewReader(c[0]))), c[1], c[2])
	}
}

func TestAnErrorBehindAJoinShowsTheRow(t *testing.T) {
	const script = "SELECT a.n / b.m FROM t a JOIN t b ON a.n = b.n"
	wantFinal(t, over(t, "t.csv", strings.NewReader("n,m\n1,0\n")), script,
		`a result of the record at t.csv:2 fails: division by zero; the row is {"l_n":1,"r_m":0,"r_n":1}`)
}

func TestPruningKeepsTheRowsThatOffsetNeeds(t *testing.T) {
	const script = "SELECT n FROM t ORDER BY n LIMIT 1 OFFSET 1"
	wantFinal(t, over(t, "t.csv", strings.NewReader("n\n1\n2\n"+strings.Repeat("3\n", chunkRows+9))), script, `{"n":2}`)
}

// endless repeats a line.
type endless string

func (e endless) Read(p []byte) (int, error) { return copy(p, e), nil }

func TestAnEndlessStreamIsNotHeld(t *testing.T) {
	o := over(t, "stdin", endless(`{"s":"`+strings.Repeat("x", 32<<10)+"\"}\n"))
	o.Files["t"].pipe.limit = chunkBytes
	const script = "CREATE TABLE t (s STRING); SELECT 1 AS one FROM t LIMIT 150"
	wantFinal(t, o, script, strings.Repeat("{\"one\":1}\n", 150))
	if size := o.Files["t"].pipe.size; size > 3*chunkBytes {
		t.Errorf("%d bytes are kept", size)
	}
	wantFinal(t, o, script, "save it in a file")
}

func TestAnUnknownTableMayBeATopic(t *testing.T) {
	wantFinal(t, Options{}, "SELECT * FROM orders", "--brokers")
}

func TestTheAdviceForANumberFitsItsType(t *testing.T) {
	for to, form := range map[string]string{"INT": "1234", "DECIMAL(9, 2)": "1234.50"} {
		wantFinal(t, Options{}, "SELECT CAST(qty AS "+to+") FROM (VALUES ('3 pcs')) t (qty)",
			"expected a form such as "+form+"; make sure that the column is a STRING, and use REPLACE")
	}
}
