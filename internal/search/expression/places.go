package expression

import (
	"math"
	"strings"

	"vermilion/internal/base/geohash"
)

// distance returns that between two places in meters, with two digits. A place is a text such as "13.4,52.5", or two
// numbers: the longitude and the latitude.
func distance(args []Value) (Value, error) {
	_, startsWithNumber := args[0].ToNumber()
	pairs := [2]bool{ // which of the places are two numbers
		len(args) == 4 || len(args) == 3 && startsWithNumber,
		len(args) == 4 || len(args) == 3 && !startsWithNumber,
	}
	var places [2]geohash.Point
	for i, isPair := range pairs {
		if isPair {
			lon, ok := args[0].ToNumber()
			lat, ok2 := args[1].ToNumber()
			if !ok || !ok2 {
				return NumberValue(math.NaN()), nil
			}
			places[i], args = geohash.Point{Lon: lon, Lat: lat}, args[2:]
			continue
		}
		var err error
		if places[i], err = place(args[0]); err != nil {
			return Value{}, err
		}
		args = args[1:]
	}
	return NumberValue(math.Round(geohash.Distance(places[0], places[1])*100) / 100), nil
}

// place reads a place such as "13.4,52.5".
func place(v Value) (p geohash.Point, err error) {
	if v.Kind == Number {
		return geohash.DecodeScore(v.Number), nil
	}
	i := strings.IndexAny(v.Text, " ,")
	if i < 0 {
		return p, Error("SEARCH_PARSE_ARGS Invalid geo string")
	}
	lon, ok := parseNumber(v.Text[:i])
	lat, ok2 := parseNumber(v.Text[i+1:])
	if !ok || !ok2 {
		return p, Error("SEARCH_PARSE_ARGS Invalid geo string")
	}
	return geohash.Point{Lon: lon, Lat: lat}, nil
}
