package config

import (
	"path/filepath"
	"testing"

	"vermilion/internal/testutil/oracletest"
)

// TestStockFilesOracle loads the configuration files that come with the reference servers.
func TestStockFilesOracle(t *testing.T) {
	for server, files := range map[string][]string{
		oracletest.Redis8:  {"redis/redis.conf", "valkey/valkey.conf"},
		oracletest.Redis88: {"redis.conf"},
	} {
		t.Run(server, func(t *testing.T) {
			etc := filepath.Join(filepath.Dir(oracletest.Need(t, server, "redis-server")), "root", "etc")
			for _, file := range files {
				// The files name directories that only an installed package has.
				if _, err := Load([]string{"x", filepath.Join(etc, file), "--logfile", ""}, fuzzHost(nil)); err != nil {
					t.Errorf("%s: %v", file, err)
				}
			}
		})
	}
}
