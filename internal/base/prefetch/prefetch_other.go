//go:build !amd64 && !arm64

package prefetch

// At does nothing on this kind of processor.
func At[T any](*T) {}

// All does nothing on this kind of processor.
func All([]byte) {}
