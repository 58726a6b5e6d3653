package life

import (
	"maps"
	"slices"
	"testing"
)

// incident is an operation that spoils results from outside the job. weir verify must then find the
// wrong rows, and its command must repair them.
type incident struct {
	// usage has the arguments of the operation, in the form of the table usage.
	usage string
	// menu has its entries in the theme incidents. Each should end with the line "verify ROLL".
	menu    []string
	perform func(*life, operation)
}

// incidents has each incident under the name of its operation. Each kind has a file of its own.
var incidents = map[string]incident{
	"lose-store": lostStore,
	"forge":      tamperedAppends,
	"hang":       lateBacklog,
	"recreate":   recreatedTopic,
	"snapshot":   newSnapshot,
	"spoil":      spoiledRow,
	"truncate":   truncatedTable,
}

func TestLivesWithIncidents(t *testing.T) { runTheme(t, "incidents", 1, 2) }

// withIncidents adds the arguments of the incidents to those of the other operations.
func withIncidents(usage map[string]string) map[string]string {
	for name, each := range incidents {
		usage[name] = each.usage
	}
	return usage
}

// incidentMenu returns the entries of all incidents, in a fixed order.
func incidentMenu() (menu []string) {
	for _, name := range slices.Sorted(maps.Keys(incidents)) {
		menu = append(menu, incidents[name].menu...)
	}
	return menu
}
