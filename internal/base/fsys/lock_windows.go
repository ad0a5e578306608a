package fsys

import "os"

// Lock does nothing. A lock would require keeping the file open, and Windows cannot rename an open file.
func Lock(*os.File) error { return nil }
