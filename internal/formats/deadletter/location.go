package deadletter

import (
	"strconv"

	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/scriptnames"
)

// The headers that tell where a record has failed in a SQL script.
const (
	viewHeader   = "weir.view"
	columnHeader = "weir.column"
	lineHeader   = "weir.line"
)

// maxNameBytes limits the view and the column.
const maxNameBytes = 256

// LocationHeaders returns the names and values of the headers for a location, which may be zero.
func LocationHeaders(at scriptnames.Location) [][2]string {
	if at.View == "" {
		return nil
	}

	headers := [][2]string{{viewHeader, clip.Middle(at.View, maxNameBytes)}}
	if at.Column != "" {
		headers = append(headers, [2]string{columnHeader, clip.Middle(at.Column, maxNameBytes)})
	}
	return append(headers, [2]string{lineHeader, strconv.Itoa(at.Line)})
}

// LocationOf is the inverse of LocationHeaders.
func LocationOf(headers map[string]string) scriptnames.Location {
	line, err := strconv.Atoi(headers[lineHeader])
	if err != nil {
		return scriptnames.Location{}
	}
	return scriptnames.Location{View: headers[viewHeader], Column: headers[columnHeader], Line: line}
}
