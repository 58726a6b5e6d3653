// Package windows checks TUMBLE, HOP, CUMULATE and SESSION, and gives rows the time that PROCTIME()
// stands for.
package windows
