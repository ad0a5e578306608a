package pod

import (
	"context"
	"errors"
	"fmt"
	"time"

	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/remote"
)

var errHasData = errors.New("nothing is restored, because there is data already")

// awaitEmpty waits until a backup can be restored to the servers. It fails if one of them has keys.
func awaitEmpty(p *pod, args []string) error {
	if len(args) != 0 {
		return cmdline.Usage(errors.New("empty takes no operands"))
	}
	if len(p.servers) == 0 {
		return errors.New("empty needs --servers")
	}
	var err error
	(&status{pod: p}).retry(context.Background(), func(time.Duration) error {
		if err = p.checkEmpty(); errors.Is(err, errHasData) {
			return nil
		}
		return err
	})
	return err
}

// checkEmpty asks every server, because one that is down or has not caught up may have keys that the others lack.
func (p *pod) checkEmpty() error {
	for _, addr := range p.servers {
		f, err := p.client.info(addr, "persistence", "replication", "cluster", "raft", "keyspace")
		if err != nil {
			return err
		}
		if keys := f.Keys(); keys > 0 {
			return fmt.Errorf("%w: %s has %d keys", errHasData, addr, keys)
		}
		if f["loading"] == "1" || f["raft_ready"] == "0" || f["master_link_status"] == "down" {
			return fmt.Errorf("%s does not serve yet", addr)
		}
		if f["cluster_enabled"] != "1" {
			continue
		}
		v, err := p.client.call(addr, "CLUSTER", "INFO")
		if err != nil {
			return err
		}
		cluster := remote.ParseInfo(v.Str)
		isMoving := cluster.Int("cluster_slot_migration_active_tasks") > 0
		lacksShards := p.hasShards && number(cluster["cluster_size"]) < len(p.shards())
		if cluster["cluster_state"] != "ok" || isMoving || lacksShards {
			return fmt.Errorf("the cluster of %s is not complete yet", addr)
		}
	}
	for _, addr := range p.sentinels {
		if _, err := p.client.call(addr, "SENTINEL", "MASTER", p.masterName); err != nil {
			return err
		}
	}
	return nil
}
