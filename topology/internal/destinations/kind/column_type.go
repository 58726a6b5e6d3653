package kind

import (
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
)

// parseColumnType reads a type in the key fields of a destination.
func parseColumnType(text string) (*schema.Type, error) {
	return schemas.ParseNested(text, parseScalarColumn)
}

func parseScalarColumn(text string) (*schema.Type, error) {
	switch text {
	case "any":
		return &schema.Type{}, nil
	case "local_timestamp":
		return &schema.Type{Kind: schema.LocalTimestamp, Scale: 3}, nil
	case "local_timestamp(6)":
		return &schema.Type{Kind: schema.LocalTimestamp, Scale: 6}, nil
	case "local_timestamp(9)":
		return &schema.Type{Kind: schema.LocalTimestamp, Scale: 9}, nil
	}
	return schemas.ParseType(text)
}
