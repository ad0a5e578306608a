// Package backpressure slows down writers that produce background work faster than it can be processed.
//
// A writer that adds items to an overloaded Queue counts them in its Debt. Once the writer has released its locks, it
// pays the debt in one of two ways. It either waits until the queue has processed as many items as the writer added, or
// processes that many items itself.
package backpressure

// Queue is a queue of background work.
type Queue interface {
	// Await calls resume, on any goroutine, once n more items have been processed or the queue is no longer overloaded.
	Await(n int, resume func())
	// Process processes n items on the calling goroutine.
	Process(n int)
}

// Debt counts the items that one writer has added to overloaded queues. The zero value is no debt.
type Debt struct {
	queue Queue
	items int
}

// Add records an item that was added to q while q was overloaded. If the writer has added items to several queues, they
// all count against the most recent queue.
func (d *Debt) Add(q Queue) {
	d.queue = q
	d.items++
}

// Owed reports whether there is a debt.
func (d *Debt) Owed() bool { return d.items != 0 }

// Await clears the debt. It calls resume, on any goroutine, once the queue has processed the owed number of items or is
// no longer overloaded. Owed must be true.
func (d *Debt) Await(resume func()) {
	owed := *d
	*d = Debt{}
	owed.queue.Await(owed.items, resume)
}

// WorkOff clears the debt, if any, by processing the owed number of items. That is slow, so the caller must hold no
// locks.
func (d *Debt) WorkOff() {
	if d.Owed() {
		d.queue.Process(d.items)
	}
	*d = Debt{}
}
