package cli

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/topology"
)

// plannedDestination is the files of a sink, or its destination in a Go program. Like plannedTable,
// it is not part of topology.Description.
type plannedDestination struct {
	Sink  string `json:"sink"`
	Topic string `json:"topic"`
	To    string `json:"to"`
}

func plannedDestinations(g *topology.Graph) (list []plannedDestination) {
	for _, s := range g.Sinks {
		if f := s.Files; f != nil {
			to := f.Format + " files in " + f.Path
			if f.PartitionBy != nil {
				to += " by (" + strings.Join(f.PartitionBy, ", ") + ")"
			}
			list = append(list, plannedDestination{s.Name, s.Topic, to})
		} else if s.Destination != nil {
			list = append(list, plannedDestination{s.Name, s.Topic, s.Destination.Name})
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

func destinationsMermaid(plan topology.Description, list []plannedDestination) (text string) {
	for _, d := range list {
		text += plan.MermaidDatabase(d.Topic, d.To)
	}
	return text
}
