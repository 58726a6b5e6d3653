// Package diff answers questions about a stored plan and a new one, and decides nothing.
// Throughout, before and now are the plans, and was and is are their steps.
//
// Start with [Pair], which holds a stored step and its successor, and with [Paths], which tells
// whether the steps before or behind them have changed.
package diff
