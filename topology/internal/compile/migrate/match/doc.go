// Package match pairs each step of a new plan with the stored step that it continues. Wherever both
// mean the same, the stored step gets the spelling of the new one, so later phases compare by
// equality.
package match
