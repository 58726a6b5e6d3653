package regex

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

// countingCache returns a Cache that counts how often it compiles.
func countingCache(count *int) *Cache {
	return NewCache(func(source string) (*regexp.Regexp, error) {
		*count++
		return regexp.Compile(source)
	})
}

func TestRepeatedPatternsAreCompiledOnce(t *testing.T) {
	const patterns = 1000
	compiled := 0
	cache := countingCache(&compiled)
	for i := range 3 * patterns {
		p := mustGet(t, cache, fmt.Sprintf(`item-%d\b`, i%patterns))
		if got := p.Match([]byte("item-7")); got != (i%patterns == 7) {
			t.Fatalf("%q matches: %v", p.Regexp, got)
		}
	}
	if compiled != patterns {
		t.Errorf("%d patterns were compiled %d times", patterns, compiled)
	}
}

func TestAConstantIsCompiledOnceEvenIfItIsTooLargeToKeep(t *testing.T) {
	for _, source := range []string{strings.Repeat(`a{1000}`, 9), strings.Repeat("(a)", maxGroups+1), `^\pL{900}$`} {
		compiled := 0
		cache := countingCache(&compiled)
		for range 3 {
			compare(t, mustGet(t, cache, source), []byte(strings.Repeat("a", 200)))
		}
		if compiled != 1 || len(cache.kept) > 0 {
			t.Errorf("%.20q: compiled %d times, and %d are kept", source, compiled, len(cache.kept))
		}
	}
}

func TestAFullCacheTurnsToNewPatterns(t *testing.T) {
	cache := NewCache(regexp.Compile)
	for i := 0; cache.misses == 0; i++ {
		mustGet(t, cache, fmt.Sprintf(`%da{1000}b{1000}`, i))
	}

	misses, most := 0, missesPerPattern*len(cache.kept)
	for misses <= most && mustGet(t, cache, fmt.Sprint("new", misses%2)).automaton == nil {
		misses++
	}
	if misses != most-1 || len(cache.kept) != 1 {
		t.Errorf("the cache has %d patterns after %d further misses, want 1 after %d", len(cache.kept), misses, most-1)
	}
}

func heapBytes() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools of package regexp
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func randomLetters(random *rand.Rand, n int) []byte {
	text := make([]byte, n)
	for i := range text {
		text[i] = "ab"[random.IntN(2)]
	}
	return text
}

func TestHostilePatternsStayWithinTheMemoryLimit(t *testing.T) {
	testrun.Slow(t)
	var distinct strings.Builder
	for r := range rune(300) {
		fmt.Fprintf(&distinct, "[^%c]", '一'+2*r)
	}

	for name, c := range map[string]struct {
		source string
		count  int
	}{
		"many states":            {`a[ab]{20}[cd]`, 30},
		"many origins":           {strings.Repeat(`(a|b|)`, 40) + `a[ab]{9}[cd]`, 30},
		"many instructions":      {`[ab]{1000}[ac]{1000}`, 40},
		"many classes":           {distinct.String(), 60},
		"large classes":          {strings.Repeat(`[\pL\d]\PL`, 10), 40},
		"large anchored classes": {`^\pL{100}$`, 40},
		"many patterns":          {`[ab]x`, 4000},
	} {
		random, before := rand.New(rand.NewPCG(1, 2)), heapBytes()
		cache := NewCache(regexp.Compile)
		for i := range c.count {
			mustGet(t, cache, fmt.Sprintf("%s(?P<n%d>)", c.source, i))
		}
		for _, p := range cache.kept {
			p.Find(randomLetters(random, 60_000/c.count))
		}
		used, counted := heapBytes()-before, int(cache.shared.budget.used.Load())
		if used > min(counted+1<<20, maxCacheBytes) || len(cache.kept) == 0 {
			t.Errorf("%s: %d patterns take %d bytes, and count as %d", name, len(cache.kept), used, counted)
		}
		runtime.KeepAlive(cache)
	}
}

func TestAllCachesTogetherStayWithinTheMemoryLimit(t *testing.T) {
	const limit, calls = 128 << 20, 24
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limit))

	for name, c := range map[string]struct {
		source string
		count  int
	}{"many patterns": {`[ab]{300}x`, 40}, "many states": {`a[ab]{20}[cd]`, 1}} {
		random, before := rand.New(rand.NewPCG(1, 2)), heapBytes()
		var caches []*Cache
		for range calls {
			cache := NewCache(regexp.Compile)
			caches = append(caches, cache)
			for i := range c.count {
				compare(t, mustGet(t, cache, fmt.Sprintf("%s(?P<n%d>)", c.source, i)), randomLetters(random, 4000/c.count))
			}
		}
		if used := heapBytes() - before; used > limit/12 {
			t.Errorf("%s: %d caches take %d bytes", name, calls, used)
		}
		if p := mustGet(t, NewCache(regexp.Compile), `id=(\d+)`); p.automaton == nil || !p.Match([]byte("id=1")) {
			t.Errorf("%s: a further call gets no automaton", name)
		}
		runtime.KeepAlive(caches)
	}
}

func TestACollectedCacheGivesItsMemoryBack(t *testing.T) {
	cache := NewCache(regexp.Compile)
	mustGet(t, cache, `a{1000}`).Match([]byte("aaa"))
	if cache.shared.budget.used.Load() == 0 {
		t.Fatal("the pattern does not count")
	}

	for deadline := time.Now().Add(time.Minute); processBytes.Load() != 0; runtime.GC() {
		if time.Now().After(deadline) {
			t.Fatalf("%d bytes still count", processBytes.Load())
		}
	}
}

func TestRegexpTakesOverAtTheLimits(t *testing.T) {
	random, cache := rand.New(rand.NewPCG(1, 2)), NewCache(regexp.Compile)

	// The first matches come from the automaton, and the last ones need more states than it has.
	p := mustGet(t, cache, `(a)[ab]{20}\b`)
	compare(t, p, fmt.Appendf(nil, "%s %s", strings.Repeat("a", 30), randomLetters(random, 10_000)))
	if a := p.automaton; a.bytes < maxAutomatonBytes || a.bytes > maxAutomatonBytes+4<<10 {
		t.Errorf("the automaton takes %d bytes", a.bytes)
	}
	compare(t, p, randomLetters(random, 100))

	compare(t, mustGet(t, cache, `(?:(a)|(b))+`), randomLetters(random, 3*maxTrail))
	if marks := len(cache.shared.trail); marks != maxTrail {
		t.Errorf("the search has ended with %d marks", marks)
	}

	compare(t, mustGet(t, cache, `a`), randomLetters(random, 20_000))
	if cache.shared.positions != nil {
		t.Errorf("the cache keeps %d positions", cap(cache.shared.positions))
	}
}
