package function

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"

	"github.com/cespare/xxhash/v2"
	"github.com/google/uuid"

	"github.com/weirstream/weir/topology/row"
)

// digest returns the body of a hash function. That body converts argument i to bytes, and hashes them
// by calling the parameter named "of". The bytes are those that the argument would have as a record's
// key: the text of a string without quotes, and canonical JSON for any other value.
func digest(i int, of func(message []byte, args []Arg) row.Value) func([]Arg) (row.Value, error) {
	return func(args []Arg) (row.Value, error) {
		if args[i].Kind() == row.IsString {
			return of(args[i].Text(), args), nil
		}
		message, err := args[i].AppendCanonical(nil)
		return of(message, args), inArgument(i, err)
	}
}

func hexOf(data []byte) row.Value { return row.OfText(hex.AppendEncode(nil, data)) }

func sha256Of(message []byte, _ []Arg) row.Value {
	sum := sha256.Sum256(message)
	return hexOf(sum[:])
}

// hmacOf implements hmacSHA256(x, key).
func hmacOf(message []byte, args []Arg) row.Value { return hexOf(args[1].prepared.(signer)(message)) }

func xxhashOf(message []byte, _ []Arg) row.Value {
	return hexOf(binary.BigEndian.AppendUint64(make([]byte, 0, 8), xxhash.Sum64(message)))
}

// bucketOf implements hashBucket(x, n).
func bucketOf(message []byte, args []Arg) row.Value {
	//nolint:gosec // the divisor is a positive int64
	return row.OfInt(int64(xxhash.Sum64(message) % uint64(args[1].prepared.(int64))))
}

// uuidOf implements uuid5(namespace, x).
func uuidOf(message []byte, args []Arg) row.Value {
	return row.OfString(uuid.NewSHA1(args[0].prepared.(uuid.UUID), message).String())
}

func parseNamespace(name string) (uuid.UUID, error) {
	switch name {
	case "dns":
		return uuid.NameSpaceDNS, nil
	case "url":
		return uuid.NameSpaceURL, nil
	}
	id, err := uuid.Parse(name)
	if err != nil {
		return id, errors.New(`expected a UUID, "dns" or "url"`)
	}
	return id, nil
}

func toHex(args []Arg) (row.Value, error) { return hexOf(args[0].Text()), nil }

func fromHex(args []Arg) (row.Value, error) {
	data, err := hex.AppendDecode(nil, args[0].Text())
	if err != nil {
		return row.Value{}, inArgument(0, errors.New("expected pairs of hexadecimal digits"))
	}
	return row.OfText(data), nil
}
