package lua

import "testing"

var programs = map[string]string{
	"loop":      "local s=0 for i=1,10000000 do s=s+i end return s",
	"remainder": "local s=0 for i=1,5000000 do s=s+i%7 end return s",
	"fib":       "local function fib(n) if n<2 then return n end return fib(n-1)+fib(n-2) end return fib(30)",
	"table":     "local t={} for i=1,1000000 do t[i]=i end local s=0 for i=1,#t do s=s+t[i] end return s",
	"fields":    "local t={a=1,b=2} for i=1,3000000 do t.a=t.b+i t.b=t.a-i end return t.a",
	"concat":    "local s=0 for i=1,500000 do local x='key:'..i s=s+#x end return s",
	"strings":   "local n=0 for i=1,300000 do local x=string.format('%d:%s',i,'abc') n=n+#x:upper() if x:find('9:') then n=n+1 end end return n",
	"keys":      "local t={} for i=1,200000 do t['k'..i]=i end local n=0 for k,v in pairs(t) do n=n+v end return n",
	"sort":      "local t={} local x=42 for i=1,200000 do x=(x*1103515245+12345)%2147483648 t[i]=x end table.sort(t) return t[1]",
	"closures":  "local n=0 for i=1,1000000 do local f=function() return i end n=n+f() end return n",
	"pattern":   "local s=('k=v; '):rep(1000) local n=0 for i=1,20 do for k,v in s:gmatch('(%w+)=(%w+)') do n=n+#k+#v end end return n",
	"gsub":      "local s=('hello world '):rep(2000) local n=0 for i=1,20 do local r,c=s:gsub('o','0') n=n+c end return n",
	"upvalues":  "local n=0 local function inc() n=n+1 end for i=1,5000000 do inc() end return n",
	"calls":     "local function f(a,b) return a end local s=0 for i=1,5000000 do s=s+f(i,2) end return s",
	"objects":   "local n=0 for i=1,1000000 do local t={x=i,y=2} n=n+t.x end return n",
	"errors":    "local n=0 for i=1,100000 do local ok,v=pcall(error,'x') n=n+1 end return n",
	"methods":   "local n, s = 0, 'hello world' for i=1,1000000 do if s:sub(3, 3) == 'l' then n = n + s:byte(i%11+1) end end return n",
	"split":     "local n=0 for i=1,100000 do local t={} for w in ('a,b,c,d'):gmatch('[^,]+') do t[#t+1]=w end n=n+#t end return n",
	"while":     "local i=0 while i<10000000 do i=i+1 end return i",
}

func BenchmarkPrograms(b *testing.B) {
	for name, code := range programs {
		b.Run(name, func(b *testing.B) {
			s := newState()
			for b.Loop() {
				run(s, code)
			}
		})
	}
}
