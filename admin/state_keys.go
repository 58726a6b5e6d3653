package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// This file parses a multi-key read: a POST to /api/v1/state/OPERATOR with a body such as
// {"keys":["a","b"]}. state.go has the route.

// Limits of a multi-key read.
const (
	// MaxStateKeys limits the keys of one request.
	MaxStateKeys = 1000
	// MaxStateRequestBytes limits the body of the request.
	MaxStateRequestBytes = 1 << 20
	// MaxStateReplyBytes limits the body of the reply.
	MaxStateReplyBytes = 8 << 20
)

// KeysReader is a StateReader that can read several keys at once. The server has the POST route
// only if Options.State implements it.
type KeysReader interface {
	StateReader
	// LookupKeys reads all keys from one committed checkpoint. It returns a JSON object in which
	// "entries" has the result of Lookup for each key, or null. It fails as Lookup does, and with
	// the reason TooLarge if the object would exceed MaxStateReplyBytes.
	LookupKeys(ctx context.Context, operator string, keys []string) ([]byte, error)
}

// keysRequest is the body of a multi-key read.
type keysRequest struct {
	// Keys are usually JSON strings. Any other value except null is taken as it is written, so 42
	// and "42" are the same key.
	Keys []json.RawMessage `json:"keys"`
	// Base64 means that every key is a string in base64.
	Base64 bool `json:"base64"`
}

// readKeys returns the keys in the body of a multi-key read, or a *StateError.
func readKeys(body io.Reader) ([]string, error) {
	text, err := io.ReadAll(io.LimitReader(body, MaxStateRequestBytes+1))
	if len(text) > MaxStateRequestBytes {
		return nil, &StateError{
			TooLarge, fmt.Sprintf("the request exceeds %d MiB: ask for fewer keys at a time", MaxStateRequestBytes>>20),
		}
	}
	var request keysRequest
	if err == nil {
		err = request.decode(text)
	}
	if err != nil {
		return nil, &StateError{
			BadRequest, fmt.Sprintf(`cannot read the request, expected JSON such as {"keys":["a","b"]}: %v`, err),
		}
	}
	if len(request.Keys) > MaxStateKeys {
		return nil, &StateError{
			TooLarge, fmt.Sprintf("the request has %d keys: ask for at most %d at a time", len(request.Keys), MaxStateKeys),
		}
	}
	keys := make([]string, len(request.Keys))
	for i, raw := range request.Keys {
		if keys[i], err = request.key(raw); err != nil {
			return nil, &StateError{BadKey, fmt.Sprintf("keys[%d]: %v", i, err)}
		}
	}
	return keys, nil
}

// decode fills r from the body of a request, which must be exactly one JSON object with keys and
// without unknown members. It words a type error without the names of Go types.
func (r *keysRequest) decode(text []byte) error {
	if !utf8.Valid(text) { // the decoder would replace the bytes, and another key would be read
		return errors.New(`it is not UTF-8; send binary keys in base64, with "base64":true`)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(r); err != nil {
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			return fmt.Errorf("%s is a JSON %s", cmp.Or(wrong.Field, "the body"), wrong.Value)
		}
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("text follows the object")
	}
	if r.Keys == nil {
		return errors.New("keys is missing")
	}
	return nil
}

// key returns the key that an element of Keys stands for, decoded from base64 if r.Base64 is set.
func (r *keysRequest) key(raw json.RawMessage) (key string, err error) {
	switch {
	case raw[0] == '"':
		err = json.Unmarshal(raw, &key)
	case r.Base64:
		err = errors.New(`with "base64":true, a key must be a string`)
	case string(raw) == "null":
		err = errors.New("null is not a key")
	default:
		key = string(raw)
	}
	if err != nil || !r.Base64 {
		return key, err
	}
	decoded, err := base64.StdEncoding.DecodeString(key)
	return string(decoded), err
}
