package analysis

import "strings"

// AppendPhonetic appends the primary Double Metaphone code of word to dst (Philips 2000). The code has up to four
// characters and approximates the English pronunciation: "smith" and "smyth" both become SM0.
func AppendPhonetic(dst, word []byte) []byte {
	w := metaphone{text: strings.ToUpper(string(word))}
	from := len(dst)
	switch {
	case w.hasAt(0, "GN|KN|PN|WR|PS"): // the first letter is silent
		w.pos = 1
	case w.hasAt(0, "X"):
		dst, w.pos = append(dst, 'S'), 1
	}
	for w.pos < len(w.text) && len(dst)-from < 4 {
		length := 1
		if letter := w.text[w.pos]; 'A' <= letter && letter <= 'Z' {
			for i := range rulesByLetter[letter-'A'] {
				if r := &rulesByLetter[letter-'A'][i]; w.hasAt(0, r.letters) &&
					(r.condition == nil || r.condition(&w)) {
					dst, length = append(dst, r.code...), r.length
					break
				}
			}
		}
		w.pos += length
	}
	return dst[:min(len(dst), from+4)]
}

// metaphone is the state of the encoder: a word in uppercase and the position of the current letter.
type metaphone struct {
	text string
	pos  int
}

// hasAt reports whether one of the |-separated texts occurs at the given offset from the current letter.
func (w *metaphone) hasAt(offset int, texts string) bool {
	if w.pos+offset < 0 || w.pos+offset > len(w.text) {
		return false
	}
	rest := w.text[w.pos+offset:]
	for more := true; more; {
		var text string
		text, texts, more = strings.Cut(texts, "|")
		if strings.HasPrefix(rest, text) {
			return true
		}
	}
	return false
}

func (w *metaphone) hasPrefix(texts string) bool { return w.hasAt(-w.pos, texts) }
func (w *metaphone) isVowel(offset int) bool     { return w.hasAt(offset, "A|E|I|O|U|Y") }
func (w *metaphone) isFirst() bool               { return w.pos == 0 }
func (w *metaphone) isLast() bool                { return w.pos == len(w.text)-1 }

func (w *metaphone) isSlavic() bool {
	return strings.ContainsAny(w.text, "WK") || strings.Contains(w.text, "CZ")
}
func (w *metaphone) isGermanic() bool { return w.hasPrefix("SCH") }

// A rule maps the letters at the current position to a phonetic code. It applies if the letters match and its condition
// is nil or returns true. The length field is the number of letters that it consumes.
type rule struct {
	letters   string // alternatives, separated by |
	condition func(w *metaphone) bool
	code      string
	length    int
}

var vowelRules = []rule{{"", (*metaphone).isFirst, "A", 1}}

// doubled returns the rules for a letter that has the same code whether it is single or doubled.
func doubled(letter, code string) []rule {
	return []rule{{letter + letter, nil, code, 2}, {letter, nil, code, 1}}
}

// rulesByLetter lists the rules for each letter. The first matching rule applies. If none matches, the letter is
// silent. The comment next to a rule gives an example of a word that the rule is for.
// Index 0 is for A.
var rulesByLetter = [26][]rule{
	0: vowelRules, 'E' - 'A': vowelRules, 'I' - 'A': vowelRules, 'O' - 'A': vowelRules, 'U' - 'A': vowelRules,
	'Y' - 'A': vowelRules,
	'B' - 'A': doubled("B", "P"), 'F' - 'A': doubled("F", "F"), 'K' - 'A': doubled("K", "K"),
	'L' - 'A': doubled("L", "L"), 'N' - 'A': doubled("N", "N"), 'Q' - 'A': doubled("Q", "K"),
	'V' - 'A': doubled("V", "F"),
	'C' - 'A': {
		{"C", func(w *metaphone) bool { // bacher, macher
			return w.pos > 1 && !w.isVowel(-2) && w.hasAt(-1, "ACH") && !w.hasAt(2, "I") &&
				(!w.hasAt(2, "E") || w.hasAt(-2, "BACHER|MACHER"))
		}, "K", 2},
		{"CAESAR", (*metaphone).isFirst, "S", 2},
		{"CHIA", nil, "K", 2},
		{"CHAE", func(w *metaphone) bool { return !w.isFirst() }, "K", 2}, // michael
		{"CHARAC|CHARIS|CHOR|CHYM|CHIA|CHEM", func(w *metaphone) bool {
			return w.isFirst() && !w.hasAt(0, "CHORE")
		}, "K", 2},
		{"CH", (*metaphone).hardCH, "K", 2},
		{"CH", nil, "X", 2},
		{"CZ", func(w *metaphone) bool { return !w.hasAt(-2, "WICZ") }, "S", 2},
		{"CCIA", nil, "X", 3}, // focaccia
		{"CC", func(w *metaphone) bool { // accident, succeed
			return w.softCC() && ((w.pos == 1 && w.hasAt(-1, "A")) || w.hasAt(-1, "UCCEE|UCCES"))
		}, "KS", 3},
		{"CC", (*metaphone).softCC, "X", 3}, // bertucci
		{"CC", func(w *metaphone) bool { return !w.isScottish() }, "K", 2},
		{"CK|CG|CQ", nil, "K", 2},
		{"CI|CE|CY", nil, "S", 2},
		{"CC", func(w *metaphone) bool { return !w.hasAt(1, "CE|CI") }, "K", 2},
		{"C", nil, "K", 1},
	},
	'D' - 'A': {{"DGI|DGE|DGY", nil, "J", 3}, {"DG", nil, "TK", 2}, {"DT|DD", nil, "T", 2}, {"D", nil, "T", 1}},
	'G' - 'A': {
		{"GH", func(w *metaphone) bool { return !w.isFirst() && !w.isVowel(-1) }, "K", 2},
		{"GHI", (*metaphone).isFirst, "J", 2},
		{"GH", (*metaphone).isFirst, "K", 2},
		{"GH", func(w *metaphone) bool { // hugh
			return w.hasAt(-2, "B|H|D") || w.hasAt(-3, "B|H|D") || w.hasAt(-4, "B|H")
		}, "", 2},
		{"GH", func(w *metaphone) bool { return w.hasAt(-1, "U") && w.hasAt(-3, "C|G|L|R|T") }, "F", 2}, // laugh
		{"GH", func(w *metaphone) bool { return !w.hasAt(-1, "I") }, "K", 2},
		{"GH", nil, "", 2},
		{"GN", func(w *metaphone) bool { return w.pos == 1 && w.isVowel(-1) && !w.isSlavic() }, "KN", 2},
		{"GN", func(w *metaphone) bool { return !w.hasAt(2, "EY") && !w.isSlavic() }, "N", 2},
		{"GN", nil, "KN", 2},
		{"GLI", func(w *metaphone) bool { return !w.isSlavic() }, "KL", 2},
		{"GY|GES|GEP|GEB|GEL|GEY|GIB|GIL|GIN|GIE|GEI|GER", (*metaphone).isFirst, "K", 2},
		{"GER|GY", func(w *metaphone) bool {
			return !w.hasPrefix("DANGER|RANGER|MANGER") && !w.hasAt(-1, "E|I|RGY|OGY")
		}, "K", 2},
		{"G", func(w *metaphone) bool { return w.softG() && (w.isGermanic() || w.hasAt(1, "ET")) }, "K", 2},
		{"G", (*metaphone).softG, "J", 2},
		{"GG", nil, "K", 2},
		{"G", nil, "K", 1},
	},
	'H' - 'A': {{"H", func(w *metaphone) bool { return (w.isFirst() || w.isVowel(-1)) && w.isVowel(1) }, "H", 2}},
	'J' - 'A': {
		{"JOSE", func(w *metaphone) bool { return len(w.text) == 4 }, "H", 1},
		{"JOSE", nil, "J", 1},
		{"JJ", (*metaphone).audibleJ, "J", 2},
		{"J", (*metaphone).audibleJ, "J", 1},
		{"JJ", nil, "", 2},
	},
	'M' - 'A': {
		{"M", func(w *metaphone) bool { // thumb
			return w.hasAt(-1, "UMB") && (w.pos+2 == len(w.text) || w.hasAt(2, "ER"))
		}, "M", 2},
		{"MM", nil, "M", 2},
		{"M", nil, "M", 1},
	},
	'P' - 'A': {{"PH", nil, "F", 2}, {"PP|PB", nil, "P", 2}, {"P", nil, "P", 1}},
	'R' - 'A': {
		{"R", func(w *metaphone) bool { // rogier
			return w.isLast() && !w.isSlavic() && w.hasAt(-2, "IE") && !w.hasAt(-4, "ME|MA")
		}, "", 1},
		{"RR", nil, "R", 2},
		{"R", nil, "R", 1},
	},
	'S' - 'A': {
		{"SL", func(w *metaphone) bool { return w.hasAt(-1, "I|Y") }, "", 1}, // island
		{"SUGAR", (*metaphone).isFirst, "X", 1},
		{"SHEIM|SHOEK|SHOLM|SHOLZ", nil, "S", 2},
		{"SH", nil, "X", 2},
		{"SIO|SIA", nil, "S", 3},
		{"SM|SN|SL|SW", (*metaphone).isFirst, "S", 1},
		{"SZ", nil, "S", 2},
		{"SCHER|SCHEN", nil, "X", 3},
		{"SCHOO|SCHUY|SCHED|SCHEM", nil, "SK", 3},
		{"SCH", nil, "X", 3},
		{"SCI|SCE|SCY", nil, "S", 3},
		{"SC", nil, "SK", 3},
		{"S", func(w *metaphone) bool { return w.isLast() && w.hasAt(-2, "AI|OI") }, "", 1}, // artois
		{"SS", nil, "S", 2},
		{"S", nil, "S", 1},
	},
	'T' - 'A': {
		{"TION|TIA|TCH", nil, "X", 3},
		{"TH|TTH", func(w *metaphone) bool { return w.hasAt(2, "OM|AM") || w.isGermanic() }, "T", 2}, // thomas
		{"TH|TTH", nil, "0", 2},
		{"TT|TD", nil, "T", 2},
		{"T", nil, "T", 1},
	},
	'W' - 'A': {
		{"WR", nil, "R", 2},
		{"WICZ|WITZ", (*metaphone).isFirst, "ATS", 4},
		{"W", func(w *metaphone) bool { return w.isFirst() && (w.isVowel(1) || w.hasAt(1, "H")) }, "A", 1},
		{"W", func(w *metaphone) bool { return w.isGermanic() || w.hasAt(-1, "EWSKI|EWSKY|OWSKI|OWSKY") }, "", 1},
		{"WICZ|WITZ", nil, "TS", 4},
	},
	'X' - 'A': {
		{"X", func(w *metaphone) bool { return w.isLast() && w.hasAt(-2, "AU|OU") }, "", 1}, // breaux
		{"XC|XX", nil, "KS", 2},
		{"X", nil, "KS", 1},
	},
	'Z' - 'A': {{"ZH", nil, "J", 2}, {"ZZ", nil, "S", 2}, {"Z", nil, "S", 1}},
}

// hardCH reports whether CH is pronounced as K, as in architect, wechsler and McHugh.
func (w *metaphone) hardCH() bool {
	return w.isGermanic() || (w.hasPrefix("MC") && !w.isFirst()) || w.hasAt(-2, "ORCHES|ARCHIT|ORCHID") ||
		w.hasAt(2, "T|S") ||
		((w.isFirst() || w.hasAt(-1, "A|O|U|E")) && (w.pos+2 == len(w.text) || w.hasAt(2, "L|R|N|M|B|H|F|V|W")))
}

// isScottish reports whether the current letter is the first C of a name such as McClellan.
func (w *metaphone) isScottish() bool { return w.pos == 1 && w.hasAt(-1, "M") }

func (w *metaphone) softCC() bool { return !w.isScottish() && w.hasAt(2, "I|E|H") && !w.hasAt(2, "HU") }

// softG reports whether G sounds like J, as in gem.
func (w *metaphone) softG() bool { return w.hasAt(1, "E|I|Y") || w.hasAt(-1, "AGGI|OGGI") }

// audibleJ reports whether J is pronounced.
func (w *metaphone) audibleJ() bool {
	return w.isFirst() || w.isLast() || (w.isVowel(-1) && !w.isSlavic() && w.hasAt(1, "A|O")) ||
		(!w.hasAt(1, "L|T|K|S|N|M|B|Z") && !w.hasAt(-1, "S|K|L"))
}
