package config

import (
	"strconv"

	"vermilion/internal/base/process"
)

// Title expands proc-title-template. title is the value of {title}, which is the program name or its current activity.
// ok is false if the template is malformed or names an unknown variable.
func (c *Config) Title(title string) (text string, ok bool) {
	return c.expandTitle(c.ProcTitleTemplate, title)
}

func (c *Config) expandTitle(template, title string) (string, bool) {
	return process.ExpandTitle(template, func(name string) (string, bool) {
		switch name {
		case "title":
			return title, true
		case "listen-addr":
			return c.listenAddr(), true
		case "server-mode":
			switch {
			case c.AnswersAsCluster():
				return "[cluster]", true
			case c.Sentinel:
				return "[sentinel]", true
			}
			return "", true
		case "config-file":
			if c.ConfigFile == "" {
				return "-", true
			}
			return c.ConfigFile, true
		case "port":
			return strconv.Itoa(c.Port), true
		case "tls-port":
			return strconv.Itoa(c.TlsPort), true
		case "unixsocket":
			return c.Unixsocket, true
		}
		return "", false
	})
}

// MainPort returns the plain TCP port, or the TLS port if plain TCP is disabled.
func (c *Config) MainPort() int {
	if c.Port != 0 {
		return c.Port
	}
	return c.TlsPort
}

// PeerPort returns the port that is announced to other servers. It is TlsPort if that is set and replication uses TLS,
// and Port otherwise.
func (c *Config) PeerPort() int {
	if c.TlsReplication && c.TlsPort != 0 {
		return c.TlsPort
	}
	return c.Port
}

func (c *Config) listenAddr() string {
	port := c.MainPort()
	if port == 0 {
		return "unixsocket:" + c.Unixsocket
	}
	host := "*"
	if len(c.Bind) > 0 {
		host = c.Bind[0]
	}
	return host + ":" + strconv.Itoa(port)
}

// checkTitleTemplate rejects a template that is malformed, or that expands to nothing when the title is empty.
func (c *Config) checkTitleTemplate(template string) error {
	if text, ok := c.expandTitle(template, ""); !ok || text == "" {
		return reason("template format is invalid or contains unknown variables")
	}
	return nil
}
