package segment

// PostingInfo is the frequency and field mask of a term in one document.
type PostingInfo struct {
	Freq         uint32    // term frequency, weighted by field
	NumPositions uint32    // number of stored positions
	Fields       FieldMask // the fields that contain the term
}

// InfoTable is the dictionary of the distinct PostingInfo values of a segment. There are few of them, so a posting
// stores only a small ID.
type InfoTable struct {
	Infos  []PostingInfo
	ids    map[PostingInfo]uint32
	recent [16]uint32 // direct-mapped cache of IDs, in front of the map
}

// Intern returns the ID of a PostingInfo, adding it to the table if it is new.
func (t *InfoTable) Intern(info *PostingInfo) uint32 {
	recent := &t.recent[(uint64(info.Freq)+4*info.Fields[0])%uint64(len(t.recent))]
	if int(*recent) >= len(t.Infos) || t.Infos[*recent] != *info {
		*recent = t.internSlow(*info)
	}
	return *recent
}

func (t *InfoTable) internSlow(info PostingInfo) uint32 {
	if id, ok := t.ids[info]; ok {
		return id
	}
	if t.ids == nil {
		t.ids = map[PostingInfo]uint32{}
	}
	id := uint32(len(t.Infos))
	t.Infos = append(t.Infos, info)
	t.ids[info] = id
	return id
}

// FieldMask is a set of TEXT fields. Bit i stands for the i-th TEXT field of the schema.
type FieldMask [2]uint64

// MaxTextFields is the number of bits in a FieldMask.
const MaxTextFields = 128

// AllFields is the FieldMask that contains every field.
var AllFields = FieldMask{^uint64(0), ^uint64(0)}

// FieldBit returns the FieldMask that contains only the i-th TEXT field.
func FieldBit(i int) (f FieldMask) {
	f[i/64] = 1 << (i % 64)
	return f
}

// Or returns the union of f and g.
func (f FieldMask) Or(g FieldMask) FieldMask { return FieldMask{f[0] | g[0], f[1] | g[1]} }

// And returns the intersection of f and g.
func (f FieldMask) And(g FieldMask) FieldMask { return FieldMask{f[0] & g[0], f[1] & g[1]} }

// AndNot returns the fields of f that are not in g.
func (f FieldMask) AndNot(g FieldMask) FieldMask { return FieldMask{f[0] &^ g[0], f[1] &^ g[1]} }

// IsEmpty reports whether f contains no field.
func (f FieldMask) IsEmpty() bool { return f == FieldMask{} }
