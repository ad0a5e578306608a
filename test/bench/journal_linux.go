package main

// journalBenchmarks are the rows of the section journal. The larger values make a dataset of up to 100 MB.
var journalBenchmarks = []benchmark{
	{name: "SET of 32 bytes", pipeline: 1, n: 30_000, args: builtin("set")},
	{name: "SET of 32 bytes", pipeline: 16, n: 400_000, args: builtin("set")},
	{name: "SET of 1 KB", pipeline: 1, n: 30_000, args: append(builtin("set"), "-d", "1000")},
	{name: "SET of 10 KB", pipeline: 1, n: 20_000, args: append(builtin("set"), "-d", "10000"), keys: 10_000},
	{name: "SET of 500 KB", pipeline: 1, n: 1000, args: append(builtin("set"), "-d", "500000"), keys: 200},
}

// measureJournal measures writes of several sizes, which only Vermilion logs by default.
func measureJournal(b *bench) ([]*table, error) {
	b = b.withDefaults()
	t := b.newCostTable("CPU time per command in µs, with %d clients. Medians of %d rounds.", commandClients, b.rounds)
	for _, c := range journalBenchmarks {
		c.prefill = "set"
		if err := c.measure(b, t); err != nil {
			return nil, err
		}
	}
	return []*table{t}, nil
}
