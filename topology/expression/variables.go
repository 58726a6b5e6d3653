package expression

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"

	"github.com/weirstream/weir/topology/internal/eval/function"
)

var (
	// variableReference matches ${NAME} and ${NAME:default}, and also their escaped form $${NAME}.
	variableReference = regexp.MustCompile(`\$?\$\{(\w+)[^}]*\}`)
	// secretName matches the names that suggest a secret, such as API_KEY or SALT2.
	secretName = regexp.MustCompile(`(?i)(KEY|SECRET|TOKEN|PASSWORD|SALT)S?([_\d]|$)`)
	// hashedArgument has the index of the argument that each hash function digests.
	hashedArgument = map[string]int{"sha256": 0, "hmacSHA256": 0, "xxhash": 0, "hashBucket": 0, "uuid5": 1}
)

// SecretVariables returns the environment variables in an expression that are likely to hold
// secrets: those that are hashed, and those with a name such as API_KEY. It takes the text before
// the variables are replaced, so it never sees their values. A variable in the argument of
// secretFile is left out, because it holds only the path of a secret.
func SecretVariables(written string) (secrets []string) {
	var names []string
	// Each reference is replaced by an identifier, so that the text parses and the variable can be
	// found in the tree.
	marker := func(i int) string { return "_variable" + strconv.Itoa(i) + "_" }
	marked := variableReference.ReplaceAllStringFunc(written, func(ref string) string {
		if strings.HasPrefix(ref, "$$") {
			return ref
		}
		names = append(names, variableReference.FindStringSubmatch(ref)[1])
		return marker(len(names) - 1)
	})
	if names == nil {
		return nil
	}
	hashed, files := hashesAndFiles(marked)
	for i, name := range names {
		suspect := secretName.MatchString(name) || strings.Contains(hashed, marker(i))
		if suspect && !strings.Contains(files, marker(i)) && !slices.Contains(secrets, name) {
			secrets = append(secrets, name)
		}
	}
	return secrets
}

// hashesAndFiles returns the text of the hashed arguments and that of the paths of secretFile.
// Both are empty if source does not parse, as when a variable stands for an operator.
func hashesAndFiles(source string) (hashed, files string) {
	tree, err := parser.Parse(source)
	if err != nil {
		return "", ""
	}
	ast.Find(tree.Node, func(n ast.Node) bool {
		name, arguments := callee(n)
		if i, hashes := hashedArgument[name]; hashes && i < len(arguments) {
			hashed += arguments[i].String()
		} else if name == function.SecretFile {
			files += n.String()
		}
		return false
	})
	return hashed, files
}
