// Package diskio is how the state store reads and writes local files.
//
// GuardedFS wraps the file system under Pebble and under Weir's own files. It reports a failed
// fsync, buffers writes, and starts writeback early so that a checkpoint waits less for its fsync.
// FileCache limits the number of open files: a LazyFile is opened when it is read and closed when
// another file needs its slot.
package diskio
