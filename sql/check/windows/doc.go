// Package windows checks TUMBLE, HOP, CUMULATE and SESSION, and gives rows the time that PROCTIME()
// stands for.
//
// The timing of a column tells how far its value can lie from the event time of its record; see
// package eventtime. A window needs a known timing, or it could not tell when to close.
//
// The bounds of a window are the columns window_start, window_end and window_time. A window has a
// Gap only if it is a SESSION. Window.NeedsGroup is true if a row alone does not determine one
// window, as for HOP, CUMULATE and SESSION. Window.OnlyGroups is true if its bounds cannot even be
// listed for a row, as for a SESSION. The stamp of a row that changes is the stored time of its
// last change, which serves as its PROCTIME().
package windows
