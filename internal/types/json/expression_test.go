package json

import (
	"math"
	"strings"
	"testing"
)

// TestExpressions covers arithmetic, functions, set operators and negation. The expected results come from Redis 8.10.
func TestExpressions(t *testing.T) {
	doc := parse(t, `{"cart":[
		{"sku":"a","price":5,"count":3,"tags":["new"],"size":{"w":1,"h":2}},
		{"sku":"bb","price":2.5,"count":1,"tags":["new","hot"],"size":{}},
		{"sku":"ccc","price":-4,"count":0,"tags":[]}],
		"allowed":["a","ccc"],"numbers":[3,1,2],"empty":[],"least":-9223372036854775808,"a+1":7,"text":"日本"}`)
	for path, want := range map[string]string{
		// filters
		`$.cart[?@.price * @.count > 10].sku`:                   `["a"]`,
		`$.cart[?@.price + @.count * 2 == 4.5].sku`:             `["bb"]`,
		`$.cart[?(@.price + @.count) * 2 == 16].sku`:            `["a"]`,
		`$.cart[?-@.price == 4].sku`:                            `["ccc"]`,
		`$.cart[?@.price / @.count < 100].sku`:                  `["a","bb"]`,
		`$.cart[?!@.size].sku`:                                  `["ccc"]`,
		`$.cart[?!(@.price > 0 && @.count > 1)].sku`:            `["bb","ccc"]`,
		`$.cart[?!!@.size && !@.sku == "a"].sku`:                `["bb"]`,
		`$.cart[?@.sku in $.allowed].sku`:                       `["a","ccc"]`,
		`$.cart[?@.sku nin ["a","bb"]].sku`:                     `["ccc"]`,
		`$.cart[?@.tags subsetof ["new"]].sku`:                  `["a","ccc"]`,
		`$.cart[?@.tags anyof ["hot","cold"]].sku`:              `["bb"]`,
		`$.cart[?@.tags noneof ["hot"]].sku`:                    `["a","ccc"]`,
		`$.cart[?@.tags sizeof 2 || @.size empty true].sku`:     `["bb"]`,
		`$.cart[?@.tags == ["new"]].sku`:                        `["a"]`,
		`$.cart[?@.size == {"h":2,"w":1}].sku`:                  `["a"]`,
		`$.cart[?length(@.sku) == 2].sku`:                       `["bb"]`,
		`$.cart[?@.tags.length() > 0 && @.size.keys()].sku`:     `["a"]`,
		`$.cart[?count(@.*) == 4].sku`:                          `["ccc"]`,
		`$.cart[?match(@.sku, "b")].sku`:                        `[]`,
		`$.cart[?search(@.sku, "b")].sku`:                       `["bb"]`,
		`$.cart[?concat(@.sku, @.tags[0]) == "anew"].sku`:       `["a"]`,
		`$.cart[?abs(@.price) == 4 || floor(@.price) == 2].sku`: `["bb","ccc"]`,
		`$.cart[?@.tags[?!(@ == "new")]].sku`:                   `["bb"]`,
		`$.numbers[?@ in [1, 2.0]]`:                             `[1,2]`,
		`$.numbers[?(@) * 2 == 6]`:                              `[3]`,

		// expressions in place of a path
		`$.cart[0].price * $.cart[0].count`: `[15]`,
		`$.numbers.sum()`:                   `[6.0]`,
		`($.numbers[0] + 1) / 2`:            `[2.0]`,
		`max($.numbers)`:                    `[3.0]`,
		`$.numbers.avg() - $.numbers.min()`: `[1.0]`,
		`$.cart[*].price.sum()`:             `[3.5]`,
		`$.numbers.append(4).last()`:        `[4]`,
		`$.numbers.append($.empty)`:         `[3,1,2,[]]`,
		`$.cart[0].size.keys()`:             `["w","h"]`,
		`$.numbers.index(-3)`:               `[3]`,
		`$.numbers.index(3)`:                `[]`,
		`$.text.length()`:                   `[2]`,
		`$.empty.max()`:                     `[]`,
		`$.numbers.nosuch()`:                `[]`,
		`$.numbers.length(1)`:               `[]`,
		`$.numbers[0] / 0`:                  `[]`,
		`$.numbers[0] % 0`:                  `[]`,
		`$.least - 1`:                       `[-9.223372036854775808e18]`,
		`$.least % -1`:                      `[]`,
		`$.least.abs()`:                     `[]`,
		`($..price)`:                        `[5,2.5,-4]`,
		`$.a+1`:                             `[7]`,
		`numbers[1] + 1`:                    `[2]`,
		`$.numbers[0].value().append([1])`:  `[3,[1]]`,
		`$.numbers.stddev() * 0`:            `[0.0]`,
	} {
		p, err := ParsePath(path)
		if err != nil {
			t.Errorf("%s: %v", path, err)
			continue
		}
		want = strings.Replace(want, "-9.223372036854775808e18", text(Value(appendFloat(nil, math.MinInt64))), 1)
		if got := string((&Layout{}).AppendList(nil, p.Select(doc).Matches(), 0)); got != want {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
}

// Invalid expressions are rejected, including those that are nested too deeply.
func TestBadExpressions(t *testing.T) {
	for _, path := range []string{
		"$.a +", "$.a.length(", "($.a", "$.a * * 2", "$.a[?@.b in]", "$.a[?(@.b > 1) + 1]", "$.a[?!]", "$.a[?@ == [1]",
		`$.a[?@ == {1:2}]`, "$.a[?f(@.b > 1)]", "$.a[?@ == [@.b]]", "f(", "$.a.keys().b",
		strings.Repeat("(", 100_000), "$[?" + strings.Repeat("!", 100_000), "$[?" + strings.Repeat("(@[?", 60) + "!1",
		"$[?@==" + strings.Repeat("[", 100_000), "$[?" + strings.Repeat("-(", 100_000),
		"$.a" + strings.Repeat(".f(1", 9999),
	} {
		if _, err := ParsePath(path); err == nil {
			t.Errorf("ParsePath(%.40s) succeeded, want an error", path)
		}
	}
}

// power is exact for integer exponents for which math.Pow is not.
func TestPower(t *testing.T) {
	for _, c := range [][3]float64{
		{10, 300, 1e300}, {10, -5, 1e-5}, {7, 300, 3.38385702007491e253}, {3.14, 300, 1.1992077374187222e149},
		{2, 0.5, math.Sqrt2},
		{2, -1074, 5e-324}, {10, 400, math.Inf(1)}, {0, 0, 1}, {0, -1, math.Inf(1)}, {-2, 3, -8},
	} {
		if got := power(c[0], c[1]); got != c[2] {
			t.Errorf("%v to the power of %v: %v, want %v", c[0], c[1], got, c[2])
		}
	}
}
