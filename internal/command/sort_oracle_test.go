package command

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// sortCommands generates random SORT commands.
type sortCommands struct{ rng *rand.Rand }

func (g sortCommands) pick(from ...string) string { return from[g.rng.IntN(len(from))] }

// prepare returns commands that create the collections and the keys that BY and GET refer to.
func (g sortCommands) prepare() (lines [][]string) {
	numbers := []string{"1", "10", "-3", "2.5", "1e2", "inf", "-inf", "0", "-0", "007", "3", "-0.5",
		"12345678901234567890"}
	texts := []string{"apple", "Banana", "cherry", "ab", "abc", "abcdefgh", "abcdefghi", "abcdefghj", "", "z", "10", "9",
		"\xff\xfe"}
	for i, key := range []string{"numbers", "integers", "texts"} {
		from := [][]string{numbers, {"5", "3", "70000", "-2", "0", "12", "8", "1", "99999999999"}, texts}[i]
		for range g.rng.IntN(120) {
			element := from[g.rng.IntN(len(from))]
			if g.rng.IntN(2) == 0 && i < 2 {
				element = fmt.Sprint(g.rng.IntN(100) - 30)
			}
			lines = append(lines, []string{"RPUSH", "l" + key, element}, []string{"SADD", "s" + key, element},
				[]string{"ZADD", "z" + key, fmt.Sprint(g.rng.IntN(20)), element})
		}
		for _, element := range from {
			if g.rng.IntN(4) > 0 {
				lines = append(lines, []string{"SET", "w_" + element, g.pick(numbers...)},
					[]string{"SET", "t_" + element, g.pick(texts...)},
					[]string{"HSET", "h_" + element, "f", g.pick(texts...), "n", fmt.Sprint(g.rng.IntN(9))})
			}
		}
	}
	lines = append(lines, []string{"RPUSH", "w_9", "wrong type"}, []string{"SET", "str", "x"}, []string{"HSET", "hash", "f", "v"})
	return lines
}

func (g sortCommands) next() []string {
	args := []string{g.pick("SORT", "SORT", "SORT_RO"), g.pick("l", "l", "s", "z") + g.pick("numbers", "integers", "integers", "texts")}
	if g.rng.IntN(20) == 0 {
		args[1] = g.pick("no", "str", "hash")
	}
	ties := false
	for range g.rng.IntN(4) {
		switch g.rng.IntN(9) {
		case 0:
			args = append(args, g.pick("ASC", "DESC", "desc"))
		case 1, 2:
			args = append(args, g.pick("ALPHA", "alpha"))
		case 3, 4:
			args = append(args, "LIMIT", fmt.Sprint(g.rng.IntN(60)-5), fmt.Sprint(g.rng.IntN(30)-3))
		case 5:
			args = append(args, "BY", g.pick("w_*", "t_*", "h_*->n", "h_*->f", "nosort", "#", "h_*->", "no_*"))
			ties = true
		case 6:
			args = append(args, "GET", g.pick("#", "w_*", "t_*", "h_*->n", "h_*->f", "h_*->", "constant", "*", "x*->y"))
		case 7:
			args = append(args, "STORE", g.pick("dst", "other"))
		default:
			args = append(args, g.pick("LIMIT", "GET", "STORE", "BY", "x", "LIMIT", "LIMIT 1", "LIMIT x 1"))
		}
	}
	if ties { // the order of equal elements is unspecified
		args = slices.DeleteFunc(args, func(s string) bool { return strings.EqualFold(s, "alpha") })
	}
	return args
}

// unsorted reports whether a BY pattern disables sorting.
func unsorted(args []string) bool {
	for i, arg := range args[:len(args)-1] {
		if arg == "BY" && !strings.Contains(args[i+1], "*") {
			return true
		}
	}
	return false
}

// sortBoth runs a command on both servers. It first resets the oracle's errno, because a stale out-of-range error makes
// every numeric SORT fail.
func sortBoth(r *runner, oracle *oracletest.Server, args []string) (got, want string) {
	oracle.Do("ZADD", "clears-errno", "1", "x")
	return r.do(args...), asSent(oracle.Do(args...))
}

// emptyStringDecides reports whether args is a numeric sort in which the empty string is the only non-numeric sort key.
// The oracle, Redis 8.0, reads it as 0. Redis 8.8.0 and this server reject it.
func emptyStringDecides(oracle *oracletest.Server, args []string) bool {
	pattern := "#"
	for i, arg := range args {
		if strings.EqualFold(arg, "ALPHA") {
			return false
		}
		if arg == "BY" && i+1 < len(args) {
			pattern = args[i+1]
		}
	}
	found := false
	for _, key := range oracle.Do("SORT_RO", args[1], "BY", "nosort", "GET", pattern).Elems {
		_, err := strconv.ParseFloat(key.Text, 64)
		switch {
		case key.Null:
		case key.Text == "":
			found = true
		case err != nil:
			return false
		}
	}
	return found
}

// In this sequence a collection holds the empty string and otherwise only numbers.
func TestSortEmptyString(t *testing.T) { campaign.Replay(t, 251867334, TestSortAgainstRedis) }

// This sequence contains SORT key STORE BY STORE dst, which used to write to the key BY.
func TestSortStoresToOptionName(t *testing.T) { campaign.Replay(t, 260982451, TestSortAgainstRedis) }

func TestSortAgainstRedis(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("skipping slow test in short mode")
	}
	oracle := oracletest.Start(t)
	for seed := range campaign.Seeds(t, 125) {
		r := newRunner(t)
		oracle.Do("FLUSHALL")
		g := sortCommands{rand.New(rand.NewPCG(seed, 9))}
		for _, line := range g.prepare() {
			if got, want := r.do(line...), asSent(oracle.Do(line...)); got != want {
				t.Fatalf("%q: got %q, Redis says %q", line, got, want)
			}
		}
		for range 150 {
			args := g.next()
			if emptyStringDecides(oracle, args) {
				continue
			}
			got, want := sortBoth(r, oracle, args)
			if args[1][0] == 's' && unsorted(args) { // a set has no defined order
				if limit := slices.Contains(args, "LIMIT"); limit || len(got) != len(want) {
					got, want = got[:1], want[:1]
				} else {
					got, want = sorted(got, 1), sorted(want, 1)
				}
			}
			if got != want {
				t.Fatalf("seed %d, %q: got %q, Redis says %q", seed, args, got, want)
			}
			for _, key := range []string{"dst", "other", "lnumbers"} {
				read := []string{"LRANGE", key, "0", "-1"}
				if got, want := r.do(read...), asSent(oracle.Do(read...)); got != want {
					t.Fatalf("seed %d, %q: %s is %q, in Redis %q", seed, args, key, got, want)
				}
			}
		}
	}
}
