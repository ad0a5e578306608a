package object

import (
	"vermilion/internal/base/budget"
	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/arena"
)

// MultiBlock is implemented by types whose values consist of a root block and further blocks that the root refers to.
// Every method is called with the locks of the arenas involved held. Operations that can take long are split into
// bounded steps, so that the server can release the locks between steps.
type MultiBlock interface {
	// Len returns the number of elements in a value. The type defines what an element is.
	Len(a *arena.Arena, root arena.Ref) int
	// MemoryUsage returns the size of a value in bytes, excluding the root block. It may extrapolate from a sample of
	// about sampleSize elements.
	MemoryUsage(a *arena.Arena, root arena.Ref, sampleSize int) int

	// FreeEffort returns the approximate number of blocks in a value. Values with a high effort are freed lazily.
	FreeEffort(a *arena.Arena, root arena.Ref) int
	// FreeStep frees about n blocks and reports whether only the root block remains. The caller frees the root block.
	FreeStep(a *arena.Arena, root arena.Ref, n int) (done bool)

	// BeginCopy allocates the root block of a copy in the arena dst. The source is not modified until the copy is
	// complete or abandoned. FreeStep must be able to free the copy at every stage.
	BeginCopy(dst, src *arena.Arena, root arena.Ref) arena.Ref
	// ContinueCopy copies elements while step.More returns true, and reports whether the copy is complete.
	ContinueCopy(step CopyStep) (done bool)

	// Save serializes a whole value.
	Save(a *arena.Arena, root arena.Ref, w Writer)
	// SaveCost estimates the work of Save as a number of bytes. If the cost is high, a snapshot of the dataset calls
	// Freeze instead of Save, and serializes the value in steps.
	SaveCost(a *arena.Arena, root arena.Ref) int
	// Freeze returns a copy-on-write view of the value's current state.
	Freeze(a *arena.Arena, root arena.Ref) Snapshot
	// Load deserializes a value that was saved with an encoding version of at most Type.Version, and returns its root.
	// It must validate its input. If it fails, it must free the blocks that it has allocated.
	Load(a *arena.Arena, src BulkReader, version int, limits LoadLimits) (root arena.Ref, err error)
}

// CopyStep holds the arguments for one step of an incremental copy.
type CopyStep struct {
	Into, From *arena.Arena
	Dst, Src   arena.Ref   // root blocks in Into and From
	Progress   *CopyCursor // zero in the first step; retained between steps
	More       func() bool // called before each element; reports whether this step may copy one more
}

// CopyCursor is the position of an incremental copy. The type defines the meaning of the fields.
type CopyCursor struct{ Index, Offset int }

// Snapshot serializes a value in steps, in the state that the value had when Freeze was called. Commands may modify the
// value between steps. Before a command modifies data that has not been saved yet, it must get the Snapshot from
// types.ObjectSnapshot and store a copy of the old data there. These copies must be allocated on the Go heap. If the
// key is deleted, the server keeps the value until the Snapshot is closed.
type Snapshot interface {
	// SaveStep serializes about limit elements. To produce output, it calls emit with a function that writes to a
	// Writer; emit runs that function before returning. The output of all steps together has the format of
	// MultiBlock.Save. SaveStep returns the number of elements saved and reports whether the value is complete. The
	// counts of all steps must add up to the length that the value had at Freeze.
	SaveStep(a *arena.Arena, root arena.Ref, limit int, emit func(save func(w Writer))) (n int, done bool)
	// Close releases the Snapshot's resources. It is called once, even if saving is canceled, and must not access the
	// arena.
	Close()
}

// LoadLimits bounds the memory that loading a value may use.
type LoadLimits struct {
	// Reserve must be called before size bytes are allocated in the arena. It fails if the arena is full.
	Reserve func(size int) error
	// Budget must be charged for structures that are much larger in memory than in the input. A nil Budget is
	// unlimited.
	Budget *budget.Budget
	// Buffer holds a single-block value until it is complete. It is reused for many values.
	Buffer *offheap.Buffer
}
