// Package eventtime relates the time columns of a query to the event time of its records. It also
// computes the bounds of windows, in UTC and in other zones.
package eventtime
