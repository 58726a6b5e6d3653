package keyindex

import (
	"hash/maphash"

	"github.com/weirstream/weir/internal/base/prefetch"
)

var filterSeed = maphash.MakeSeed()

// Filter is a Bloom filter, which saves the lookup of most absent keys in a larger table. Each key
// sets three bits of one word. The filter takes no memory until the first key is added.
type Filter struct {
	words []uint64
	// size is the number of words. added counts the calls of Add since they were last cleared.
	size, added int
}

// NewFilter returns an empty filter with a byte for each of the given number of keys, which must
// be at least eight.
func NewFilter(keys int) Filter { return Filter{size: keys / 8} }

// bitsOf returns the word for key, and the mask of its bits in that word.
func (f *Filter) bitsOf(key []byte) (word *uint64, bits uint64) {
	hash := maphash.Bytes(filterSeed, key)
	return &f.words[(hash>>32)*uint64(len(f.words))>>32], 1<<(hash&63) | 1<<(hash>>6&63) | 1<<(hash>>12&63)
}

// Add adds a key.
func (f *Filter) Add(key []byte) {
	if f.words == nil {
		f.words = make([]uint64, f.size)
	}
	word, bits := f.bitsOf(key)
	*word |= bits
	f.added++
}

// MayHave reports whether key may have been added. It is true for a few other keys too.
func (f *Filter) MayHave(key []byte) bool {
	if f.words == nil {
		return false
	}
	word, bits := f.bitsOf(key)
	return *word&bits == bits
}

// Prefetch asks the processor for the memory that Add or MayHave will need.
func (f *Filter) Prefetch(key []byte) {
	if f.words != nil {
		word, _ := f.bitsOf(key)
		prefetch.At(word)
	}
}

// Forget declares that no added key is needed any more. It clears the filter only once many keys
// were added. A few stale keys cause only a rare needless lookup, which costs less than clearing.
func (f *Filter) Forget() {
	if f.added >= f.size/16 {
		clear(f.words)
		f.added = 0
	}
}
