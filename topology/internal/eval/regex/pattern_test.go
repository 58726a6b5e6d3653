package regex

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

func mustGet(t testing.TB, c *Cache, source string) *Pattern {
	t.Helper()
	p, err := c.Get([]byte(source))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// compare checks each kind of search against package regexp.
func compare(t *testing.T, p *Pattern, text []byte) {
	t.Helper()
	re := p.Regexp
	if got, want := p.Match(text), re.Match(text); got != want {
		t.Fatalf("%.200q matches %.200q: %v, want %v", re, text, got, want)
	}
	if got, want := p.Find(text), re.FindSubmatchIndex(text); !slices.Equal(got, want) {
		t.Fatalf("%.200q in %.200q: %v, want %v", re, text, got, want)
	}
	for _, limit := range []int{2, len(text) + 1} {
		got, want := p.FindAll(text, limit), re.FindAllSubmatchIndex(text, limit)
		if len(got)+len(want) > 0 && !reflect.DeepEqual(got, want) {
			t.Fatalf("%d of %.200q in %.200q: %v, want %v", limit, re, text, got, want)
		}
	}
}

var (
	atoms = strings.Fields(`a a b ab k s é я σ 😀 _ 1 \n \x20 \x{fffd} . . \w \W \d \s [ab] [^a] [^é] [é-я] [k-s] ` +
		`\pL \PL \p{Greek} [^\x00-\x{10ffff}] (?:) ^ $ \A \z \b \B`)
	repetitions = strings.Fields(`* + ? *? +? ?? {0} {2} {1,2} {0,2}? {2,}`)
	groups      = strings.Fields(`( ( ( (?: (?i: (?m: (?s: (?U: (?ims:`)
	// The last characters are not UTF-8, but two of them together are.
	characters = []string{
		"a", "a", "a", "b", "ab", "aaaaaa", "A", "k", "K", "\u212a", "s", "ſ", "é", "É", "я", "Я", "σ", "ς", "Σ", "😀",
		"_", "1", " ", "\n", "\x00", "\x7f", "\ufffd", "\U0010ffff", "\xff", "\xc3", "\xa9", "\xe2\x84", "\xed\xa0\x80",
	}
)

func oneOf(random *rand.Rand, choices []string) string { return choices[random.IntN(len(choices))] }

func randomPattern(random *rand.Rand, depth int) string {
	if depth == 0 {
		return oneOf(random, atoms) + oneOf(random, []string{"", "", "", "", "+", "+?"})
	}

	inner := func() string { return randomPattern(random, random.IntN(depth)) }
	switch random.IntN(6) {
	case 0:
		return inner() + "|" + inner()
	case 1:
		return oneOf(random, groups) + randomPattern(random, depth-1) + ")"
	case 2:
		return oneOf(random, groups) + randomPattern(random, depth-1) + ")" + oneOf(random, repetitions)
	case 3:
		return oneOf(random, atoms) + oneOf(random, repetitions) + inner()
	}
	return inner() + randomPattern(random, depth-1)
}

// randomText takes its characters from a few, so that patterns with several parts match often.
func randomText(random *rand.Rand) (text []byte) {
	few := []string{"a", oneOf(random, characters), oneOf(random, characters), oneOf(random, characters)}
	for range random.IntN(1 << random.IntN(6)) {
		text = append(text, oneOf(random, few)...)
	}
	return text
}

func TestSearchesAgreeWithRegexp(t *testing.T) {
	for seed := range testrun.Seeds(t, 200) {
		random, cache := rand.New(rand.NewPCG(seed, 1)), NewCache(regexp.Compile)
		for range 100 {
			p := mustGet(t, cache, randomPattern(random, random.IntN(7)))
			if p.automaton == nil {
				t.Fatalf("%q has no automaton", p.Regexp)
			}
			for range 15 {
				compare(t, p, randomText(random))
			}
			compare(t, New(p.Regexp), randomText(random))
			if p.automaton.bytes >= maxAutomatonBytes {
				t.Fatalf("the automaton of %q is full, so package regexp was compared with itself", p.Regexp)
			}
		}
	}
}

// Package regexp backtracks in a short text, and runs threads on a long one or on a reader.
func TestLargeSearchesAgreeWithRegexp(t *testing.T) {
	for seed := range testrun.Seeds(t, 50) {
		random, cache := rand.New(rand.NewPCG(seed, 2)), NewCache(regexp.Compile)
		for range 20 {
			source := "(" + randomPattern(random, 4) + ")" + oneOf(random, []string{"", "{3,9}", "{0,20}?", "{7,}", "*"})
			p, err := cache.Get([]byte(strings.Repeat("(a|é?)", random.IntN(1<<random.IntN(7))) + source))
			if err != nil { // the counts of nested repetitions are limited
				continue
			}
			if p.automaton != nil && random.IntN(2) == 0 { // it becomes full in the middle of a text
				p.automaton.bytes = maxAutomatonBytes - random.IntN(10_000)
			}

			for range 3 {
				text := append(bytes.Repeat(randomText(random), random.IntN(12)), randomText(random)...)
				compare(t, p, text)
				if got, want := p.Find(text), p.Regexp.FindReaderSubmatchIndex(bytes.NewReader(text)); !slices.Equal(got, want) {
					t.Fatalf("%q in %q: %v, want %v", p.Regexp, text, got, want)
				}
			}
		}
	}
}

func FuzzSearch(f *testing.F) {
	for _, source := range []string{
		``, `(&|^)id=([^&]*)`, `^id`, `\bid(.)`, `\Bid`, `(?m)^id=|$`, `(.)(.?)id`, `(?i)(.)ID`, `(a*)id`, `(é|x{2})id`,
		`.\x{fffd}`, `(?i:k)id`, `((a)|b|)*`, `(a*?)+\b`, `^(\d{2,3})-?(a|bc)?.+$`, `^\x{d800}$`, `(i)(d)`, `\W+`,
	} {
		for _, text := range []string{
			"", "id=1", "a long way to xid=1&id=2", "ééééééé😀😀id=3", "line one\nid=4", "aaaaaaaabaid", "123-bcd",
			"abcdefg\x80\x80\xffid", "abc\u212aid", "\ufffd",
		} {
			f.Add(source, []byte(text))
		}
	}
	f.Fuzz(func(t *testing.T, source string, text []byte) {
		p, err := NewCache(regexp.Compile).Get([]byte(source[:min(len(source), 200)]))
		if err == nil {
			compare(t, p, text)
			compare(t, New(p.Regexp), text)
		}
	})
}

func TestSearchSkipsToTheLiteral(t *testing.T) {
	text := []byte("https://example.com/item?query=1&id=7")
	at, possible := New(regexp.MustCompile(`(&|^)id=([^&]*)`)).literal.earliestStart(text, 0)
	if want := "y=1&id=7"; !possible || string(text[at:]) != want {
		t.Errorf("%q is searched, want %q", text[at:], want)
	}
	if _, possible := New(regexp.MustCompile(`(\w+@)\w+`)).literal.earliestStart(text, 0); possible {
		t.Error("a text without the literal is searched")
	}
}

func TestAutomatonSearchesLongTextsWithoutAllocating(t *testing.T) {
	p := mustGet(t, NewCache(regexp.Compile), `(?i)\b(é\w+) (\d+)`)
	text := []byte(strings.Repeat("aéb, ", 2*maxTrail) + "xÉtage 12, xétage 3")
	compare(t, p, text)

	p.Regexp = nil
	allocations := testing.AllocsPerRun(1, func() {
		if !p.Match(text) || p.Find(text) == nil || len(p.FindAll(text, 9)) != 2 {
			t.Error("a match is missing")
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}
