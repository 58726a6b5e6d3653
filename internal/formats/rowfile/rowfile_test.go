package rowfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"
)

func read(t testing.TB, in io.Reader, columns ...Column) string {
	return readAll(t, NewReader("f", in, columns))
}

// readAll returns the line and the value of each row, and then any error.
func readAll(t testing.TB, rows *Reader) (text string) {
	for {
		switch r, err := rows.Next(); {
		case errors.Is(err, io.EOF):
			return text + "."
		case err != nil:
			return text + err.Error()
		case r.Untyped && !json.Valid(r.Value):
			t.Fatalf("a CSV row became %q", r.Value)
		default:
			text += fmt.Sprintf("%d%s ", r.Line, r.Value)
		}
	}
}

func FuzzReader(f *testing.F) {
	for text, want := range map[string]string{
		"":                                      ".",
		"\ufeff{\"a\":\"}\\\"\"}\r\n\r\n{}\r{}": `1{"a":"}\""} 3{} 4{} .`,
		"\n[\n {\n \"a\": [{}]\n },{}\n]\n":     `3{"a":[{}]} 5{} .`,
		"```json\n{}\n```":                      "f:1: the line is a Markdown code fence",
		"{\"a\":[\n{},\n{}\n]}\n\ufeff{}":       `1{"a":[{},{}]} 5{} .`,
		"{\"a\":[\n{}\n{}\n{\"a\":\n- {}":       `1{"a":[ 2{} 3{} 4{"a": 5{} .`,
		"{\x00}\x00":                            "f:1: the file starts with a zero byte",
		"sep=:\nb:a\n=\"007\":5\"":              `3{"b":"007","a":"5\""} .`,
		"\"Sales\" net\na,b\n\ufeffa,b\n1,2":    `4{"a":"1","b":"2"} .`,
		"{\"a\":\n{\"a\":\"x\n[1]\n{}":          `1{"a": 2{"a":"x 3[1] 4{} .`,
		"[{},\n":                                "1{} f:2: the JSON array is not closed",
		"\xff\xfea\x00\n\x00\x3d\xd8\x00\xde":   `2{"a":"😀"} .`,
		"\nsep=;\nA;b,c,d;\n\"x\n\"\"\"; ;\n;;\nA;b,c,d;\n1;2": `4{"a":"x\n\"","b,c,d":null} 8{"a":"1","b,c,d":"2"} .`,
		"Sales, net\n\nb;A\n1;2":                               `4{"b":"1","a":"2"} .`,
		"a,b\n1\n":                                             "f:2: the row ends after column 1 of 2",
		"a,b\n\"1,2\n3,4":                                      "f:2: column 1: the quote is not closed",
		"a\n\xe9\n":                                            "f:2: column 1 is not UTF-8",
		"a,a\n":                                                "f:1: the header has the column",
		"1,2\n":                                                `f:1: the header lacks the columns ["a"]`,
	} {
		if got := read(f, strings.NewReader(text), Column{Name: "a"}); !strings.HasPrefix(got, want) {
			f.Errorf("%q gives %s, want %s", text, got, want)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if whole, bytewise := read(t, strings.NewReader(text)),
			read(t, iotest.OneByteReader(strings.NewReader(text))); whole != bytewise {
			t.Errorf("the size of the reads matters:\n%s\n%s", whole, bytewise)
		}
	})
}

func TestARowHasALimit(t *testing.T) {
	long := strings.Repeat("x", maxRow+1<<16)
	for _, start := range []string{`{"a":"`, "a\n", "a\n\"\n"} {
		if got := read(t, strings.NewReader(start+long)); !strings.Contains(got, "16MiB") {
			t.Errorf("%.100s", got)
		}
	}
}

func TestTitlesAboveColumnsThatAreNotDeclared(t *testing.T) {
	for text, want := range map[string]string{
		"Sales\na,b\nx,2": `3{"a":"x","b":"2"} .`,
		"Sales;;\nAs of;2026-03-04;\n;;\na;b;c\nx;y;z": `5{"a":"x","b":"y","c":"z"} .`,
		"tags\nred;green\nblue;black":                  `2{"tags":"red;green"} 3{"tags":"blue;black"} .`,
		",a\n0,x\n":                                    `2{"a":"x"} .`,
		"Name;Price, EUR\nx;1,5":                       `2{"Name":"x","Price, EUR":"1,5"} .`,
		"id,in|out\n1,a|b":                             `2{"id":"1","in|out":"a|b"} .`,
		"id\tx;y\n1\ta;b":                              `2{"id":"1","x;y":"a;b"} .`,
		"a,\"b;c;d;e\"\n1,2":                           `2{"a":"1","b;c;d;e":"2"} .`,
		"amount\n12,50\n3,20":                          "f:2: the row has 2 columns",
		"name\nLee, Ann\nKim, Bo":                      "f:2: the row has 2 columns",
	} {
		if got := read(t, strings.NewReader(text)); !strings.HasPrefix(got, want) {
			t.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
}

func TestDeclaredNumbersHaveOneDecimalMark(t *testing.T) {
	for cells, want := range map[string]string{
		"1.299,50\n4,5\nn.a.": `2{"n":"1299.50"} 3{"n":"4.5"} 4{"n":"n.a."} .`,
		"1.299\n1,299.50":     `2{"n":"1.299"} 3{"n":"1299.50"} .`,
		"4,50\n1.299":         `2{"n":"4.50"} f:3: column 1 (n): "1.299" lacks the decimal mark ','`,
		"1,299":               "f:2: column 1 (n): in 1,299, ',' may separate thousands or decimals",
	} {
		got := read(t, strings.NewReader("n;\n"+cells), Column{Name: "n", IsNumber: true})
		if !strings.HasPrefix(got, want) {
			t.Errorf("%q gives %s, want %s", cells, got, want)
		}
	}
}

func TestSkippingAnObjectAgreesWithFollowingItsBrackets(t *testing.T) {
	parts := []string{`{`, `{"a":`, `{"a":1}`, `{"a":1`, `,"b":`, `}`, `}`, `[`, `]`, `"}"`, `"\"`, `1`, "\n", " ", ","}
	random, j := rand.New(rand.NewPCG(1, 2)), NewJSON(nil)
	for range 20_000 {
		text := parts[random.IntN(4)]
		for range random.IntN(8) {
			text += parts[random.IntN(len(parts))]
		}

		j.window = wholeText([]byte(text))
		got, err := j.valueLength()
		want, wantErr := j.bracketedLength()
		if got != want || !errors.Is(err, wantErr) {
			t.Fatalf("the first row of %q has %d bytes (%v), want %d (%v)", text, got, err, want, wantErr)
		}
	}
}
