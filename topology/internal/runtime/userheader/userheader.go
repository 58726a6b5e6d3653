// Package userheader checks the headers that a user's expression or function adds to a record.
package userheader

import (
	"errors"

	"github.com/weirstream/weir/record"
)

// ErrReserved is returned by CheckValue.
var ErrReserved = errors.New("the value begins with bytes that Weir reserves; encode it, for example as base64")

// CheckValue refuses a value with which a header would count as internal (record.Header.Internal),
// because such a header is removed before its record is written.
func CheckValue(value []byte) error {
	if (record.Header{Value: value}).Internal() {
		return ErrReserved
	}
	return nil
}
