package connector

import (
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/sql/syntax"
)

// lookupTuning lists the options for reading a jdbc table that are ignored. Lookups are always
// asynchronous and retried, and a scan is one query.
var lookupTuning = []string{
	"lookup.max-retries", "lookup.async", "scan.fetch-size", "scan.auto-commit", "scan.partition.",
	"filter.handling.policy",
}

// legacyTTL is Flink's default of lookup.cache.ttl.
const legacyTTL = "10s"

// lookupOptions takes the options of a jdbc table for lookups, and returns them as keys of the
// operator lookup in a pipeline file. Flink has two sets of options for the cache. The newer one
// applies with 'lookup.cache' = 'PARTIAL'.
func lookupOptions(o *options) []Setting {
	cache := legacyCache(o)
	if o.choose("lookup.cache", "NONE", "PARTIAL") == "PARTIAL" {
		cache = partialCache(o)
	}
	for _, unused := range o.takePrefix("lookup.partial-cache.") {
		o.report.WarnOnce(unused.Pos, "'lookup.partial-cache.*' is ignored without 'lookup.cache' = 'PARTIAL'")
	}
	o.ignore(lookupTuning)

	for _, key := range []string{"batch", "timeout", "cache.size"} {
		own, ok := o.take("weir.lookup." + key)
		if ok && key == "cache.size" && cache == nil {
			o.report.Errorf(own.Pos, "'%s' needs 'lookup.cache' = 'PARTIAL'", own.Key)
		} else if ok {
			cache = append(cache, setting(own, key))
		}
	}
	o.refusePrefix("weir.lookup.")
	return cache
}

// partialCache takes the options of 'lookup.cache' = 'PARTIAL', which needs a limit on its rows or
// on their age.
func partialCache(o *options) (cache []Setting) {
	const prefix = "lookup.partial-cache."
	if rows, ok := o.take(prefix + "max-rows"); ok {
		cache = append(cache, setting(rows, "cache.rows"))
	}
	if idle, ok := o.take(prefix + "expire-after-access"); ok {
		idle.Value = Duration(idle, o.report)
		cache = append(cache, setting(idle, "cache.idle"))
	}

	ttl, expires := o.take(prefix + "expire-after-write")
	switch {
	case expires:
		ttl.Value = Duration(ttl, o.report)
	case cache == nil:
		o.report.Errorf(o.at, "a PARTIAL cache needs an option such as '%sexpire-after-write' = '1 min'", prefix)
	default:
		ttl.Value = "forever"
	}

	// The option has two spellings, and either can turn off the caching of keys without a row.
	missing := o.choose(prefix+"cache-missing-key", "true", "false") != "false"
	missing = o.choose(prefix+"caching-missing-key", "true", "false") != "false" && missing
	o.refusePrefix(prefix)
	return completeCache(cache, ttl, missing)
}

// legacyCache takes the cache options of Flink before 1.16. It returns nil, for no cache, unless
// 'lookup.cache.max-rows' is set.
func legacyCache(o *options) []Setting {
	rows, limited := o.take("lookup.cache.max-rows")
	missing := o.choose("lookup.cache.caching-missing-key", "true", "false") != "false"
	ttl, expires := o.take("lookup.cache.ttl")
	if expires {
		ttl.Value = Duration(ttl, o.report)
	} else {
		ttl.Value = legacyTTL
	}

	if expires && !limited {
		o.report.WarnOnce(ttl.Pos, "'lookup.cache.ttl' is ignored without 'lookup.cache.max-rows'")
	}
	// A negative number of rows means no cache.
	if !limited || strings.HasPrefix(peek(rows), "-") {
		return nil
	}
	return completeCache([]Setting{setting(rows, "cache.rows")}, ttl, missing)
}

// completeCache adds the keys cache.ttl and cache.missing to cache. missing tells whether a key
// without a row is cached. It returns nil, for no cache, if a limit is zero. For a time, zero is the
// constant Forever, which Duration returns for it. The text "forever" from partialCache is a
// different value, and means no limit.
func completeCache(cache []Setting, ttl syntax.Option, missing bool) []Setting {
	cache = append(cache, setting(ttl, "cache.ttl"))
	isZero := func(s Setting) bool { return s.expanded() == "0" || s.Value == Forever }
	if slices.ContainsFunc(cache, isZero) {
		return nil
	}
	return append(cache, Setting{ttl.Pos, []string{"cache", "missing"}, strconv.FormatBool(missing)})
}
