// Package encryption contains black-box tests of TLS: which clients can connect and how, the effect of CONFIG SET, and
// connections between servers. Every scenario also runs against Redis, which validates the test's expectations.
package encryption
