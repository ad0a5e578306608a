package json

import (
	"bytes"
	library "encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// generator produces random documents in the representation of encoding/json.
type generator struct{ *rand.Rand }

func (g generator) text() string {
	words := []string{"", "a", "id", "name", "日本", "\"\\\n\x01", strings.Repeat("long", g.IntN(60))}
	return words[g.IntN(len(words))]
}

// value returns a document with at most width elements per container and at most depth levels.
func (g generator) value(depth, width int) any {
	kind := g.IntN(8)
	if depth == 0 {
		kind = g.IntN(5)
	}
	switch kind {
	case 0:
		return nil
	case 1:
		return g.IntN(2) == 0
	case 2:
		return float64(g.Int64N(1<<g.IntN(53)) - 100)
	case 3:
		return g.NormFloat64() * 1e6
	case 4:
		return g.text()
	case 5:
		list := make([]any, g.IntN(width))
		for i := range list {
			list[i] = g.value(depth-1, width)
		}
		return list
	}
	object := map[string]any{}
	for range g.IntN(width) {
		object[g.text()+fmt.Sprint(g.IntN(width))] = g.value(depth-1, width)
	}
	return object
}

// step returns a random path segment that applies to v, and a reference implementation of that segment.
func (g generator) step(v any) (text string, find func(v any) []any) {
	switch v := v.(type) {
	case []any:
		if len(v) > 0 && g.IntN(3) > 0 {
			at := g.IntN(len(v))
			return fmt.Sprintf("[%d]", at), func(v any) []any {
				list, _ := v.([]any)
				return list[min(at, len(list)):min(at+1, len(list))]
			}
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if strings.ContainsAny(key, "\"\\\n") || g.IntN(3) == 0 {
				continue
			}
			return `["` + key + `"]`, func(v any) []any {
				object, _ := v.(map[string]any)
				if member, ok := object[key]; ok {
					return []any{member}
				}
				return nil
			}
		}
	}
	return "[*]", func(v any) []any {
		list, _ := v.([]any)
		object, _ := v.(map[string]any)
		return slices.AppendSeq(slices.Clone(list), maps.Values(object))
	}
}

// path returns a random path that applies to v, and the nodes that it selects.
func (g generator) path(v any) (path string, found []any) {
	path, found = "$", []any{v}
	for range g.IntN(4) {
		if len(found) == 0 {
			break
		}
		text, find := g.step(found[g.IntN(len(found))])
		var next []any
		for _, v := range found {
			next = append(next, find(v)...)
		}
		path, found = path+text, next
	}
	return path, found
}

// TestAgainstLibrary checks that encoding/json decodes the formatted text to the original document, and that paths
// select the same nodes as a reference implementation on maps and slices.
func TestAgainstLibrary(t *testing.T) {
	g := generator{rand.New(rand.NewPCG(campaign.Seed(t)+4, 28))}
	for i := range 60 {
		doc := g.value(4, 6)
		if i%30 == 0 {
			doc = map[string]any{"many": []any{g.value(2, 400), g.value(2, 400), g.value(3, 60)}}
		}
		text, err := library.Marshal(doc)
		if err != nil {
			t.Fatal(err)
		}
		v := parse(t, string(text))
		var again any
		err = library.Unmarshal(v.AppendText(nil, &Layout{}), &again)
		if err != nil || !reflect.DeepEqual(again, doc) {
			t.Fatalf("%.300s: document differs (error: %v)", text, err)
		}
		for range 20 {
			path, want := g.path(doc)
			p, err := ParsePath(path)
			if err != nil {
				t.Fatalf("%s: %v", path, err)
			}
			var got []string
			for _, m := range p.Select(v).Matches() {
				got = append(got, sorted(t, m.AppendText(nil, &Layout{})))
			}
			var texts []string
			for _, v := range want {
				b, _ := library.Marshal(v)
				texts = append(texts, string(b))
			}
			slices.Sort(got) // maps have no order
			slices.Sort(texts)
			if !slices.Equal(got, texts) {
				t.Fatalf("%s in %.300s: %.300q, want %.300q", path, text, got, texts)
			}
		}
	}
}

// sorted reformats a text with encoding/json, which sorts the keys.
func sorted(t *testing.T, text []byte) string {
	var v any
	if err := library.Unmarshal(text, &v); err != nil {
		t.Fatal(err)
	}
	b, _ := library.Marshal(v)
	return string(b)
}

// tweets resembles the output of a messaging API: nested objects with many long member names.
func tweets(g generator) any {
	user := func() any {
		return map[string]any{"id": g.Uint32(), "id_str": fmt.Sprint(g.Uint32()), "screen_name": g.text(),
			"description": "\u7d75\u3092\u63cf\u304f " + g.text(), "followers_count": g.IntN(5000), "verified": false,
			"profile_background_image_url_https": "https://abs.example.com/images/themes/theme1/bg.png",
			"profile_use_background_image":       true, "utc_offset": nil, "entities": map[string]any{"urls": []any{}}}
	}
	list := make([]any, 500)
	for i := range list {
		list[i] = map[string]any{"created_at": "Sun Aug 31 00:29:15 +0000 2014", "id": 505874924095815700 + i,
			"text": "@aym0566x " + g.text(), "user": user(), "retweet_count": 0, "favorited": false, "geo": nil,
			"entities": map[string]any{"hashtags": []any{}, "user_mentions": []any{map[string]any{"id": 866260188,
				"indices": []int{0, 9}}}}}
	}
	return map[string]any{"statuses": list, "search_metadata": map[string]any{"count": 100, "completed_in": 0.087}}
}

// events resembles a catalog: objects with numeric keys and small integers.
func events(g generator) any {
	names, performances := map[string]any{}, []any{}
	for i := range 3000 {
		names[fmt.Sprint(205705993+i)] = "Arri\u00e8re-sc\u00e8ne central"
		performances = append(performances, map[string]any{"eventId": 138586341 + i, "id": 339887544 + i, "logo": nil,
			"prices": []any{map[string]any{"amount": 90250, "seatCategoryId": 338937295}}, "start": 1372701600000 + i,
			"seatCategories": []any{map[string]any{"seatCategoryId": 338937295,
				"areas": []any{map[string]any{"areaId": 205705999, "blockIds": []any{}}}}},
			"venueCode": "PLEYEL_PLEYEL"})
	}
	return map[string]any{"areaNames": names, "performances": performances}
}

// coast resembles map data: pairs of numbers with many digits.
func coast(g generator) any {
	ring := make([]any, 30_000)
	for i := range ring {
		ring[i] = []float64{-65.6 - g.Float64(), 43.4 + g.Float64()}
	}
	return map[string]any{"type": "FeatureCollection", "features": []any{map[string]any{"geometry": map[string]any{
		"type": "Polygon", "coordinates": []any{ring}}}}}
}

// The encoding of a document is at most slightly larger than its compact text.
func TestSize(t *testing.T) {
	g := generator{rand.New(rand.NewPCG(5, 28))}
	for name, doc := range map[string]any{"tweets": tweets(g), "events": events(g), "coast": coast(g)} {
		var text bytes.Buffer
		to := library.NewEncoder(&text)
		to.SetEscapeHTML(false)
		if err := to.Encode(doc); err != nil {
			t.Fatal(err)
		}
		v := parse(t, text.String())
		ratio := float64(len(v)) / float64(text.Len())
		t.Logf("%s: %d bytes, %.2f of its text", name, len(v), ratio)
		if ratio > 1.2 {
			t.Errorf("%s is too large", name)
		}
	}
}
