// Package admin implements the administrative and connection commands: ACL, CLIENT, COMMAND, CONFIG, DEBUG, LOLWUT,
// AUTH, HELLO, SELECT, PING and related commands. The handlers parse arguments and format replies; the state belongs to
// packages acl, config, cmdtable and engine.
package admin
