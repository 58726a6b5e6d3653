package check

import (
	"regexp"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// variableReference matches ${NAME} and ${NAME:default}, which the options of a table expand.
var variableReference = regexp.MustCompile(`\$\{([A-Za-z_]\w*)(:[^}]*)?\}`)

// warnOfVariable warns if a literal seems to refer to the environment. Queries expand no variables,
// because plans and checkpoints would show their values. The message leaves out a default value.
func (b *binder) warnOfVariable(literal *syntax.Expr) {
	if found := variableReference.FindStringSubmatch(literal.Text); found != nil {
		b.Warnf(literal.Pos, "a query does not expand ${%s}, and uses these very characters; to hash with a secret, "+
			"write hmacSHA256(value, secretEnv('%[1]s')); if you mean the characters, write '$' || '{%[1]s}'", found[1])
	}
}
