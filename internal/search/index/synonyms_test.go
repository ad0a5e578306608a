package index

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/search/schema"
)

func TestSynonymEntriesAreLimited(t *testing.T) {
	ix := New(&schema.Schema{Language: "english", Fields: []schema.Field{{Name: "t", Kind: schema.Text, Weight: 1}}})
	defer ix.Close()
	textDocument := func(text string) *Document {
		return &Document{Key: []byte("k"), Score: 1, Fields: []Value{{Present: true, Texts: [][]byte{[]byte(text)}}}}
	}
	all := schema.Synonyms{}
	for i := range 1000 {
		all = all.With(fmt.Sprint(i), []string{"fox"})
	}
	ix.SetSynonyms(all)
	if err := ix.Put(textDocument(strings.Repeat("fox ", 10))); err != nil {
		t.Error(err)
	}
	err := ix.Put(textDocument(strings.Repeat("fox ", 2000)))
	if rejected := new(FieldError); !errors.As(err, &rejected) || rejected.Text != errTooManySynonyms {
		t.Errorf("got %v", err)
	}
}
