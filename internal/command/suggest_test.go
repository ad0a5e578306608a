package command

import (
	"strings"
	"testing"
)

func TestLongSuggestionIsRefused(t *testing.T) {
	r := newRunner(t)
	r.want("FT.SUGADD s "+strings.Repeat("é", 256)+" 1", "-ERR a suggestion can have at most 255 characters|")
	r.want("EXISTS s", ":0|")
	r.want("FT.SUGADD s "+strings.Repeat("é", 255)+" 1", ":1|")
	r.c.MustObey = true // Redis accepts and ignores it
	r.want("FT.SUGADD s "+strings.Repeat("é", 256)+" 1", ":1|")
}

func TestSuggestionScoreStaysANumber(t *testing.T) {
	r := newRunner(t)
	r.want("FT.SUGADD s help inf", ":1|")
	for _, increment := range []string{"-inf", "-1e300"} {
		r.want("FT.SUGADD s help "+increment+" INCR", "-ERR resulting score is not a number (NaN)|")
	}
	r.want("FT.SUGADD s hel -inf INCR", ":2|")
	r.c.MustObey = true
	r.want("FT.SUGADD s help -inf INCR", ":2|")
}
