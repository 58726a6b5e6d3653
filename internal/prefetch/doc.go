// Package prefetch asks the processor for memory that is needed soon. Unlike a load that holds nothing up: work goes on while the memory comes. Go's
// runtime has the same, and keeps it to itself.
package prefetch
