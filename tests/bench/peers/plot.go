package main

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"math"
	"os"
	"strings"
)

// drawing is an SVG under construction.
type drawing struct{ bytes.Buffer }

const (
	// plotWidth is in pixels.
	plotWidth = 760
	// labels is the width of the labels to the left of the bars.
	labels = 270
	// These are the colours of text, of the grid and the other systems' bars, and of Weir.
	ink      = "#24292f"
	faint    = "#d0d7de"
	emphasis = "#0969da"
)

// others are the colours of lines besides Weir's.
var others = []string{"#bc4c00", "#1a7f37", "#8250df", "#6e7781"}

func (d *drawing) line(x1, y1, x2, y2 float64, colour string, width float64) {
	fmt.Fprintf(d, "<line x1=\"%.1f\" y1=\"%.1f\" x2=\"%.1f\" y2=\"%.1f\" stroke=\"%s\" stroke-width=\"%.1f\"/>\n",
		x1, y1, x2, y2, colour, width)
}

func (d *drawing) text(x, y float64, anchor, colour, text string) {
	fmt.Fprintf(d, "<text x=\"%.1f\" y=\"%.1f\" text-anchor=\"%s\" fill=\"%s\">", x, y, anchor, colour)
	_ = xml.EscapeText(d, []byte(text)) // writing to a buffer cannot fail
	d.WriteString("</text>\n")
}

func (d *drawing) save(file string, height float64) error {
	head := fmt.Sprintf("<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %.0f\" "+
		"font-family=\"sans-serif\" font-size=\"13\">\n"+
		"<rect width=\"100%%\" height=\"100%%\" fill=\"#ffffff\"/>\n", plotWidth, height)
	return os.WriteFile(file, []byte(head+d.String()+"</svg>\n"), 0o644)
}

// plot draws the main metric of a workload into file. That is the first column of its table, except
// for a latency workload, where it is the second one, the 99th percentile.
func (r *report) plot(file string) error {
	var rows []*row
	for _, one := range r.rows() {
		if len(one.good) > 0 {
			rows = append(rows, one)
		}
	}
	if r.paced() {
		return lines(file, r.possible()[1], rows)
	}
	return bars(file, r.possible()[0], rows)
}

// bars draws a bar for each row, with a thin line from the minimum to the maximum. The bar shows
// the median. Coordinates are in pixels; step is the distance between two bars.
func bars(file string, c column, rows []*row) error {
	const step, top = 22, 40
	most := 0.0
	for _, one := range rows {
		most = max(most, one.spread(c).most)
	}
	d, y := &drawing{}, float64(top)
	scale := func(v float64) float64 { return labels + v/most*(plotWidth-labels-70) }
	d.text(labels, 20, "start", ink, c.title)
	for i, one := range rows {
		if i > 0 && rows[i-1].interval != one.interval {
			y += step / 2
		}
		s, colour := one.spread(c), faint
		if one.system == weir.name {
			colour = emphasis
		}
		name := one.system
		if one.interval > 0 {
			name = fmt.Sprintf("%s, %d ms", strings.ReplaceAll(name, "Kafka Streams", "Streams"), one.interval)
		}
		d.text(labels-8, y+13, "end", ink, name)
		fmt.Fprintf(d, "<rect x=\"%d\" y=\"%.1f\" width=\"%.1f\" height=\"16\" fill=\"%s\"/>\n",
			labels, y, scale(s.median)-labels, colour)
		d.line(scale(s.least), y+8, scale(s.most), y+8, ink, 1)
		d.text(scale(s.most)+6, y+13, "start", ink, fmt.Sprintf("%.*f", c.digits, s.median))
		y += step
	}
	return d.save(file, y+10)
}

// lines draws a line for each system, against the commit interval. Both axes are logarithmic.
func lines(file string, c column, rows []*row) error {
	const left, right, top, bottom = 60, plotWidth - 190, 40, 380
	d := &drawing{}
	x := func(ms int64) float64 { return left + math.Log10(float64(ms)/10)/2.2*(right-left) }   // 10 ms to 1.6 s
	y := func(ms float64) float64 { return bottom - math.Log10(max(ms, 10)/10)/3*(bottom-top) } // 10 ms to 10 s
	d.text(left, 20, "start", ink, c.title+" over the interval between commits, ms")
	for _, ms := range []int64{10, 20, 50, 100, 300, 1000} {
		d.line(x(ms), top, x(ms), bottom, faint, 1)
		d.text(x(ms), bottom+18, "middle", ink, fmt.Sprint(ms))
	}
	for _, ms := range []int64{10, 100, 1000, 10_000} {
		d.line(left, y(float64(ms)), right, y(float64(ms)), faint, 1)
		d.text(left-8, y(float64(ms))+4, "end", ink, fmt.Sprint(ms))
	}
	colours, before := map[string]string{weir.name: emphasis}, map[string]*row{}
	for _, one := range rows {
		name := one.system
		if colours[name] == "" {
			colours[name] = others[(len(colours)-1)%len(others)]
		}
		at := one.spread(c).median
		if last := before[name]; last != nil {
			d.line(x(last.interval), y(last.spread(c).median), x(one.interval), y(at), colours[name], 2)
		} else {
			d.text(right+10, float64(top+20*len(before)+10), "start", colours[name], name)
		}
		before[name] = one
		fmt.Fprintf(d, "<circle cx=\"%.1f\" cy=\"%.1f\" r=\"3\" fill=\"%s\"/>\n", x(one.interval), y(at), colours[name])
	}
	return d.save(file, bottom+30)
}
