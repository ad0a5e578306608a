package index

// Document is the content of a key, as passed to Index.Put.
type Document struct {
	Key      []byte
	Score    float64
	Language string // in lowercase; "" for the schema's default
	Payload  []byte
	Fields   []Value // one for each field of the schema, in schema order

	// Unix times in milliseconds; 0 means never.
	ExpiresAt      int64 // when the document expires
	FieldExpiresAt int64 // when the first of its fields expires
}

// Value holds the values of one field of a Document. The index copies what it needs, so the caller may reuse the slices
// after Put returns.
type Value struct {
	Present bool // whether the document has the field
	// Texts holds the raw values. A hash field has exactly one value, whatever its type. A JSON field has one value for
	// each match of its JSONPath. Vectors are binary blobs of the field's element type.
	Texts [][]byte
	// Numbers holds the values of a NUMERIC field of a JSON document.
	Numbers []float64
	// Source, if not empty, is stored as the field's doc value, which is the copy in the index that replies are built
	// from. It is stored even if Present is false. Set it when a reply needs more than the field's first text or
	// number. The index does not interpret the bytes.
	Source []byte
}

// Size returns the total size of the document's values in bytes.
func (doc *Document) Size() (size int) {
	for i := range doc.Fields {
		size += 8 * len(doc.Fields[i].Numbers)
		for _, text := range doc.Fields[i].Texts {
			size += len(text)
		}
	}
	return size
}

// FieldError describes a field value that Put rejected.
type FieldError struct {
	Field int    // the field's number in the schema
	Text  string // the message for FT.INFO, such as "Invalid numeric value: 'x'"
}

// Error implements error.
func (e *FieldError) Error() string { return e.Text }
