package main

// measureLoops compares the application workloads with 16 event loops allowed, as on a large machine, and with one.
func measureLoops(b *bench) ([]*table, error) {
	rounds, n := appRounds(b), size(b, appOperations)
	t := &table{caption: "Vermilion's " + appCaption(rounds, n), ratios: true}
	var servers []*server
	defer func() { stopAll(servers...) }()
	for _, loops := range []string{"16", "1"} {
		srv, err := startTCP(b.servers[0], nil, "--io-threads", loops, "--io-threads-always-active", "no")
		if err != nil {
			return nil, err
		}
		servers = append(servers, srv)
		t.columns = append(t.columns, "`io-threads "+loops+"`")
	}
	return []*table{t}, compareApps(t, rounds, servers, apps, n)
}
