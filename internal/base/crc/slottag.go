package crc

import "sync"

// SlotTag returns the shortest alphanumeric string, of one to three bytes, that hashes to slot. Used as a hash tag, it
// places a key in that slot.
func SlotTag(slot int) string { return slotTags()[slot] }

var slotTags = sync.OnceValue(func() *[Slots]string {
	const letters = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	tags, missing := new([Slots]string), Slots
	level := []string{""}
	for missing > 0 {
		var next []string
		for _, stem := range level {
			for i := range letters {
				text := stem + letters[i:i+1]
				next = append(next, text)
				if slot := Slot([]byte(text)); tags[slot] == "" {
					tags[slot] = text
					missing--
				}
			}
		}
		level = next
	}
	return tags
})
