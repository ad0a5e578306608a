package registry

import (
	"slices"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/ft/document"
)

// The hash fields in which FT.ADD stores the score, language and payload of a document.
const (
	ScoreField    = "__score"
	LanguageField = "__language"
	PayloadField  = "__payload"
)

// AdoptMetaFields configures an index on hashes to read the score, language or payload from the hash fields that FT.ADD
// writes. Each argument selects one of the three. A score, language or payload field that the schema already specifies
// is kept. The resulting options, such as SCORE_FIELD, are added to the stored definition, so they are persisted. The
// caller must hold the gate exclusively.
func (ix *Index) AdoptMetaFields(score, language, payload bool) {
	sch := ix.Newest().Schema
	if sch.JSON {
		return
	}
	adopt := func(option, field string, set func(*document.Reader, string)) {
		for _, g := range ix.generations {
			set(g.Reader, field)
		}
		create := ix.definition[0]
		ix.definition[0] = slices.Concat(create[:2], resp.Args(option, field), create[2:])
	}
	if score && sch.ScoreField == "" {
		adopt("SCORE_FIELD", ScoreField, (*document.Reader).SetScoreField)
	}
	if language && sch.LanguageField == "" {
		adopt("LANGUAGE_FIELD", LanguageField, (*document.Reader).SetLanguageField)
	}
	if payload && sch.PayloadField == "" {
		adopt("PAYLOAD_FIELD", PayloadField, (*document.Reader).SetPayloadField)
	}
}

// adoptedOptions are the options that AdoptMetaFields inserts at the start of an FT.CREATE, with their values.
var adoptedOptions = map[string]string{
	"SCORE_FIELD": ScoreField, "LANGUAGE_FIELD": LanguageField, "PAYLOAD_FIELD": PayloadField,
}

// withoutAdopted returns one command of an index definition with the adoptedOptions removed. FT.ADD runs only on the
// master that owns its key, so only that master has these options. Cluster nodes therefore ignore them when they
// compare definitions.
func withoutAdopted(argv [][]byte) [][]byte {
	for len(argv) > 4 {
		field, ok := adoptedOptions[string(argv[2])]
		if !ok || field != string(argv[3]) {
			break
		}
		argv = slices.Concat(argv[:2], argv[4:])
	}
	return argv
}
