package memtable

import "encoding/binary"

// An entry is a header, the key and room for the value. The header begins with the generation that
// last changed it and a word whose upper three bits are flags. Most entries are small, and their
// header ends there: even those eight bytes are a third of a typical entry, which has a key and a
// counter of eight bytes each.
//
//	small  generation │ flags, size in units (8 bits), length of the key (10), length of the value (11)
//	wide   generation │ flags, size in units (29 bits) │ length of the key │ length of the value
//
// A tombstone says that the key does not exist, even if the cold tier or an older snapshot has a
// value for it. A dead entry was replaced, and must not be persisted.
type entry []byte

const (
	flagTombstone = 1 << 31
	flagDead      = 1 << 30
	flagWide      = 1 << 29

	// The sizes of the two headers, and the offsets of the fields after the generation, in bytes.
	smallHeader, wideHeader = 8, 16
	wordAt                  = 4
	keyLengthAt             = 8
	valueLengthAt           = 12

	// The widths of the fields in the word of a small header, and their masks, which are also their
	// largest values. A unit is eight bytes.
	valueBits, keyBits, unitBits = 11, 10, 8
	smallValue                   = 1<<valueBits - 1
	smallKey                     = 1<<keyBits - 1
	smallUnits                   = 1<<unitBits - 1
)

// isSmall reports whether an entry with the given key and value lengths fits the small header.
func isSmall(key, value int) bool { return key <= smallKey && smallHeader+key+value <= smallUnits*unit }

// entrySize returns the bytes that an entry takes with a key and a value of the given lengths.
func entrySize(key, value int) int {
	if isSmall(key, value) {
		return roundUp(smallHeader + key + value)
	}
	return roundUp(wideHeader + key + value)
}

// init writes the header and the key. value is the length of the value, and e must have entrySize
// bytes.
func (e entry) init(generation uint32, key []byte, value int) {
	e.setGeneration(generation)
	units := entrySize(len(key), value) / unit
	if isSmall(len(key), value) {
		e.setWord(uint32(units<<(keyBits+valueBits) | len(key)<<valueBits | value))
		copy(e[smallHeader:], key)
		return
	}
	e.setWord(flagWide | uint32(units))
	binary.LittleEndian.PutUint32(e[keyLengthAt:], uint32(len(key)))
	binary.LittleEndian.PutUint32(e[valueLengthAt:], uint32(value))
	copy(e[wideHeader:], key)
}

func (e entry) generation() uint32     { return binary.LittleEndian.Uint32(e) }
func (e entry) setGeneration(g uint32) { binary.LittleEndian.PutUint32(e, g) }
func (e entry) word() uint32           { return binary.LittleEndian.Uint32(e[wordAt:]) }
func (e entry) setWord(w uint32)       { binary.LittleEndian.PutUint32(e[wordAt:], w) }
func (e entry) tombstone() bool        { return e.word()&flagTombstone != 0 }
func (e entry) dead() bool             { return e.word()&flagDead != 0 }
func (e entry) kill()                  { e.setWord(e.word() | flagDead) }

// size returns the bytes that the entry takes in the arena, including its header and unused room.
func (e entry) size() int {
	w := e.word()
	if w&flagWide != 0 {
		return int(w&(flagWide-1)) * unit
	}
	return int(w>>(keyBits+valueBits)&smallUnits) * unit
}

func (e entry) key() []byte {
	w := e.word()
	if w&flagWide != 0 {
		return e[wideHeader : wideHeader+binary.LittleEndian.Uint32(e[keyLengthAt:])]
	}
	return e[smallHeader : smallHeader+w>>valueBits&smallKey]
}

// valueAt returns where the value begins, and its length.
func (e entry) valueAt() (from, length uint32) {
	w := e.word()
	if w&flagWide != 0 {
		return wideHeader + binary.LittleEndian.Uint32(e[keyLengthAt:]), binary.LittleEndian.Uint32(e[valueLengthAt:])
	}
	return smallHeader + w>>valueBits&smallKey, w & smallValue
}

// value returns the value. Its capacity is capped, so that an append by the caller cannot reach the
// next entry.
func (e entry) value() []byte {
	from, length := e.valueAt()
	return e[from : from+length : from+length]
}

// room returns the capacity of the value.
func (e entry) room() int {
	from, _ := e.valueAt()
	return e.size() - int(from)
}

// resize sets the length of the value, which must not exceed room, and clears the tombstone flag.
func (e entry) resize(length int) {
	w := e.word() &^ flagTombstone
	if w&flagWide != 0 {
		binary.LittleEndian.PutUint32(e[valueLengthAt:], uint32(length))
	} else {
		w = w&^smallValue | uint32(length)
	}
	e.setWord(w)
}

// bury makes the entry a tombstone.
func (e entry) bury() {
	e.resize(0)
	e.setWord(e.word() | flagTombstone)
}
