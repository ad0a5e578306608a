package replication

import (
	"reflect"
	"strings"
	"testing"

	"vermilion/internal/protocol/layout"
)

func TestNotesOfVersion1(t *testing.T) {
	for text, want := range map[string]Note{
		"value-compression-yes": {Type: CompressionNote, On: true},
		"value-compression-no":  {Type: CompressionNote},
		"slots-imported:7,0-5":  {Type: ImportNote, Slots: []layout.Range{{From: 7, To: 7}, {From: 0, To: 5}}},
		"value-compression":     {},
	} {
		if got, err := parseLine("REPLCONF capa " + text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v; want %+v", text, got, err, want)
		}
	}
}

func TestLineagesOfVersion1(t *testing.T) {
	id := strings.Repeat("1", IDLen)
	longest := strings.Repeat(","+id+":9", maxTimelines)
	for text, want := range map[string]string{
		"5,0," + id + ":9":            "5," + id + ":9",
		"5,1798774830/3," + id + ":9": "5/3," + id + ":9",
		"5,1798774830" + longest:      "5" + longest,
		"5" + longest:                 "5" + longest,
		"5,1798774830":                "0",
		"5/3,7/3," + id + ":9":        "0",
	} {
		if got := ParseLineage(text).String(); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
