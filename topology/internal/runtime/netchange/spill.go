package netchange

import (
	"encoding/binary"
	"errors"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyindex"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

const (
	// numberBytes is the size of the sequence number that each call of spill.push gets.
	numberBytes = 8
	// pageBytes is the size at which a page of keys is stored.
	pageBytes = 4 << 10
	// prefetchKeys is the number of keys that are prefetched together.
	prefetchKeys = 32
	// filterKeys is the number of keys for which spill.pushed is sized. It takes 512 KiB.
	filterKeys = 1 << 19
)

var errLost = step.Fatal(errors.New("a held change is missing from the state"))

// spill holds the keys and values that exceed the memory limit of a buffer. It is a queue in a
// state table, from which any key can be removed. A push appends one key to the queue, and pushes
// are numbered consecutively. The table has two kinds of entries:
//
//	key                  value
//	'p', page (8 bytes)  the keys of consecutive pushes, each after its length
//	'k', key             the number of its last push (8 bytes) and the value
//
// A removed key stays in its page, and take skips it. An empty queue has no entry in the table.
type spill struct {
	table verb.Table
	group record.KeyGroup
	// values counts the keys that the queue has.
	values uint64
	// pushed is a Bloom filter of the pushed keys. For most keys that were never pushed, it lets
	// get skip the lookup in the table.
	pushed keyindex.Filter

	// The pushes with the numbers from first up to next are in head, in the stored pages from
	// firstPage up to nextPage, and in tail.
	first, next         uint64
	firstPage, nextPage uint64
	head, tail          []byte

	// upcoming has the keys for the next prefetch.
	upcoming tables.Keys
	// name, page and value are scratch memory. head is the unread part of page.
	name, page, value []byte
}

// byPage and byKey return the two kinds of table keys. A result is valid until the next call of
// either.
func (s *spill) byPage(n uint64) []byte {
	s.name = binary.BigEndian.AppendUint64(append(s.name[:0], 'p'), n)
	return s.name
}

func (s *spill) byKey(key []byte) []byte {
	s.name = append(append(s.name[:0], 'k'), key...)
	return s.name
}

// get returns the value of key, or nil. The value is valid until the next get or push.
func (s *spill) get(key []byte) ([]byte, error) {
	if s.values == 0 || !s.pushed.MayHave(key) {
		return nil, nil
	}
	_, value, err := s.load(key)
	return value, err
}

// load reads key from the table without asking the filter. It returns the number of the key's last
// push and its value, which is nil if the queue lacks the key.
func (s *spill) load(key []byte) (number uint64, value []byte, err error) {
	stored, found, err := s.table.Get(s.group, s.byKey(key))
	if err != nil || !found {
		return 0, nil, err
	}
	s.value = append(s.value[:0], stored[numberBytes:]...)
	return binary.BigEndian.Uint64(stored), s.value, nil
}

// expect adds a key to the next prefetch.
func (s *spill) expect(key []byte) { s.upcoming.Add(s.group, s.byKey(key)) }

func (s *spill) prefetch() { s.upcoming.Warm(s.table) }

// push adds a key that the queue does not have.
func (s *spill) push(key, value []byte) error {
	s.value = append(binary.BigEndian.AppendUint64(s.value[:0], s.next), value...)
	if err := s.table.Put(s.group, s.byKey(key), s.value); err != nil {
		return err
	}
	s.next++
	s.values++
	s.pushed.Add(key)

	s.tail = sized.Append(s.tail, key)
	if len(s.tail) < pageBytes {
		return nil
	}
	err := s.table.Put(s.group, s.byPage(s.nextPage), s.tail)
	s.nextPage++
	s.tail = s.tail[:0]
	return err
}

// drop deletes a key that the queue has.
func (s *spill) drop(key []byte) error {
	if err := s.table.Delete(s.group, s.byKey(key)); err != nil {
		return err
	}
	s.values--
	if s.values > 0 {
		return nil
	}
	return s.reset()
}

// reset forgets the pushes of a queue that has become empty.
func (s *spill) reset() error {
	for n := s.firstPage; n < s.nextPage; n++ {
		if err := s.table.Delete(s.group, s.byPage(n)); err != nil {
			return err
		}
	}

	s.first, s.next = 0, 0
	s.firstPage, s.nextPage = 0, 0
	s.head = nil
	s.tail = s.tail[:0]
	s.pushed.Forget()
	return nil
}

// take removes the oldest key of a queue that is not empty, and returns the key and its value.
func (s *spill) take() ([]byte, []byte, error) {
	for s.first < s.next {
		push := s.first
		key, err := s.takePush()
		if err != nil {
			return nil, nil, err
		}

		lastPush, value, err := s.load(key)
		if err != nil {
			return nil, nil, err
		}
		// A push is outdated if its key was dropped since, or was pushed again later.
		if value != nil && lastPush == push {
			return key, value, s.drop(key)
		}
	}
	return nil, nil, errLost
}

// takePush removes the oldest push, and returns its key.
func (s *spill) takePush() ([]byte, error) {
	if len(s.head) == 0 {
		if err := s.takePage(); err != nil {
			return nil, err
		}
		s.head = s.page
	}

	if s.first%prefetchKeys == 0 {
		s.prefetchHead()
	}

	key, rest, ok := sized.Cut(s.head)
	if !ok {
		return nil, errLost
	}
	s.head = rest
	s.first++
	return key, nil
}

// prefetchHead prefetches the values of the oldest pushes.
func (s *spill) prefetchHead() {
	for n, page := 0, s.head; n < prefetchKeys && len(page) > 0; n++ {
		key, rest, _ := sized.Cut(page) // takePush reports a damaged page
		s.expect(key)
		page = rest
	}
	s.prefetch()
}

// takePage moves the oldest page into s.page. If no page is stored, that is the unfinished tail.
func (s *spill) takePage() error {
	if s.firstPage == s.nextPage {
		s.page, s.tail = s.tail, s.page[:0]
		return nil
	}

	name := s.byPage(s.firstPage)
	stored, found, err := s.table.Get(s.group, name)
	if err != nil {
		return err
	}
	if !found {
		return errLost
	}
	s.page = append(s.page[:0], stored...)
	s.firstPage++
	return s.table.Delete(s.group, name)
}
