package multiset

import (
	"github.com/klauspost/compress/s2"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/base/spill"
)

// Only the end of a comparison shows which records differ, and the expected ones cannot be read
// again. So a sample of each record waits in a temporary file, in case it becomes an example.

// A block of samples ends once it has 1<<offsetBits bytes.
const offsetBits = 16

// sampleRef has the number of a block, counted from 1, and below that the offset of a sample in it.
type sampleRef uint64

const noSample sampleRef = 0

// samples stores byte strings in compressed blocks.
type samples struct {
	file   *spill.File
	blocks []*spill.Block
	// open is the block after those in blocks. compressed is scratch memory.
	open, compressed []byte
}

func newSamples(dir string) samples { return samples{file: &spill.File{Dir: dir}} }

func (s *samples) add(sample []byte) (sampleRef, error) {
	ref := sampleRef((len(s.blocks)+1)<<offsetBits | len(s.open))
	s.open = sized.Append(s.open, sample)
	if len(s.open) < 1<<offsetBits {
		return ref, nil
	}

	s.compressed = s2.Encode(s.compressed[:cap(s.compressed)], s.open)
	block, err := s.file.Add(s.compressed)
	if err == nil {
		s.blocks, s.open = append(s.blocks, block), s.open[:0]
	}
	return ref, err
}

// read returns nil for noSample.
func (s *samples) read(ref sampleRef) ([]byte, error) {
	if ref == noSample {
		return nil, nil
	}

	content := s.open
	if i := int(ref>>offsetBits) - 1; i < len(s.blocks) {
		compressed, err := s.blocks[i].Read()
		if err != nil {
			return nil, err
		}
		if content, err = s2.Decode(nil, compressed); err != nil {
			return nil, err
		}
	}
	sample, _, _ := sized.Cut(content[ref&(1<<offsetBits-1):]) // add has written it
	return sample, nil
}

func (s *samples) close() { release(s.blocks) }
