package expression

import (
	"math"
	"strings"

	"vermilion/internal/base/geohash"
)

// geoDistance implements geodistance(). It returns the distance between two geo points in meters, rounded to two
// decimals. Each point is either one argument, such as "13.4,52.5", or two numbers: longitude and latitude.
func geoDistance(args []Value) (Value, error) {
	_, startsWithNumber := args[0].ToNumber()
	pairs := [2]bool{ // whether each point is given as two numbers
		len(args) == 4 || (len(args) == 3 && startsWithNumber),
		len(args) == 4 || (len(args) == 3 && !startsWithNumber),
	}
	var points [2]geohash.Point
	for i, isPair := range pairs {
		if isPair {
			lon, ok := args[0].ToNumber()
			lat, ok2 := args[1].ToNumber()
			if !ok || !ok2 {
				return NumberValue(math.NaN()), nil
			}
			points[i], args = geohash.Point{Lon: lon, Lat: lat}, args[2:]
			continue
		}
		var err error
		if points[i], err = parsePoint(args[0]); err != nil {
			return Value{}, err
		}
		args = args[1:]
	}
	return NumberValue(math.Round(geohash.Distance(points[0], points[1])*100) / 100), nil
}

// parsePoint converts v to a geo point. v is either a string such as "13.4,52.5" or a number, which is decoded as a
// geohash.
func parsePoint(v Value) (p geohash.Point, err error) {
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
