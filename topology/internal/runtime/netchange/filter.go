package netchange

import (
	"hash/maphash"

	"github.com/weirstream/weir/internal/base/prefetch"
)

// filterWords is the size of a keyFilter, 512 KiB. That is eight bits each for half a million keys.
const filterWords = 1 << 16

var filterSeed = maphash.MakeSeed()

// keyFilter is a Bloom filter of the keys whose held changes were moved from memory to a state
// table (see the type spill). It saves the lookup in that table for most other keys. Each key sets
// three bits of one word. The filter takes no memory until the first key is added.
type keyFilter struct {
	words *[filterWords]uint64
	// added counts the calls of add since the words were last cleared.
	added int
}

// bitsOf returns the index of the word for key, and the mask of its bits in that word.
func bitsOf(key []byte) (word, bits uint64) {
	hash := maphash.Bytes(filterSeed, key)
	return (hash >> 32) % filterWords, 1<<(hash&63) | 1<<(hash>>6&63) | 1<<(hash>>12&63)
}

func (f *keyFilter) add(key []byte) {
	if f.words == nil {
		f.words = new([filterWords]uint64)
	}
	word, bits := bitsOf(key)
	f.words[word] |= bits
	f.added++
}

func (f *keyFilter) mayHave(key []byte) bool {
	word, bits := bitsOf(key)
	return f.words != nil && f.words[word]&bits == bits
}

func (f *keyFilter) prefetch(key []byte) {
	if f.words != nil {
		word, _ := bitsOf(key)
		prefetch.At(&f.words[word])
	}
}

// forget declares that no added key is needed any more. It clears the filter only once many keys
// were added. A few stale keys cause only a rare needless lookup, which costs less than clearing.
func (f *keyFilter) forget() {
	if f.added >= filterWords/16 {
		clear(f.words[:])
		f.added = 0
	}
}
