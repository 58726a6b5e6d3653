package serve

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/record"
)

// A client that has just produced a record can read its own write with the parameter
// after=TOPIC:PARTITION:OFFSET. The reply then waits for a checkpoint that includes that record.
// This file parses the parameter, and compares it with the positions of a checkpoint.

// offsetForm matches TOPIC:PARTITION:OFFSET. TOPIC may contain a colon, as the name of a topic in
// another cluster does.
var offsetForm = regexp.MustCompile(`^(.{1,512}):(\d{1,9}):(\d{1,18})$`)

// inputOffset is a record whose effect a request waits for.
type inputOffset struct {
	text, topic       string
	partition, offset int64
	// inputs are the view's sources that may read the topic: by its name, or by a pattern.
	inputs []viewdef.Input
}

// takeOffsets moves the values of the parameter after into q.offsets.
func (q *request) takeOffsets() error {
	texts := q.parameters["after"]
	q.parameters.Del("after")
	if len(texts) > maxOffsets {
		return refuse(tooLarge, "after: the limit is %d offsets; send only the last of each partition", maxOffsets)
	}
	for _, text := range texts {
		o, err := parseOffset(text, q.view.Schema.View)
		if err != nil {
			return err
		}
		q.offsets = append(q.offsets, o)
	}
	return nil
}

// parseOffset parses one value of after. It fails if no input of the view can read the topic. An
// input without a Topic reads a pattern, so it counts for every topic.
func parseOffset(text string, v *viewdef.View) (o inputOffset, err error) {
	parts := offsetForm.FindStringSubmatch(text)
	if parts == nil {
		return o, refuse(badRequest, "after: expected TOPIC:PARTITION:OFFSET, got %.80q", text)
	}
	o.text, o.topic = text, topicOf(parts[1], v.Inputs)
	o.partition, _ = strconv.ParseInt(parts[2], 10, 64) // offsetForm limits the digits
	o.offset, _ = strconv.ParseInt(parts[3], 10, 64)

	var topics []string
	for _, in := range v.Inputs {
		topics = append(topics, in.Topic)
		if in.Topic == o.topic || in.Topic == "" {
			o.inputs = append(o.inputs, in)
		}
	}
	if len(o.inputs) == 0 {
		return o, refuse(badRequest, "after: %.80q is no input of view %s, which reads %s",
			o.topic, v.Name, strings.Join(topics, ", "))
	}
	return o, nil
}

// topicOf returns the topic that a client means by name. A client may give the name of a source in
// place of its topic. If name is both a topic and a source, it means the topic. The name of a
// source with a pattern is returned unchanged.
func topicOf(name string, inputs []viewdef.Input) string {
	isTopic := slices.ContainsFunc(inputs, func(in viewdef.Input) bool { return in.Topic == name })
	if i := slices.IndexFunc(inputs, func(in viewdef.Input) bool { return in.Source == name }); i >= 0 && !isTopic {
		return cmp.Or(inputs[i].Topic, name)
	}
	return name
}

// passedBy reports whether the positions of a checkpoint are past the record, for each source of
// the view that reads its topic. delay, unless it is empty, says why the record's effect may still
// be missing from the view.
func (o *inputOffset) passedBy(positions []record.Position) (passed bool, delay string) {
	for _, in := range o.inputs {
		i := slices.IndexFunc(positions, func(p record.Position) bool {
			return int64(p.Partition) == o.partition && p.Topic == o.topic && subscription.SourceOf(p.Source) == in.Source
		})
		switch {
		case i < 0 && in.Topic == "": // the pattern does not match
		case i < 0 || positions[i].Offset <= o.offset:
			return false, ""
		default:
			passed, delay = true, cmp.Or(delay, in.Delay)
		}
	}
	return passed, delay
}

// describe names the record for a message, and mentions if the job does not know its partition. A
// request is not refused for that reason, because the partition may just have been added.
func (o *inputOffset) describe(positions []record.Position) string {
	same := func(p record.Position) bool { return p.Topic == o.topic && int64(p.Partition) == o.partition }
	if !slices.ContainsFunc(positions, same) {
		return "the record " + o.text + ", whose partition the job does not know"
	}
	return "the record " + o.text
}
