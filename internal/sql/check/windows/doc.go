// Package windows checks TUMBLE, HOP, CUMULATE and SESSION, and gives rows the time that PROCTIME()
// stands for.
//
// The timing of a column tells how far its value can lie from the event time of its record; see
// package eventtime. A window needs a known timing, or it could not tell when to close.
package windows
