package lazyjson

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

var wanted = []string{"a", "price", "", "a name of more than sixteen bytes", strings.Repeat("n", maxLeadSize)}

// commonMembers has only the values that skipMembers handles.
const commonMembers = `{"a":1234567890123,"b":"","price":"\"\\\/\n` +
	`\u00eF", "c": 9,"":"0123456789abcdef0123456789abcdef",` +
	`"a name of 22 bytes ...":"\t\u0026","d":-10.50,"e":"Köln","f":null,"g":false,"h":0,"i":true,"j":0.25}`

var documents = []string{
	commonMembers,
	`{"a":1234567890123456789012345678901.5,"price":-0.12345678901234567890123456789,"":"é","b":false}`,
	`{"a":12345678901,"price":"0123456789abcdef0123456789abcdef0123456789","b":7}`,
	`{"a": -1.5e3, "\u0061": "é\n", "price" :[1,{"a":2}] , "":null }` + "\n",
	`{"price":0,"a name of more than sixteen bytes":true,"a":"x"}`,
	`{"` + wanted[4] + `":1,"` + wanted[4] + `":2,"a":3}`,
	`{"a":{"a":1,"b":{ },"c":{"price":"x"} },"price":[{"a":1,"b":[{}]}, {"a":2.5} ,7,{}],"b":"0123456789abcdef012345"}`,
	`{"":1,"":2}`, `{}`, ` {"a":1}`, "\ufeff" + `{"a":1}`, `[1]`, ``,
}

// checkFinder compares a Finder, whatever it has seen before, with the function Fields.
func checkFinder(t *testing.T, f *Finder, data []byte) {
	t.Helper()
	got, want := make([][]byte, len(wanted)), make([][]byte, len(wanted))
	err, wantErr := f.Fields(data, got), Fields(data, wanted, want)
	if fmt.Sprintf("%T %[1]v", err) != fmt.Sprintf("%T %[1]v", wantErr) || !slices.EqualFunc(got, want, bytes.Equal) {
		t.Fatalf("%q: %q, %v; want %q, %v", data, got, err, want, wantErr)
	}
}

// checkLister compares a Lister with the function Members, and reports whether it has taken data.
func checkLister(t *testing.T, l *Lister, data []byte) bool {
	t.Helper()
	var got, want [][]byte
	names, values, ok := l.List(data)
	for i, name := range names {
		got = append(got, name, values[i].In(data))
	}
	wantErr := Members(data, collect(&want))
	// Fields has the stricter check.
	if ok && (Fields(data, nil, nil) != nil || !slices.EqualFunc(got, want, bytes.Equal)) {
		t.Fatalf("%q has the members %q, want %q", data, got, want)
	}

	got = nil
	err := l.Members(data, collect(&got))
	if fmt.Sprint(err) != fmt.Sprint(wantErr) || !slices.EqualFunc(got, want, bytes.Equal) {
		t.Fatalf("%q gives %q and %v, want %q and %v", data, got, err, want, wantErr)
	}
	return ok
}

// collect returns a function that appends each name and value to all.
func collect(all *[][]byte) func(name, value []byte) error {
	return func(name, value []byte) error {
		*all = append(*all, name, value)
		return nil
	}
}

func TestListerTakesALimitedNumberOfMembers(t *testing.T) {
	l := NewLister()
	for _, n := range []int{3, maxLeads, maxLeads + 1, 1} {
		if checkLister(t, l, []byte(`{"a":1`+strings.Repeat(`, "b":[{}]`, n-1)+"}")) != (n <= maxLeads) {
			t.Errorf("an object of %d members takes the wrong path", n)
		}
	}
}

// checkSkips compares the vector and the portable search with a loop over bytes, from every index.
func checkSkips(t *testing.T, data []byte) {
	t.Helper()
	plain, digits := len(data), len(data)
	for at := len(data); at >= 0; at-- {
		if at < len(data) && (data[at] < ' ' || data[at] > 0x7f || data[at] == '"' || data[at] == '\\') {
			plain = at
		}
		if at < len(data) && (data[at] < '0' || data[at] > '9') {
			digits = at
		}
		got := [...]int{skipPlain(data, at), skipPlainWords(data, at), skipDigits(data, at)}
		if want := [...]int{plain, plain, digits}; got != want {
			t.Fatalf("%q from %d: vectors, words and digits end at %v, want %v", data, at, got, want)
		}
	}
}

// checkWithEncodingJSON compares the members that f finds, and the quoting of data, with encoding/json.
func checkWithEncodingJSON(t *testing.T, f *Finder, data []byte) {
	t.Helper()
	var members map[string]json.RawMessage
	found := make([][]byte, len(wanted))
	if f.Fields(data, found) == nil && json.Unmarshal(TrimBOM(data), &members) == nil {
		for i, name := range wanted {
			if !bytes.Equal(found[i], members[name]) {
				t.Fatalf("member %q of %q is %q, want %q", name, data, found[i], members[name])
			}
		}
	}
	var text string
	quoted := AppendQuoted(nil, data)
	if err := json.Unmarshal(quoted, &text); err != nil || !utf8.Valid(quoted) || text != string([]rune(string(data))) {
		t.Fatalf("%q is quoted as %q, %v", data, quoted, err)
	}
	if again, err := Unquote(nil, quoted); err != nil || string(again) != text {
		t.Fatalf("%q is unquoted as %q, %v", quoted, again, err)
	}
}

// FuzzScanners compares the vector code, the portable code, a Finder, Fields and encoding/json.
func FuzzScanners(f *testing.F) {
	for i, d := range documents {
		f.Add([]byte(d), []byte(documents[(i+1)%len(documents)]))
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		finder, lister := NewFinder(wanted), NewLister()
		for _, data := range [][]byte{first, second, second, first} {
			checkFinder(t, finder, data)
			checkLister(t, lister, data)
		}
		checkSkips(t, second)
		checkValidation(t, second)
		checkWithEncodingJSON(t, finder, second)
	})
}

func TestFinderSeesEveryChangeOfAKnownLayout(t *testing.T) {
	f, l := NewFinder(wanted), NewLister()
	for _, document := range documents {
		for at := range len(document) {
			for _, c := range []byte("\x00 \"\\,:{}[]0a1e.-/gu\x7f\xff") {
				data := []byte(document)
				checkFinder(t, f, data)
				checkLister(t, l, data)
				data[at] = c
				checkLister(t, l, data)
				checkWithEncodingJSON(t, NewFinder(wanted), data)
				checkFinder(t, f, data)
				checkFinder(t, f, data[:at+1])
			}
		}
	}
}

func TestFormsHoldForEveryByteInEveryPlace(t *testing.T) {
	f, spans := NewFinder(wanted), make([]Span, len(wanted))
	for at := range len(commonMembers) {
		for c := range 256 {
			data := []byte(commonMembers)
			_ = f.Locate(data, spans) // teaches the layout
			data[at] = byte(c)
			if err, want := f.Locate(data, spans), Fields(data, nil, nil); (err == nil) != (want == nil) {
				t.Fatalf("%q: %v, want %v", data, err, want)
			}
			for _, s := range spans {
				text := s.In(data)
				if s.Form == Digits && skipDigits(text, 0) < len(text) || s.Form == PlainString && !IsPlain(text[1:len(text)-1]) {
					t.Fatalf("%q has the form %d", text, s.Form)
				}
			}
		}
	}
}

func TestFinderRemembersALimitedNumberOfLeads(t *testing.T) {
	data := []byte(`{"a":1`)
	for i := range 2 * maxLeads {
		data = fmt.Appendf(data, `,"m%d":%d`, i, i)
	}
	f := NewFinder(wanted)
	for range 2 {
		checkFinder(t, f, append(data, `,"price":2}`...))
	}
	if len(f.leads) != maxLeads {
		t.Errorf("%d leads, want %d", len(f.leads), maxLeads)
	}
}

func TestEveryByteInEveryLane(t *testing.T) {
	for _, size := range []int{7, 15, 16, 31, 32, 71} {
		for at := range size {
			for c := range 256 {
				data := bytes.Repeat([]byte("5"), size)
				data[at] = byte(c)
				checkSkips(t, data)
			}
		}
	}
}

func TestFinderHasTheLimitOfNesting(t *testing.T) {
	f := NewFinder(wanted)
	for depth := range maxDepth + 2 {
		for _, around := range [][2]string{{`{"a":`, `}`}, {`{"a":[`, `]}`}, {`{"a":[{},[`, `]]}`}} {
			for _, core := range []string{"1", "[]", "[{}]"} {
				checkFinder(t, f, []byte(strings.Repeat(around[0], depth)+core+strings.Repeat(around[1], depth)))
			}
		}
	}
}

func TestTheZeroFinderValidatesNestedObjects(t *testing.T) {
	var f Finder
	for text, isValid := range map[string]bool{`{"a":{"b":[{}]}}`: true, `{"a":[{"b":}]}`: false} {
		if err := f.Fields([]byte(text), nil); (err == nil) != isValid {
			t.Errorf("%s gives the error %v", text, err)
		}
	}
}
