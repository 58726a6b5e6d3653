package serve

import (
	"encoding/base64"
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/sidecar/internal/views/follow"
)

// The reply with a page of a list, and each checkpoint event of a stream, has a token. The client
// sends it back to continue, perhaps to another instance. The token holds all that is needed for
// that, so the server keeps no state for a client.

// tokenVersion must rise if the meaning of a token or the encoding of package sortkey changes.
const tokenVersion = 1

// token is the content of such a token. The embedded floor is the checkpoint of the reply that had
// the token. The next reply must have reached it, so that the client never goes back to older rows.
type token struct {
	floor
	// Scope is a digest of the view's definition and the request's filters. The other fields are
	// valid only while it stays the same. Start is the index key at which the next page begins.
	// Position and Horizon identify the rows that a stream has sent; see follow.Mark.
	Scope    string `json:"s"`
	Start    []byte `json:"k,omitempty"`
	Position int64  `json:"p,omitempty"`
	Horizon  int64  `json:"h,omitempty"`
}

func (t token) mark() follow.Mark { return follow.Mark{Position: t.Position, Horizon: t.Horizon} }

func (a answer) floor() floor { return floor{a.Epoch, a.Checkpoint} }

func (t token) encode() string {
	text, _ := json.Marshal(t) // cannot fail for these types of fields
	return base64.RawURLEncoding.EncodeToString(text)
}

// parseToken decodes a token, and makes the request wait for that token's checkpoint. It returns
// the zero token for an empty text. name is that of the parameter, for errors.
func (q *request) parseToken(name, text string) (t token, err error) {
	if text == "" {
		return t, nil
	}
	content, err := base64.RawURLEncoding.DecodeString(text)
	// Every token of this package has a scope, so other JSON is refused too.
	if err != nil || json.Unmarshal(content, &t) != nil || t.Scope == "" {
		return t, refuse(badRequest, "%s: %.80q is no token of an earlier reply", name, text)
	}
	q.floors = append(q.floors, t.floor)
	return t, nil
}

// scope returns a digest of the view's columns, the request's filters and the further facts.
func (q *request) scope(facts ...any) string {
	v := q.view.Schema.View
	return digest.Of(fmt.Appendln(nil, tokenVersion, v.Topic, v.Key, v.Columns, q.parameters.Encode(), facts))[:16]
}
