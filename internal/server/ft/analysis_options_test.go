package ft_test

import (
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

const defineWithAnalysisOptions = "ft.create i minstemsize 1 withoffsets nostopwords punctuation ·,, ignoreaccents " +
	"schema t text nosuffixtrie|ft.synupdate i g Vélo bike|ft.alter i schema add n numeric"

func wantAnalysisOptions(c *servertest.Client) {
	c.T.Helper()
	for query, want := range map[string]string{"the": "a", "ete": "a", "c++": "a", "c": "", "bike": "a"} {
		if got := found(c, "i", query); got != want {
			c.T.Errorf("%s finds %q, want %q", query, got, want)
		}
	}
	for name, want := range map[string]string{
		"index_options": "*[+IGNOREACCENTS ]", "punctuation": ",·", "stopwords_list": "*[]",
	} {
		if got := infoOf(c, "i", name); got != want {
			c.T.Errorf("FT.INFO has %s %q, want %q", name, got, want)
		}
	}
}

func TestAnalysisOptionsSurviveRestart(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, rewrite := range []string{"ping", "bgrewriteaof", "config set aof-use-rdb-preamble no|bgrewriteaof"} {
			disk := faulty.New(1)
			ts := servertest.StartWithAOF(t, disk)
			c := ts.Dial()
			wantOK(c, defineWithAnalysisOptions+"|hset a t the·Été,c++,velo|"+rewrite)
			c.AwaitField("aof_rewrite_in_progress", "0")
			wantAnalysisOptions(c)
			ts.StopAfterAOFWrite()
			disk.Kill()
			wantAnalysisOptions(servertest.StartWithAOF(t, disk).Dial())
		}
	})
}

func TestAnalysisOptionsInCluster(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		nodes := servertest.StartCluster(t, 2, 1)
		first, second := nodes[0].Dial(), nodes[1].Dial()
		wantOK(first, defineWithAnalysisOptions)
		wantOK(second, "hset a t the·Été,c++,velo")
		wantAnalysisOptions(first)
		wantAnalysisOptions(second)
	})
}

func TestInvalidPunctuation(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		got := flat(c.Do("FT.CREATE", "i", "PUNCTUATION", "\xE2\x80", "SCHEMA", "t", "TEXT"))
		if want := "-SEARCH_PARSE_ARGS Bad arguments for PUNCTUATION: Invalid UTF-8"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestSpellcheckIgnoresAccents(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "ft.create i ignoreaccents schema t text|ft.dictadd d crème brûlée")
		want(t, c, "ft.spellcheck i crème terms exclude d", "")
		want(t, c, "ft.spellcheck i brule terms include d", "TERM brule 0 brûlée")
	})
}
