package console

import (
	"fmt"
	"testing"
)

// A focused control does not stop refreshes, and keeps the focus. Selected text pauses them, visibly and not for good.
func TestRefresh(t *testing.T) {
	t.Parallel()
	s := serve(t)
	c := s.Client(t)
	c.Must(t, "CLIENT", "SETNAME", "billing")
	p := open(t, s, "#/clients")
	const button = `[aria-label="Disconnect billing"]`
	p.await(visible(button), "el.focus()")
	c.Must(t, "SETNX", "invoice", "1")
	p.sees("SETNX")
	p.sees("db 0 · 1 key")
	if focused := p.eval(`String(document.activeElement.ariaLabel)`); focused != "Disconnect billing" {
		t.Errorf("after a refresh, the focus is on %s", focused)
	}

	p.await(visible("td code"), "getSelection().selectAllChildren(el)")
	p.sees("Updates are paused")
	c.Must(t, "STRLEN", "invoice")
	p.sees("STRLEN")
	p.await(`!document.querySelector('.notice')`, "")

	c.Must(t, "ACL", "SETUSER", "default", "-client|list")
	p.sees("Not updated since")
	c.Must(t, "ACL", "SETUSER", "default", "+client|list")
	p.sees("As of ")
}

// Disconnect does not report success for a client that has left, nor close one that has its ID after a restart.
func TestDisconnectStaleClient(t *testing.T) {
	t.Parallel()
	s := serve(t)
	s.Client(t).Must(t, "CLIENT", "SETNAME", "billing")
	other := s.Client(t)
	id, _ := other.Must(t, "CLIENT", "ID").Int()
	p := open(t, s, "#/overview")
	p.sees("Commands per second")
	// The list is as it was before a restart: it gives the ID of other to a client at another address.
	p.eval(fmt.Sprintf(`{
		const { fetch } = window;
		window.fetch = async (...args) => new Response((await (await fetch(...args)).text())
			.replace(/id=\d+( addr=\S+ [^\\]*name=billing)/, 'id=%d$1'));
	} ''`, id))
	p.click("Clients")
	p.press(`[aria-label="Disconnect billing"]`)
	p.press("dialog button.danger")
	p.sees("billing is no longer connected.")
	other.Must(t, "PING")
}
