// Package snapfile reads and writes snapshot files. A snapshot file is one stream that holds either
// a whole state or the changes to one. Deltas, the fs and memory backends, and savepoints all use
// this format. File names and the public API call it a "dump".
//
// A file is a header followed by blocks:
//
//	header  "WEIRDUMP", version (4 bytes), number of key groups of the job (4 bytes)
//	block   payload length (4 bytes), CRC-32C of the payload (4 bytes), payload
//
// A payload is the length-prefixed table name, the key group, and then entries up to its end. An
// entry is the key length, the value length plus one (0 for a deleted key), the key and the value.
// The last block has an empty table name followed by the number of entries in the file. Numbers
// inside a payload are unsigned varints. All others are big endian.
//
// In version 3, which only deltas have, frames follow the header. A frame has the length and
// checksum of a block. Its payload is a codec (1 byte) and a run of whole blocks, compressed
// together. A lookup can therefore read one frame alone, and a merge can copy one as it is.
//
// A delta is a snapshot file with changes on top of a stored Pebble database. A page is a run of
// whole, uncompressed blocks in memory: the unit that a lookup reads and caches (see Page).
package snapfile
