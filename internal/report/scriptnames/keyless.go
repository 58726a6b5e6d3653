package scriptnames

import "errors"

// ErrKeylessRow is the error for a record without a key in the topic of a table.
var ErrKeylessRow = errors.New("the record has no key, and table: true needs one for each row; " +
	"to take the key from a field, read the topic as a stream, and give an operator key and table: true")

// keylessRowError is ErrKeylessRow in the words of a script.
type keylessRowError struct{}

func (keylessRowError) Error() string {
	return "the record has no key, and the table reads its PRIMARY KEY from the key; for a topic without keys, " +
		"use 'connector' = 'kafka', and keep the last row of each key with ROW_NUMBER"
}

func (keylessRowError) Unwrap() error { return ErrKeylessRow }
