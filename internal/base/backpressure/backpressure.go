// Package backpressure slows down writers that produce background work faster than it is done.
//
// A writer that adds an item to an overloaded Queue records the item in its Debt. Once the writer has released its
// locks, it pays the debt: it waits until the queue has processed as many items, or processes them itself.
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

// Add records an item that was added to q while q was overloaded. The whole debt is owed to the latest queue.
func (d *Debt) Add(q Queue) {
	d.queue = q
	d.items++
}

// Owed reports whether there is a debt.
func (d *Debt) Owed() bool { return d.items != 0 }

// Await clears the debt, which must be owed, and calls resume, on any goroutine, once the queue has caught up.
func (d *Debt) Await(resume func()) {
	owed := *d
	*d = Debt{}
	owed.queue.Await(owed.items, resume)
}

// WorkOff clears the debt, if any, by processing as many items. That is slow, so the caller must hold no locks.
func (d *Debt) WorkOff() {
	if d.Owed() {
		d.queue.Process(d.items)
	}
	*d = Debt{}
}
