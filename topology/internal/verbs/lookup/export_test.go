package lookup

import "github.com/weirstream/weir/topology/verb"

// WithFinder returns the verb with f in place of the database.
func WithFinder(f finder) verb.Verb {
	v := Verb()
	v.Compile = func(vc *verb.Compiler) verb.Compiled {
		c := newCompiler(vc)
		return c.compiled(c.output(), &store{finder: f, lookup: c.lookup})
	}
	return v
}
