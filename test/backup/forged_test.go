package backup

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/tooltest"
)

// encrypt makes the script encrypt its further objects. The stored configuration goes on saying that there is no
// encryption, as it would after an intruder has replaced it.
func (s *script) encrypt() {
	check(s.t, s.writer.Configure(format.Config{Recipients: []string{s.encrypted().recipient}}))
}

// wantFailure checks that a subcommand fails and prints text.
func (s *script) wantFailure(text, subcommand string, flags ...string) {
	s.t.Helper()
	out, err := s.do(subcommand, flags...)
	if !isRefusal(err) || !strings.Contains(string(out)+err.Error(), text) {
		s.t.Errorf("%s: got %v and %q, want a failure with %q", subcommand, err, out, text)
	}
}

// The public key is enough to forge an encrypted segment. It must not be able to send the decrypted data anywhere.
func TestForgedSegmentOnlyChangesData(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		thief := serve(t, tooltest.Ours(t))
		migrate := "MIGRATE " + thief.HostPort() + " secret 0 5000 COPY"
		for _, commands := range [][]string{
			{migrate},
			{"MULTI", migrate, "EXEC"},
			{"EVAL redis.pcall(unpack(ARGV)) 0 " + migrate},
			{"CLUSTER MEET 127.0.0.1 1"},
		} {
			s := newScript(t)
			s.encrypt()
			s.base(format.Single, 0, "secret")
			s.log(format.Single, 1, commands...)
			s.wantFailure("cannot be replayed", "verify")
			if thief.Client(t).Must(t, "RANDOMKEY").Text != nil {
				t.Fatalf("%q has sent the key away", commands)
			}
		}
	})
}

func TestPlainObjectInEncryptedRepository(t *testing.T) {
	t.Parallel()
	for name, forge := range map[string]func(*script){
		"segment": func(s *script) { s.log(format.Single, 2, "SET forged 1") },
		"base":    func(s *script) { s.base(format.Single, 2, "forged") },
	} {
		tooltest.Case(t, name, func(t *testing.T) {
			s := newScript(t)
			s.encrypt()
			s.base(format.Single, 0, "secret")
			s.log(format.Single, 1, "SET a 1")
			check(t, s.writer.Configure(format.Config{}))
			forge(s)
			s.wantFailure("not encrypted", "verify")
			s.wantFailure("not encrypted", "verify", "--latest")
			s.wantFailure("not encrypted", "restore", "--dry-run")
			if name == "segment" {
				s.wantFailure("not encrypted", "log")
			}
		})
	}
}

// Only what was stored before the first encrypted base needs the option.
func TestEncryptionTurnedOnLater(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s := newScript(t, format.Single)
		s.log(format.Single, 1, "SET a 1")
		s.encrypt()
		s.log(format.Single, 2, "SET b 1")
		s.log(format.Single, 4, "SET c 1")
		s.base(format.Single, 4, "a", "b", "c")
		s.log(format.Single, 5, "SET d 1")
		s.must("restore", "--dry-run")
		s.must("verify", "--latest")
		for subcommand, flags := range map[string][]string{
			"restore": append(timeFlag(s.at(3)), "--dry-run"), "verify": nil, "log": nil,
		} {
			s.wantFailure("--allow-unencrypted", subcommand, flags...)
			s.must(subcommand, append(flags, "--allow-unencrypted")...)
		}
	})
}

// The checksums of the repository are right, but the snapshot in it is damaged. That may make the temporary server
// crash or ask for any amount of memory, so it must be a process.
func TestMutatedBase(t *testing.T) {
	t.Parallel()
	source := serve(t, tooltest.Ours(t), "--rdbcompression", "no", "--rdbchecksum", "no")
	c := source.Client(t)
	for _, line := range []string{
		"RPUSH l a b", "HSET h a 1 b 2", "ZADD z 1 a 2 b", "SADD i 1 2", "SADD s a b", "XADD x 1-1 a b",
		"XGROUP CREATE x g 0", "HSETEX e EX 1000 FIELDS 1 a 1", "JSON.SET j $ [1]", "BF.ADD b a",
	} {
		c.Must(t, strings.Fields(line)...)
	}
	file := source.Save()
	for seed := range campaign.Seeds(t, 60) {
		rng, data := rand.New(rand.NewPCG(seed, 0)), bytes.Clone(file)
		data[rng.IntN(len(data))] = byte(rng.IntN(256))
		if seed%4 == 0 {
			data = data[:rng.IntN(len(data))]
		}
		s := newScript(t)
		base := format.Base{Shard: format.Single, Position: format.Position{ID: idOf(format.Single)}, Time: s.at(0)}
		_, err := s.writer.PutBase(t.Context(), base, bytes.NewReader(data))
		check(t, err)
		if _, err := s.do("restore", "--output", filepath.Join(t.TempDir(), "dump.rdb")); !isRefusal(err) {
			check(t, err)
		}
	}
}

// The planner of a cluster's restore looks at the first argument of these commands.
func TestCommandWithoutArguments(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		for _, name := range []string{"restore", "cluster"} {
			s := newScript(t, format.Single)
			s.log(format.Single, 1, name)
			s.wantFailure("has no arguments", "log")
			s.wantFailure("cannot be replayed", "verify")
		}
	})
}
