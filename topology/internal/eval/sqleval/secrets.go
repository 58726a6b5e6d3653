package sqleval

import (
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology/internal/eval/function"
)

// keyedHash is the only function that takes a secret.
const keyedHash = "hmacSHA256"

func isSecret(e *expr.Expr) bool { return isCall(e, function.SecretEnv, function.SecretFile) }

// keyedHash compiles hmacSHA256(message, key). The key must be a call of secretEnv or secretFile,
// which names the environment variable or the file with the secret. The secret is read here.
func (c Compiler) keyedHash(e *expr.Expr) (Eval, *syntax.Error) {
	message, invalid := c.Compile(e.Args[0])
	if invalid != nil {
		return nil, invalid
	}

	place := e.Args[1]
	if !isSecret(place) {
		return nil, syntax.Errorf(place.Pos, "the key must be secretEnv('NAME') or secretFile('PATH'), "+
			"because plans and checkpoints show the text of a query")
	}

	// Package function computes the hash. It takes the key from key.secret, so the operand's own
	// value is only a placeholder.
	key := fixed(null)
	key.secret = &function.Secret{From: place.Name, Name: place.Args[0].Name}
	if c.OnSecret != nil {
		c.OnSecret(key.secret)
	}
	eval, err := delegate(keyedHash, operand{eval: message}, key)
	if err != nil {
		return nil, syntax.Errorf(place.Pos, "%v", err)
	}
	return eval, nil
}
