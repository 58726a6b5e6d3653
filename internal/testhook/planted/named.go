//go:build planted

package planted

import "os"

// active is the bug of this process. An unknown name plants no bug.
var active = map[string]Bug{
	"commit_before_durable": CommitBeforeDurable, "skip_alignment": SkipAlignment, "drop_buffered": DropBuffered,
	"reuse_local_store": ReuseLocalStore,
	"ignore_fencing":    IgnoreFencing, "invalid_state_is_success": InvalidStateIsSuccess, "lose_delta": LoseDelta,
	"write_ahead": WriteAhead,
	"stale_base":  StaleBase, "remove_shared": RemoveShared,
	"forget_watermark": ForgetWatermark, "fire_early": FireEarly, "lose_timers": LoseTimers,
	"window_end_inclusive": WindowEndInclusive,
}[os.Getenv("WEIR_PLANTED")]
