package config

import (
	"io"
	"os"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/version"
)

// RedisVersion is the Redis version that the server reports.
const RedisVersion = version.Redis

// Identity returns the server name and version that are reported to clients.
func (c *Config) Identity() (name, number string) {
	switch {
	case c.Compatibility == RedisCompatible:
		return "redis", version.Redis
	case c.ExtendedRedisCompatibility:
		return "redis", version.ValkeyRedis
	}
	return "valkey", version.Valkey
}

// Allocator is the memory allocator name that INFO and --version report.
const Allocator = "arena"

// Host provides the process environment for loading and changing a configuration. The zero Host uses the real working
// directory and file system, has empty standard input and discards warnings.
type Host struct {
	// Stdin is read when "-" is on the command line.
	Stdin io.Reader

	// Warn receives the warnings that arise while a configuration is read, set or rewritten. c is the configuration
	// read so far, so that Warn can write to c.Logfile even during loading.
	Warn func(c *Config, text string)

	// RenameCommand applies a rename-command line. An empty newName removes the command. The function may return
	// ErrNoSuchCommand or ErrCommandExists. If it is nil, such lines are only recorded in Config.Directives.
	RenameCommand func(oldName, newName string) error

	// ACL validates and applies a configuration line that starts with "user" or "role". On error, badIndex is the index
	// of the invalid word.
	ACL func(words []string) (badIndex int, err error)

	// Chdir and Getwd, if set, provide a virtual working directory for an embedded server.
	Chdir func(dir string) error
	Getwd func() (string, error)

	// FS holds the configuration file and all files in which the server keeps data or state. nil means fsys.OS.
	// Certificates, the PID file, the log and a Sentinel's scripts are always files of the operating system.
	FS fsys.FS
}

// Errors that Host.RenameCommand may return.
const (
	ErrNoSuchCommand = reason("No such command in rename-command")
	ErrCommandExists = reason("Target command name already exists")
)

func (h *Host) chdir(dir string) error {
	if h.Chdir != nil {
		return h.Chdir(dir)
	}
	return os.Chdir(dir)
}

// FS returns the file system that Host.FS selects.
func (c *Config) FS() fsys.FS {
	if c.Host.FS != nil {
		return c.Host.FS
	}
	return fsys.OS
}

func (c *Config) warn(text string) {
	if c.Host.Warn != nil {
		c.Host.Warn(c, text)
	}
}

// LogRole returns the letter that marks the server's role in log lines.
func (c *Config) LogRole(isReplica bool) byte {
	if c.Sentinel {
		return 'X'
	}
	if isReplica {
		return 'S'
	}
	return 'M'
}
