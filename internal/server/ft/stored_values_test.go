package ft_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

func TestNumbersComeBackAsStored(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "ft.create hash schema n numeric n as s numeric sortable t text|"+
			"ft.create json on json schema $.n as n numeric $.n as s numeric sortable $.t as t text")
		check := func(index, number string) {
			t.Helper()
			for _, field := range []string{"n", "s"} {
				for _, command := range []string{
					"ft.search I * return 1 F", "ft.search I * return 2 F t", "ft.search I * sortby F return 1 F",
					"ft.aggregate I * load 1 F", "ft.aggregate I * load 2 F t", "ft.aggregate I * sortby 1 @F",
					"ft.aggregate I * groupby 1 @F",
				} {
					line := strings.NewReplacer("I", index, "F", field).Replace(command)
					if got := servertest.Flat(c.Line(line)); !strings.Contains(got, "$"+field+" $"+number+" ") {
						t.Errorf("%s: got %s, want %s", line, got, number)
					}
				}
			}
		}
		for _, number := range []string{
			"7", "-2.5", "1767225600.654321", "1234567890123456789", "-9007199254740993", "0.30000000000000004", "1e-7",
		} {
			c.Do("HSET", "h", "n", number, "t", "x")
			c.Do("JSON.SET", "j", "$", `{"t":"x","n":`+number+`}`)
			check("hash", number)
			check("json", number)
		}
		for _, number := range []string{"19.90", "007", "+1", "-0", "1E3", "inf", "1234567890123456800"} {
			c.Do("HSET", "h", "n", number)
			check("hash", number)
		}
		c.Do("HELLO", "3")
		for _, number := range []string{"1234567890123456789", "-7", "2.1", "1767225600.654321"} {
			c.Do("JSON.SET", "j", "$.n", number)
			for _, line := range []string{
				"ft.search json *", "ft.search json * return 1 n", "ft.aggregate json * load 1 n",
				"ft.aggregate json * load 1 s", "ft.aggregate json * load *",
			} {
				if got := c.Line(line + " format expand").String(); !strings.Contains(got, number) {
					t.Errorf("%s: got %s, want %s", line, got, number)
				}
			}
		}
	})
}

// Equal numbers form one group however they are written. Integers that round to the same double do not.
func TestGroupsOfStoredNumbers(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "ft.create i schema n numeric")
		for _, number := range []string{"1.50", "1.5", "0", "-0", "1234567890123456789", "1234567890123456790"} {
			c.Do("HSET", number, "n", number)
		}
		c.Want("ft.aggregate i * groupby 1 @n reduce count 0 as c",
			"*[:4 *[$n $1.50 $c $2 ] *[$n $0 $c $2 ] "+
				"*[$n $1234567890123456789 $c $1 ] *[$n $1234567890123456790 $c $1 ] ]")
		c.Want(`ft.aggregate i "@n:[0 2]" groupby 0 reduce sum 1 @n as s`, "*[:1 *[$s $3 ] ]")
		c.Want("ft.aggregate i * groupby 0 reduce sum 1 @n reduce first_value 1 @n as f groupby 1 @f", "*[:1 *[$f $1.50 ] ]")
		c.Want(`ft.aggregate i "@n:[1 2]" load 1 n apply @n as m groupby 1 @m`, "*[:1 *[$m $1.50 ] ]")
	})
}

// MIN, MAX and the functions that write a number as text keep its digits.
func TestSelectedNumbersAreExact(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, numbers := range [][]string{
			{"1767225600.654321", "1767225600.654322"}, {"1234567890123456788", "1234567890123456789"},
			{"-1234567890123456789", "-1234567890123456788"},
		} {
			c := servertest.Start(t, 1).Dial()
			wantOK(c, "ft.create hash schema n numeric|ft.create json on json schema $.n as n numeric")
			for _, number := range numbers {
				c.Do("HSET", "h"+number, "n", number)
				c.Do("JSON.SET", "j"+number, "$", `{"n":`+number+`}`)
			}
			for _, index := range []string{"hash", "json"} {
				c.Want("ft.aggregate "+index+" * groupby 0 reduce min 1 @n as min reduce max 1 @n as max",
					"*[:1 *[$min $"+numbers[0]+" $max $"+numbers[1]+" ] ]")
				c.Want("ft.aggregate "+index+" * load 1 n apply to_str(@n) as s groupby 1 @s",
					"*[:2 *[$s $"+numbers[0]+" ] *[$s $"+numbers[1]+" ] ]")
			}
		}
	})
}
