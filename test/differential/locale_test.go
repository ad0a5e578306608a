package differential

import (
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// startWith starts both servers with additional environment variables.
func startWith(t *testing.T, env ...string) (pair [sides]*oracle.Client) {
	t.Helper()
	for i, bin := range [sides]oracle.Binary{ours: oracle.Ours(t), real: oracle.Newer(t, oracletest.Redis7)} {
		pair[i] = oracle.Start(t, bin, oracle.Options{Args: baseArgs, Env: env}).Client(t)
	}
	return pair
}

// SORT ... ALPHA uses the collation of the environment's locale, except with STORE.
func TestSortFollowsLocale(t *testing.T) {
	oracletest.Locales(t, "en_US.UTF-8")
	script, err := ParseScript(`
RPUSH l b A a B -x _y "a b" ab "" "\x00" "b\x00b" "b\x00a" é e f Z zz 10 9 1.5 "\xff" résumé resume Resume
SORT l ALPHA
SORT l ALPHA DESC
SORT l ALPHA LIMIT 3 9
SORT_RO l ALPHA LIMIT 3 9
SORT l ALPHA STORE to
LRANGE to 0 -1
MSET w_a é w_A f w_b E w_B "" w_9 e
SORT l BY w_* ALPHA GET # GET w_*
SORT l BY w_* ALPHA DESC GET #
SORT l BY w_* ALPHA STORE to
LRANGE to 0 -1
SADD s b A a B é
SORT s ALPHA
SORT s BY nosort STORE to
LRANGE to 0 -1
EVAL "return redis.call('SORT', KEYS[1], 'BY', 'nosort')" 1 s
ZADD z 1 b 2 A 3 a
SORT z ALPHA
`)
	if err != nil {
		t.Fatal(err)
	}
	for _, env := range []string{
		"LC_ALL=en_US.UTF-8", "LC_ALL= LC_COLLATE=en_US.utf8 LANG=C", "LC_ALL= LC_COLLATE= LANG=en_US.UTF-8",
		"LC_ALL=C LANG=en_US.UTF-8", "LC_ALL=no_NO.UTF-8 LANG=en_US.UTF-8", "LC_ALL=C.UTF-8", "LC_ALL=en_US",
	} {
		pair := startWith(t, strings.Fields(env)...)
		for _, s := range script.Steps {
			var replies [sides]oracle.Reply
			for i, c := range pair {
				replies[i] = c.Must(t, s.Argv...)
			}
			if !s.Same(replies[ours], replies[real]) {
				t.Errorf("%s: %s:\nours: %s\nreal: %s", env, s, replies[ours], replies[real])
			}
		}
	}
}

// Scripts compare strings with the locale's collation, one NUL-separated segment at a time.
func TestLuaFollowsLocale(t *testing.T) {
	oracletest.Locales(t, "en_US.UTF-8")
	const script = `
		local t = {'b', 'B', 'a', 'A', 'a\0b', 'a\0B', 'a b', 'ab', '', '\0', 'é', 'e', 'f', '_x', '10', '9', 'résumé', 'resume'}
		table.sort(t)
		return {table.concat(t, ','), tostring('a' < 'B'), tostring('B' <= 'a'), tostring('a' > 'a\0')}`
	for _, env := range []string{"LC_ALL=en_US.UTF-8", "LC_ALL=C"} {
		pair := startWith(t, env)
		if a, b := pair[ours].Must(t, "EVAL", script, "0"), pair[real].Must(t, "EVAL", script, "0"); a.String() != b.String() {
			t.Errorf("%s:\nours: %s\nreal: %s", env, a, b)
		}
	}
}
