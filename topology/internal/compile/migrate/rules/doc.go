// Package rules tells whether the stored state of each step fits the new pipeline. state_fits.go
// compares the state and the key. Each further rule has a file with its name, and can overrule that
// verdict. Package recompute may still avoid the loss.
//
// Package migrate tells how to add a rule.
package rules
