package query

import (
	"io"
	"iter"

	"github.com/weirstream/weir/internal/formats/rowfile"
)

// filledPass is the pass over the rows of a source's fill section: constants, files or a database
// table (package fill). A job would write them to the source's topic, but a query reads them
// directly.
type filledPass struct {
	pull func() (rowfile.Row, error, bool)
	stop func()
}

func newFilledPass(rows iter.Seq2[rowfile.Row, error]) *filledPass {
	pull, stop := iter.Pull2(rows)
	return &filledPass{pull, stop}
}

func (p *filledPass) next() (rowfile.Row, error) {
	r, err, ok := p.pull()
	if !ok {
		return r, io.EOF
	}
	return r, err
}

func (p *filledPass) chunk() ([]rowfile.Row, error) { return readChunk(p.next) }
func (*filledPass) header() []string                { return nil }
func (*filledPass) share() float64                  { return unknownShare }
func (p *filledPass) close()                        { p.stop() }
