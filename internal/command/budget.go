package command

// budgeted returns handlers that run within the budget of a command; see package budget. A handler that finds c.budget
// exceeded just returns: whatever it has replied so far is replaced by the budget's error. One that writes must find
// that out before its first change.
func budgeted(handlers Handlers) Handlers {
	wrapped := make(Handlers, len(handlers))
	for name, h := range handlers {
		wrapped[name] = func(c *Ctx) {
			errors, lends := c.Errors, c.ZeroCopy
			c.replyFrom = c.Mark()
			c.ZeroCopy = false // a reply that refers to pinned values could not be taken back under the key's lock
			c.beginBudget()
			h(c)
			if err := c.budget.Err(); err != nil {
				c.Buf = c.Buf[:c.replyFrom]
				c.Errors = errors
				c.Error(err.Error())
			}
			c.inputs, c.ZeroCopy = nil, lends
		}
	}
	return wrapped
}

// beginBudget gives the command a full budget, or none if it must not be refused.
func (c *Ctx) beginBudget() {
	c.budget, c.inputs = nil, nil
	if !c.MustObey {
		c.ownBudget = c.Cfg.NewBudget()
		c.budget = &c.ownBudget
	}
}

// smallInput is the size up to which a value may raise the budget each time it is named: that is little, compared with
// what the name costs the client.
const smallInput = 1 << 10

// allowInput raises the budget in proportion to the value of a key, once however often the command names the key. size
// is the number of its bytes.
func (c *Ctx) allowInput(key []byte, size int) {
	if len(c.Keys) > 1 && size > smallInput {
		if c.inputs[string(key)] {
			return
		}
		if c.inputs == nil {
			c.inputs = map[string]bool{}
		}
		c.inputs[string(key)] = true
	}
	c.budget.AllowInput(size)
}

// replyFits reports whether the budget still holds with the reply as it is now.
func (c *Ctx) replyFits() bool { return c.budget.Reply(len(c.Buf) - c.replyFrom) }
