package decode

import (
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/verb"
)

// DeclaredKey returns key_type, or the zero type without one. s may be nil.
func (s *Source) DeclaredKey() types.Type {
	if s == nil || s.typedKey == nil {
		return types.Type{}
	}
	return s.typedKey.Type
}

// compileKeyType sets s.typedKey if the source has key_type.
func (s *Source) compileKeyType(r *schemas.Resolver, a verb.Arg) {
	if !a.Given() {
		return
	}
	if s.key.format != "" {
		r.Errorf(a, "reads plain JSON keys; remove it, or remove key_format and envelope: debezium")
		return
	}
	var err error
	if s.typedKey, err = sqleval.NewKeyReader(a.Text); err != nil {
		r.Errorf(a, "%v", err)
	}
}
