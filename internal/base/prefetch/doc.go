// Package prefetch exposes the CPU's prefetch instruction. Unlike a load, a prefetch does not stall
// execution while the memory arrives. Go's runtime has such a function, but does not export it.
package prefetch
