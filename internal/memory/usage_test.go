package memory

import "testing"

const mib = 1 << 20

// usage returns a measurement from sizes in MiB.
func usage(s Settings, data, clients, snapshot, replicas int64) Usage {
	return Usage{NewLimit(s), [...]int64{data * mib, clients * mib, snapshot * mib, replicas * mib}}
}

// With 100 MiB, the allowances are 16 MiB for clients, 16 for a snapshot and 12 for replicas. The sizing rule gives 200.
var (
	cache       = Settings{Maxmemory: 100 * mib, Eviction: EvictAny}
	store       = Settings{Maxmemory: 100 * mib}
	tightCache  = Settings{Maxmemory: 100 * mib, Eviction: EvictAny, Capacity: 200 * mib}
	tightStore  = Settings{Maxmemory: 100 * mib, Capacity: 200 * mib}
	roomyCache  = Settings{Maxmemory: 100 * mib, Eviction: EvictAny, Capacity: 2000 * mib}
	inContainer = Settings{Capacity: 156 * mib, NearCapacity: true} // its limit is 100 MiB

	shared            = Settings{Maxmemory: 100 * mib, Eviction: EvictSome, Capacity: 2000 * mib}
	tightShared       = Settings{Maxmemory: 100 * mib, Eviction: EvictSome, Capacity: 200 * mib}
	sharedInContainer = Settings{Eviction: EvictSome, Capacity: 200 * mib, NearCapacity: true} // its limit is 100 MiB
)

func TestDecide(t *testing.T) {
	all, free := Remedies{Spill: true, Compress: true, Free: true}, Remedies{Free: true}
	for name, c := range map[string]struct {
		usage    Usage
		remedies Remedies
		want     Outcome
	}{
		"no limit":                       {usage(Settings{}, 1<<20, 1<<20, 1<<20, 1<<20), all, Admit},
		"far from the capacity":          {usage(Settings{Capacity: 1 << 40}, 1000, 0, 0, 0), all, Admit},
		"exactly full":                   {usage(cache, 100, 0, 0, 0), all, Admit},
		"the tier comes first":           {usage(cache, 101, 0, 0, 0), all, Wait},
		"then compression":               {usage(cache, 101, 0, 0, 0), Remedies{Compress: true, Free: true}, Compress},
		"then eviction":                  {usage(cache, 101, 0, 0, 0), free, Evict},
		"no remedy":                      {usage(cache, 101, 0, 0, 0), Remedies{}, Refuse},
		"buffers evict nothing":          {usage(cache, 100, 500, 500, 500), free, Admit},
		"nor those of tight clients":     {usage(tightCache, 100, 500, 16, 0), free, Admit},
		"nor those of tight replicas":    {usage(tightCache, 100, 0, 20, 500), free, Admit},
		"clients within their allowance": {usage(store, 100, 15, 0, 0), Remedies{}, Admit},
		"clients beyond it":              {usage(store, 100, 17, 0, 0), Remedies{}, Refuse},
		"a stalled snapshot with room":   {usage(roomyCache, 100, 0, 100, 0), all, Admit},
		"a stalled snapshot without":     {usage(tightCache, 90, 0, 60, 0), all, Refuse},
		"below the capacity":             {usage(inContainer, 99, 0, 0, 0), Remedies{}, Admit},
		"a cache stays for slow readers": {usage(shared, 100, 47, 0, 0), free, Admit},
		"but not for too many":           {usage(shared, 100, 49, 0, 0), free, Evict},
		"nor if there is no room":        {usage(tightShared, 100, 17, 0, 0), free, Evict},
		"a cache in a container":         {usage(sharedInContainer, 99, 15, 15, 11), free, Admit},
		"has outgrown it":                {usage(sharedInContainer, 101, 0, 0, 0), free, Evict},
		"buffers count toward it":        {usage(inContainer, 95, 2, 2, 2), Remedies{}, Refuse},
	} {
		if got := Decide(c.usage, c.remedies); got != c.want {
			t.Errorf("%s: outcome %d, want %d", name, got, c.want)
		}
	}
}

func TestDisconnects(t *testing.T) {
	for name, c := range map[string]struct {
		usage   Usage
		reading int64
		want    bool
	}{
		"within the allowance":      {usage(tightCache, 100, 15, 40, 0), 0, false},
		"the capacity is unknown":   {usage(cache, 100, 500, 0, 0), 0, false},
		"the capacity has room":     {usage(roomyCache, 100, 500, 0, 0), 0, false},
		"a cache has made room":     {usage(tightShared, 50, 66, 0, 0), 0, false},
		"writes are refused first":  {usage(inContainer, 80, 25, 0, 0), 0, false},
		"reads one large reply":     {usage(inContainer, 80, 50, 0, 0), 49 * mib, false},
		"one of two such readers":   {usage(inContainer, 80, 99, 0, 0), 49 * mib, true},
		"a slow replica goes first": {usage(tightStore, 80, 25, 0, 60), 0, false},
		"the process is in danger":  {usage(tightStore, 100, 50, 0, 0), 0, true},
	} {
		if got := c.usage.Disconnects(c.reading); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}

// In a container that follows the sizing rule, all consumers can use their allowances at once, but no more.
func TestAllowancesAddUp(t *testing.T) {
	for _, maxmemory := range []int64{mib, 100 * mib, 1 << 40} {
		s := Settings{Maxmemory: uint64(maxmemory)}
		s.Capacity = NewLimit(s).Needed()
		u := Usage{Limit: NewLimit(s)}
		for c := range u.Bytes {
			u.Bytes[c] = u.Limit.Allowance(Consumer(c))
		}
		if u.total() != u.Limit.ceiling || !u.Limit.Fits(s.Capacity) || u.Limit.Fits(s.Capacity-1) {
			t.Errorf("%+v: the allowances take %d bytes, and there is room for %d", s, u.total(), u.Limit.ceiling)
		}
		if u.Bytes[Replicas]++; !u.Endangers(Replicas) || u.Endangers(Clients) {
			t.Errorf("%+v: one more byte for replicas is not their fault", s)
		}
	}
}

func TestImplicitLimit(t *testing.T) {
	for _, capacity := range []int64{16 * mib, 256 * mib, 1 << 40} {
		l := NewLimit(Settings{Capacity: capacity, NearCapacity: true})
		if !l.IsImplicit() || l.Evicts() || l.ReportedBytes() <= 0 || l.ReportedBytes() >= capacity || l.Percent(10) != 0 {
			t.Errorf("with a capacity of %d, the limit is %+v", capacity, l)
		}
	}
	if IsNear(1<<30, 0) || IsNear(1<<30, 24<<30) || !IsNear(13<<30, 24<<30) || !IsNear(0, 1<<30) {
		t.Error("IsNear is wrong")
	}
}

func TestGauge(t *testing.T) {
	g := Gauge{Capacity: 212 * mib} // resident memory should stay below 170 MiB
	u := usage(tightCache, 100, 0, 0, 30)
	if g.Observe(169*mib) || !g.Observe(171*mib) || u.Endangers(Replicas) {
		t.Fatal("the bound is wrong")
	}
	g.Released(175*mib, u)
	u.Limit = u.Limit.Below(g.Ceiling())
	if !u.Endangers(Replicas) || u.Excess() != 0 {
		t.Errorf("what could not be released must cost the replica, and no key: %+v", u)
	}
	if g.Observe(177*mib) || !g.Observe(180*mib) {
		t.Error("the next release must wait for some growth")
	}
	if g.Observe(100 * mib); g.Ceiling() != 0 {
		t.Error("the ceiling outlasts the danger")
	}
	if u = usage(inContainer, 90, 0, 0, 0); Decide(Usage{u.Limit.Below(80 * mib), u.Bytes}, Remedies{}) != Refuse {
		t.Error("without maxmemory, the ceiling must refuse writes")
	}
}

func TestForCommand(t *testing.T) {
	for maxmemory, want := range map[uint64]int64{0: 512, 50: 50, 1024: 512, 4096: 1024} {
		if got := NewLimit(Settings{Maxmemory: maxmemory * mib}).ForCommand(512 * mib); got != want*mib {
			t.Errorf("maxmemory %d MiB: %d bytes, want %d MiB", maxmemory, got, want)
		}
	}
}
