//go:build amd64 || arm64

package prefetch

import "unsafe"

// At prefetches the 32 bytes at p, which may span two cache lines. It reads nothing, so the bytes
// may extend beyond *p, and other goroutines may write to them meanwhile.
func At[T any](p *T) { at(unsafe.Pointer(p)) } //nolint:gosec // nothing is read or written through it

//go:noescape
func at(p unsafe.Pointer)

// All prefetches b, with one request for each cache line of 64 bytes. The processor can have only a
// few dozen requests under way, so b should be short.
//
//go:noescape
func All(b []byte)
