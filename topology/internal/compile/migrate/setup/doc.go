// Package setup adapts a new plan to the state that it restores from a checkpoint. It carries out
// the actions of package action that concern the plan's watermarks, cutoffs, key forms and
// shortcuts.
//
// These change no stored entry. They make the new plan behave as its state expects: a join that has
// skipped rows keeps that shortcut, for example, and a new source does not reopen closed windows.
//
// ../../doc.go defines "shortcut" and "key form".
package setup
