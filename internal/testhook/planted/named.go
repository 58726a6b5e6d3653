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

	"count_moves": CountMoves, "overtake_table": OvertakeTable, "forget_deletions": ForgetDeletions,
	"release_by_key": ReleaseByKey, "ignore_key_order": IgnoreKeyOrder, "forget_updates": ForgetUpdates,
	"forget_former_input": ForgetFormerInput, "ignore_newer_query": IgnoreNewerQuery,
	"roll_back_all_queries": RollBackAllQueries,

	"store_held_last": StoreHeldLast, "overtake_parked": OvertakeParked,
}[os.Getenv("WEIR_PLANTED")]
