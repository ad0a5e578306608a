package ft_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// Words are found at any position in Chinese text, which has no spaces between words.
func TestChineseWords(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create idx language chinese language_field in schema body text", "OK")
		c.Want("ft.synupdate idx group server 主从同步", "OK")
		c.Want("hset 1 body Redis支持主从同步。数据可以从主服务器同步", "1")
		c.Want("hset 2 body 服务很好，器材也好", "1")
		c.Want("hset 3 body 主服务器 in english", "2")
		for query, want := range map[string]string{
			"同步": "1", "服务器": "1", "材": "2", "redis": "1", "redis支持": "1", "主服务器": "1 3", "服务": "1 2",
			"服务器*": "1", "同步。数据": "1", "步数": "", "器服务": "", "server": "1",
			"服务 -器材": "1", `"主从 同步"`: "1", `"同步 主从"`: "",
		} {
			var found []string
			for _, key := range c.Do("FT.SEARCH", "idx", query, "NOCONTENT", "SCORER", "DOCSCORE").Elems[1:] {
				found = append(found, key.Str)
			}
			if got := strings.Join(found, " "); got != want {
				t.Errorf("%s: got %q, want %q", query, got, want)
			}
		}
		c.Want("ft.search idx 服务器|支持 inkeys 1 1 highlight",
			"*[:1 $1 *[$body $Redis<b>支持</b>主从同步。数据可以从主<b>服务器</b>同步 ] ]")
		c.Want("ft.search idx 数据 summarize len 3 separator ~", "*[:1 $1 *[$body $步。数据可以~ ] ]")
	})
}
