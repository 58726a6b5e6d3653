// Package eventtime relates the time columns of a query to the event time of its records. It also
// computes the bounds of windows, in UTC and in other zones.
//
// A step can drop its state or emit a result only if it knows that no further record will have some
// value in a column. The watermark tells that for the event time. For another column, the planner
// needs its [Timing]: the range in which the event time minus the column lies, called the lag. If
// ts is the event time, ts has the lag 0, and ts - INTERVAL '1' SECOND has 1000. All distances are
// in milliseconds.
//
// A bound is window_start, window_end or window_time. In a time zone, the first two are local
// times, as the clocks of that zone show them. When the clocks go back, one hour is repeated, and
// two windows can have the same local bounds.
//
// The grid of a window function is the series of times at which its windows start and end. A window
// of elapsed time has a fixed length in milliseconds. A window that follows the calendar of a zone
// consists of local days, which may have 23 or 25 hours.
package eventtime
