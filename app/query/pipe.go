package query

import (
	"fmt"
	"io"
	"sync"

	"github.com/weirstream/weir/internal/formats/rowfile"
)

// A pipe keeps the last keptBytes of its rows. Each row counts with its size plus rowOverhead
// bytes. keptBytes exceeds what sampling reads, even with the whole chunk in which the sample ends,
// so the first row is still kept when the query starts.
const keptBytes, rowOverhead = 32 << 20, 64

// pipe is a stream that cannot be read twice. It keeps its last rows, so that a query can start at
// the beginning after the sample. One goroutine reads the stream, at most a chunk ahead.
type pipe struct {
	name    string
	open    func() (io.ReadCloser, error)
	started bool
	// limit is the size beyond which old chunks are dropped from kept. Only tests change it from
	// keptBytes.
	limit int
	// The reading goroutine signals arrived after it has added a row or an error to mu.ahead. The
	// query signals taken after it has emptied mu.ahead. Input.Close closes closed.
	arrived, taken, closed chan struct{}

	mu struct {
		sync.Mutex
		// ahead has the rows that the query has not taken yet.
		ahead pipeChunk
	}
	// header has the columns of a CSV stream. The goroutine sets it at the end of the stream, so
	// the query may read it once a chunk has an error, such as io.EOF.
	header []string

	// kept has the last chunks, with size bytes. dropped counts the chunks before them.
	kept          []pipeChunk
	size, dropped int
}

type pipeChunk struct {
	rows []rowfile.Row
	size int
	err  error
}

func newPipe(name string, open func() (io.ReadCloser, error)) *pipe {
	return &pipe{
		name: name, open: open, limit: keptBytes,
		arrived: make(chan struct{}, 1), taken: make(chan struct{}, 1), closed: make(chan struct{}),
	}
}

// start returns a pass from the first row. The first call starts the reading goroutine. declared
// has the columns that the header of a CSV stream must contain.
func (p *pipe) start(declared []rowfile.Column) pass {
	if !p.started {
		p.started = true
		go func() {
			err := p.read(declared)
			p.mu.Lock()
			p.mu.ahead.err = err
			p.mu.Unlock()
			wake(p.arrived)
		}()
	}
	return &pipePass{pipe: p}
}

func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// read passes the rows of the stream to mu.ahead, and waits while that chunk is full. It returns
// the error that has ended the reading, which is io.EOF at the end of the stream.
func (p *pipe) read(declared []rowfile.Column) error {
	stream, err := p.open()
	if err != nil {
		return err
	}
	defer stream.Close()
	rows := rowfile.NewReader(p.name, stream, declared)
	rows.Live = true
	for {
		r, err := rows.Next()
		if err != nil {
			p.header = rows.Header()
			return err
		}
		for !p.offer(r) {
			select {
			case <-p.taken:
			case <-p.closed:
				return io.ErrClosedPipe
			}
		}
		wake(p.arrived)
	}
}

// offer adds a row to the next chunk, and reports false if that chunk is full.
func (p *pipe) offer(r rowfile.Row) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := &p.mu.ahead
	if c.size >= chunkBytes || len(c.rows) >= chunkRows {
		return false
	}
	c.rows, c.size = append(c.rows, r), c.size+len(r.Value)+rowOverhead
	return true
}

// take adds the next chunk to kept, and reports false if nothing has arrived.
func (p *pipe) take() bool {
	p.mu.Lock()
	c := p.mu.ahead
	p.mu.ahead = pipeChunk{}
	p.mu.Unlock()
	if c.rows == nil && c.err == nil {
		return false
	}
	wake(p.taken)
	for p.size > p.limit {
		p.size, p.kept[0] = p.size-p.kept[0].size, pipeChunk{}
		p.kept, p.dropped = p.kept[1:], p.dropped+1
	}
	p.kept, p.size = append(p.kept, c), p.size+c.size
	return true
}

// pipePass reads the kept chunks of a pipe, and then those that arrive. It fails if the pipe has
// dropped a chunk that it needs.
type pipePass struct {
	pipe *pipe
	// next is the number of the next chunk.
	next int
}

func (p *pipePass) chunk() ([]rowfile.Row, error) {
	switch i := p.next - p.pipe.dropped; {
	case i < 0:
		return nil, fmt.Errorf("%s must be read again, but is a stream of more than 32MiB; save it in a file", p.pipe.name)
	case i == len(p.pipe.kept) && !p.pipe.take():
		return nil, nil // no row has arrived yet
	}
	c := p.pipe.kept[p.next-p.pipe.dropped]
	p.next++
	return c.rows, c.err
}

func (p *pipePass) header() []string { return p.pipe.header }
func (*pipePass) share() float64     { return unknownShare }
func (*pipePass) close()             {}
