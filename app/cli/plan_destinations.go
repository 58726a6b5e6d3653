package cli

import (
	"fmt"

	"github.com/weirstream/weir/topology"
)

// This file shows in weir plan the destinations to which sinks copy their topics. plan_tables.go
// does the same for database tables.

// plannedDestination is a sink with a destination. To is the destination's one-line summary. The
// type is not part of topology.Description, because the instances of a cluster compare their
// descriptions, and a destination may change in a rolling restart.
type plannedDestination struct {
	Sink  string `json:"sink"`
	Topic string `json:"topic"`
	To    string `json:"to"`
}

func plannedDestinations(g *topology.Graph) (list []plannedDestination) {
	for _, s := range g.Sinks {
		if to := topology.DestinationOf(&s).Summary; to != "" {
			list = append(list, plannedDestination{s.Name, s.Topic, to})
		}
	}
	return list
}

func destinationsText(list []plannedDestination) (text string) {
	for i, d := range list {
		if i == 0 {
			text = "\ndestinations\n"
		}
		text += fmt.Sprintf("  %s: topic %s -> %s\n", d.Sink, d.Topic, d.To)
	}
	return text
}

// destinationsMermaid returns the lines that add the destinations to the plan's Mermaid diagram.
func destinationsMermaid(plan topology.Description, list []plannedDestination) (text string) {
	for _, d := range list {
		text += plan.MermaidDatabase(d.Topic, d.To)
	}
	return text
}
