package encode

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/userheader"
	"github.com/weirstream/weir/topology/row"
)

// maxHeadersFrom limits the members of the object of headers_from.
const maxHeadersFrom = 1000

// spreadHeaders returns headers with a header for each member of the object that headers_from
// gives. A member replaces the headers of its name, and null removes them. A string gives its text
// and any other value its JSON, unless headers_from_base64 asks for decoding.
func (s *Setter) spreadHeaders(b *record.Batch, headers []record.Header) ([]record.Header, error) {
	v, err := s.headersFrom.Eval(s.frame)
	if err != nil || v.IsNull() {
		return headers, err
	}
	if s.buf, err = v.AppendText(s.buf[:0]); err != nil {
		return nil, err
	}
	object, err := lazyjson.Value(s.buf)
	if err != nil || object[0] != '{' {
		return nil, errors.New("the result is not an object, expected a member for each header")
	}

	count := 0
	err = lazyjson.Members(object, func(name, member []byte) error {
		h := record.Header{Key: format.Copy(b, name)}
		count++
		if count > maxHeadersFrom {
			return fmt.Errorf("the object has more than %d members", maxHeadersFrom)
		}
		headers = slices.DeleteFunc(headers, func(old record.Header) bool { return bytes.Equal(old.Key, name) })
		v, err := row.FromJSON(member)
		if err != nil || v.IsNull() {
			return err
		}
		if s.sink.decodesHeaders {
			member, err = logical.ParseBytes(nil, member)
		} else if v.Kind() == row.IsString {
			member = v.Text()
		}
		h.Value = format.Copy(b, member)
		if err := userheader.CheckValue(h.Value); err != nil {
			return fmt.Errorf("header %.64q: %w", name, err)
		}
		headers = append(headers, h)
		return err
	})
	return headers, err
}
