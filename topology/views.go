package topology

import "github.com/weirstream/weir/internal/formats/viewdef"

// ViewsOf describes the upsert topics of g, in the order of its sinks. It is for Weir's own packages.
func ViewsOf(*Graph) []viewdef.View { return nil }
