package untidy

import "slices"

// This file lists the feeds. Each has a name, a query, and a function that builds its records from
// s, a set of random parameters such as the number of keys. shape.go explains those, and has the
// building blocks: cycling, busy and distinct make one event each minute, and changed applies a
// change to each record. The arguments of event are the minute, the key and the partition.

// Feeds returns all kinds of input.
func Feeds() []Feed { return slices.Concat(tidyClocks, wrongClocks, delays, loads, leaps) }

// tidyClocks have the right times, and keys that stay busy or return after their TTL.
var tidyClocks = []Feed{
	{"busy totals", Count, func(s *shape) []Record {
		return each(Length, func(at int) Record { return event(at, at%s.keys, s.IntN(partitions)) })
	}},
	{"sticky producer", Count, func(s *shape) []Record {
		return each(Length, func(at int) Record { return event(at, at%s.keys, (at/hour+at%s.keys)%partitions) })
	}},
	{"silent partition", First, func(*shape) []Record {
		return append(cycling(Length, 2), event(0, otherKey, 2))
	}},
	{"new IDs for a day", First, func(*shape) []Record {
		return each(24*hour, func(at int) Record { return event(at, at, at%partitions) })
	}},
	{"reused join keys", Join, func(s *shape) []Record { return s.pairs(cycling(s.cycle, partitions)) }},
	{"returning ID", First, func(s *shape) []Record { return cycling(s.cycle, partitions) }},
	{"returning group", Count, func(s *shape) []Record { return cycling(s.cycle, partitions) }},
	{"sparse returning group", Count, func(s *shape) []Record {
		records := each(8, func(i int) Record { return event(i*s.excess, i%4, i%partitions) })
		return append(records, event(9*s.excess, 3, 1), event(10*s.excess, otherKey, 0))
	}},
	{"changing dimension", Enrich, func(s *shape) []Record {
		rests := func(r Record) bool { return r.Happened%s.cycle <= 5 || r.Happened%s.cycle >= 100 }
		versions := each(3, func(i int) Record { return event(i*s.cycle, 0, 0).in(Versions) })
		return slices.Concat(slices.DeleteFunc(cycling(1, partitions), rests), versions)
	}},
}

// wrongClocks are sent without delay, but have errors in their times.
var wrongClocks = []Feed{
	{"fast column", Count, func(s *shape) []Record {
		return append(cycling(s.keys, 1), event(s.moment, otherKey, 0).offBy(s.excess))
	}},
	{"fast column among copies", First, func(s *shape) []Record {
		return append(s.withCopies(cycling(Length, 1)), event(s.moment, otherKey, 0).offBy(s.excess))
	}},
	{"record decades ahead", Count, func(s *shape) []Record {
		return append(cycling(s.keys, 1), event(s.moment, otherKey, 0).offBy(70*365*24*hour).stamped())
	}},
	{"fast clock in a busy key", Count, func(s *shape) []Record {
		records := s.busy()
		records[s.moment] = records[s.moment].offBy(s.excess).stamped()
		return records
	}},
	{"local time ahead", First, func(s *shape) []Record {
		return changed(s.withCopies(distinct()), func(r Record) Record { return r.offBy(s.zone) })
	}},
	{"three time zones", First, func(s *shape) []Record {
		west := [partitions]int{0, hour, 3 * hour}
		return changed(distinct(), func(r Record) Record { return s.behindUTC(r).offBy(-west[r.Partition]) })
	}},
	{"count over two zones", Count, func(s *shape) []Record { return changed(s.busy()[:2*TTL], s.firstBehindUTC) }},
	{"copies in two zones", First, func(s *shape) []Record {
		originals := cycling(s.cycle, partitions)
		copies := changed(originals, func(r Record) Record {
			return event(r.Happened, r.Key, (r.Partition+1)%partitions).sentAt(r.Sent + s.gap)
		})
		return changed(slices.Concat(originals, copies), s.firstBehindUTC)
	}},
	{"one side ahead", Join, func(s *shape) []Record {
		return slices.Concat(distinct(), changed(s.partners(distinct()), func(r Record) Record { return r.offBy(s.zone) }))
	}},
	{"timestamp of the request", Join, func(s *shape) []Record {
		return slices.Concat(distinct(), changed(s.partners(distinct()), func(r Record) Record {
			r.Timestamp -= s.excess
			return r
		}))
	}},
	{"one side in local time", Join, func(s *shape) []Record {
		return slices.Concat(changed(distinct(), s.behindUTC), s.partners(distinct()))
	}},
	{"both times wrong", Join, func(s *shape) []Record {
		return slices.Concat(changed(changed(distinct(), s.behindUTC), Record.stamped), s.partners(distinct()))
	}},
	{"old dimension times", Enrich, func(s *shape) []Record {
		versions := each(Length, func(at int) Record {
			return event(at, min(at, s.keys), 0).in(Versions).offBy(-70*24*hour - at)
		})
		return slices.Concat(cycling(s.keys, 1), versions)
	}},
}

// delays have the true time in their time column, but reach the job late.
var delays = []Feed{
	{"open transaction", Count, func(s *shape) []Record {
		return changed(s.busy(), func(r Record) Record {
			if r.Partition == 2 {
				r.Committed = max(r.Sent, s.excess)
			}
			return r
		})
	}},
	{"lagging partition", Count, func(s *shape) []Record { return changed(cycling(7, partitions), s.lagging) }},
	{"count of a lagging mirror", Count, func(s *shape) []Record {
		return changed(changed(cycling(7, partitions), s.lagging), Record.stamped)
	}},
	{"join of a lagging mirror", Join, func(s *shape) []Record {
		mirrored := changed(s.partners(distinct()), func(r Record) Record { return r.sentAt(r.Sent + s.excess).stamped() })
		return slices.Concat(distinct()[s.excess+s.gap:], mirrored)
	}},
	{"all producers pause", Count, func(s *shape) []Record { return changed(s.busy(), s.paused) }},
	{"one side pauses", Join, func(s *shape) []Record {
		return slices.Concat(distinct(), changed(s.partners(distinct()), s.paused))
	}},
}

// leaps have a column that jumps ahead by more than a TTL, while the sales go on.
var leaps = []Feed{
	{"summer time in the west", Count, func(s *shape) []Record { return s.leaping(changed(s.busy(), s.behindUTC)) }},
	{"summer time in Greenwich", Count, func(s *shape) []Record { return s.leaping(s.busy()) }},
	{"summer time in the east", Count, func(s *shape) []Record {
		return s.leaping(changed(s.busy(), func(r Record) Record { return r.offBy(s.zone) }))
	}},
}

// loads have hours of past events, which a producer sends all together.
var loads = []Feed{
	{"resent batch", First, func(s *shape) []Record { return s.withCopies(changed(distinct(), loaded)) }},
	{"unsorted batch", Join, func(s *shape) []Record {
		return changed(s.pairs(s.shuffled(distinct())), loaded)
	}},
	{"history stamped today", Count, func(s *shape) []Record { return changed(cycling(s.cycle, 1), loaded) }},
	{"replayed join keys", Join, func(s *shape) []Record {
		return changed(s.pairs(cycling(s.cycle, partitions)), replayed)
	}},
	{"join behind another job", Join, func(s *shape) []Record {
		return changed(s.pairs(s.inRuns(distinct())), replayed)
	}},
	{"count behind another job", Count, func(s *shape) []Record {
		byKey := each(Length, func(at int) Record { return event(at, at%s.keys, at%s.keys%partitions) })
		return changed(s.inRuns(byKey), replayed)
	}},
}
