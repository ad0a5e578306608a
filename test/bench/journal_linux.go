package main

// journalBenchmarks are the rows of the section journal.
var journalBenchmarks = []benchmark{
	{name: "SET", pipeline: 1, n: 30_000, args: builtin("set")},
	{name: "SET", pipeline: 16, n: 400_000, args: builtin("set")},
	{name: "SET of 10 KB", pipeline: 1, n: 20_000, args: append(builtin("set"), "-d", "10000")},
}

// defaultSave is the servers' default for save, which startWith turns off.
const defaultSave = "3600 1 300 100 60 10000"

// measureJournal measures writes with the default save rules, under which only Vermilion keeps a journal.
func measureJournal(b *bench) ([]*table, error) {
	t := b.newCostTable("CPU time per command in µs, with %d clients and %s random keys. Medians of %d rounds.",
		commandClients, thousands(keySpace), b.rounds)
	for _, c := range journalBenchmarks {
		c.prefill, c.config = "set", []string{"--save", defaultSave}
		if err := c.measure(b, t); err != nil {
			return nil, err
		}
	}
	return []*table{t}, nil
}
