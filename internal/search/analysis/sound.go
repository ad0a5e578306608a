package analysis

import "strings"

// AppendPhonetic appends how a word sounds in English, as up to four letters that stand for sounds: "smith" and "smyth"
// are both SM0. It is the first of the two codes of an algorithm named Double Metaphone, which Lawrence Philips has
// published.
func AppendPhonetic(dst, word []byte) []byte {
	w := spoken{text: strings.ToUpper(string(word))}
	from := len(dst)
	switch {
	case w.is(0, "GN|KN|PN|WR|PS"): // the first letter is silent
		w.at = 1
	case w.is(0, "X"):
		dst, w.at = append(dst, 'S'), 1
	}
	for w.at < len(w.text) && len(dst)-from < 4 {
		length := 1
		if letter := w.text[w.at]; 'A' <= letter && letter <= 'Z' {
			for i := range sounds[letter-a] {
				if r := &sounds[letter-a][i]; w.is(0, r.letters) && (r.when == nil || r.when(&w)) {
					dst, length = append(dst, r.sound...), r.length
					break
				}
			}
		}
		w.at += length
	}
	return dst[:min(len(dst), from+4)]
}

// spoken is a word in capitals that is read letter by letter.
type spoken struct {
	text string
	at   int
}

// is says whether one of some texts, with | between them, stands so many letters behind the present one.
func (w *spoken) is(ahead int, texts string) bool {
	if w.at+ahead < 0 || w.at+ahead > len(w.text) {
		return false
	}
	rest := w.text[w.at+ahead:]
	for more := true; more; {
		var text string
		text, texts, more = strings.Cut(texts, "|")
		if strings.HasPrefix(rest, text) {
			return true
		}
	}
	return false
}

func (w *spoken) begins(texts string) bool { return w.is(-w.at, texts) }
func (w *spoken) vowel(ahead int) bool     { return w.is(ahead, "A|E|I|O|U|Y") }
func (w *spoken) first() bool              { return w.at == 0 }
func (w *spoken) last() bool               { return w.at == len(w.text)-1 }

func (w *spoken) slavic() bool {
	return strings.ContainsAny(w.text, "WK") || strings.Contains(w.text, "CZ")
}
func (w *spoken) german() bool { return w.begins("SCH") }

// rule says how letters sound. length is how many letters are done with it.
type rule struct {
	letters string // alternatives, with | between them
	when    func(w *spoken) bool
	sound   string
	length  int
}

var vowelRules = []rule{{"", (*spoken).first, "A", 1}}

// doubled are the rules of a letter that sounds the same alone and doubled.
func doubled(letter, sound string) []rule {
	return []rule{{letter + letter, nil, sound, 2}, {letter, nil, sound, 1}}
}

const a = 'A' // the first letter

// sounds are the rules of each letter. The first that fits counts; if there is none, the letter is silent.
var sounds = [26][]rule{
	'A' - a: vowelRules, 'E' - a: vowelRules, 'I' - a: vowelRules, 'O' - a: vowelRules, 'U' - a: vowelRules,
	'Y' - a: vowelRules,
	'B' - a: doubled("B", "P"), 'F' - a: doubled("F", "F"), 'K' - a: doubled("K", "K"),
	'L' - a: doubled("L", "L"), 'N' - a: doubled("N", "N"), 'Q' - a: doubled("Q", "K"),
	'V' - a: doubled("V", "F"),
	'C' - a: {
		{"C", func(w *spoken) bool { // bacher, macher
			return w.at > 1 && !w.vowel(-2) && w.is(-1, "ACH") && !w.is(2, "I") &&
				(!w.is(2, "E") || w.is(-2, "BACHER|MACHER"))
		}, "K", 2},
		{"CAESAR", (*spoken).first, "S", 2},
		{"CHIA", nil, "K", 2},
		{"CHAE", func(w *spoken) bool { return !w.first() }, "K", 2}, // michael
		{"CHARAC|CHARIS|CHOR|CHYM|CHIA|CHEM", func(w *spoken) bool { return w.first() && !w.is(0, "CHORE") }, "K", 2},
		{"CH", (*spoken).hardCH, "K", 2},
		{"CH", nil, "X", 2},
		{"CZ", func(w *spoken) bool { return !w.is(-2, "WICZ") }, "S", 2},
		{"CCIA", nil, "X", 3}, // focaccia
		{"CC", func(w *spoken) bool { // accident, succeed
			return w.softCC() && (w.at == 1 && w.is(-1, "A") || w.is(-1, "UCCEE|UCCES"))
		}, "KS", 3},
		{"CC", (*spoken).softCC, "X", 3}, // bertucci
		{"CC", func(w *spoken) bool { return !w.scottish() }, "K", 2},
		{"CK|CG|CQ", nil, "K", 2},
		{"CI|CE|CY", nil, "S", 2},
		{"CC", func(w *spoken) bool { return !w.is(1, "CE|CI") }, "K", 2},
		{"C", nil, "K", 1},
	},
	'D' - a: {{"DGI|DGE|DGY", nil, "J", 3}, {"DG", nil, "TK", 2}, {"DT|DD", nil, "T", 2}, {"D", nil, "T", 1}},
	'G' - a: {
		{"GH", func(w *spoken) bool { return !w.first() && !w.vowel(-1) }, "K", 2},
		{"GHI", (*spoken).first, "J", 2},
		{"GH", (*spoken).first, "K", 2},
		{"GH", func(w *spoken) bool { // hugh
			return w.is(-2, "B|H|D") || w.is(-3, "B|H|D") || w.is(-4, "B|H")
		}, "", 2},
		{"GH", func(w *spoken) bool { return w.is(-1, "U") && w.is(-3, "C|G|L|R|T") }, "F", 2}, // laugh
		{"GH", func(w *spoken) bool { return !w.is(-1, "I") }, "K", 2},
		{"GH", nil, "", 2},
		{"GN", func(w *spoken) bool { return w.at == 1 && w.vowel(-1) && !w.slavic() }, "KN", 2},
		{"GN", func(w *spoken) bool { return !w.is(2, "EY") && !w.slavic() }, "N", 2},
		{"GN", nil, "KN", 2},
		{"GLI", func(w *spoken) bool { return !w.slavic() }, "KL", 2},
		{"GY|GES|GEP|GEB|GEL|GEY|GIB|GIL|GIN|GIE|GEI|GER", (*spoken).first, "K", 2},
		{"GER|GY", func(w *spoken) bool {
			return !w.begins("DANGER|RANGER|MANGER") && !w.is(-1, "E|I|RGY|OGY")
		}, "K", 2},
		{"G", func(w *spoken) bool { return w.softG() && (w.german() || w.is(1, "ET")) }, "K", 2},
		{"G", (*spoken).softG, "J", 2},
		{"GG", nil, "K", 2},
		{"G", nil, "K", 1},
	},
	'H' - a: {{"H", func(w *spoken) bool { return (w.first() || w.vowel(-1)) && w.vowel(1) }, "H", 2}},
	'J' - a: {
		{"JOSE", func(w *spoken) bool { return len(w.text) == 4 }, "H", 1},
		{"JOSE", nil, "J", 1},
		{"JJ", (*spoken).spokenJ, "J", 2},
		{"J", (*spoken).spokenJ, "J", 1},
		{"JJ", nil, "", 2},
	},
	'M' - a: {
		{"M", func(w *spoken) bool { // thumb
			return w.is(-1, "UMB") && (w.at+2 == len(w.text) || w.is(2, "ER"))
		}, "M", 2},
		{"MM", nil, "M", 2},
		{"M", nil, "M", 1},
	},
	'P' - a: {{"PH", nil, "F", 2}, {"PP|PB", nil, "P", 2}, {"P", nil, "P", 1}},
	'R' - a: {
		{"R", func(w *spoken) bool { // rogier
			return w.last() && !w.slavic() && w.is(-2, "IE") && !w.is(-4, "ME|MA")
		}, "", 1},
		{"RR", nil, "R", 2},
		{"R", nil, "R", 1},
	},
	'S' - a: {
		{"SL", func(w *spoken) bool { return w.is(-1, "I|Y") }, "", 1}, // island
		{"SUGAR", (*spoken).first, "X", 1},
		{"SHEIM|SHOEK|SHOLM|SHOLZ", nil, "S", 2},
		{"SH", nil, "X", 2},
		{"SIO|SIA", nil, "S", 3},
		{"SM|SN|SL|SW", (*spoken).first, "S", 1},
		{"SZ", nil, "S", 2},
		{"SCHER|SCHEN", nil, "X", 3},
		{"SCHOO|SCHUY|SCHED|SCHEM", nil, "SK", 3},
		{"SCH", nil, "X", 3},
		{"SCI|SCE|SCY", nil, "S", 3},
		{"SC", nil, "SK", 3},
		{"S", func(w *spoken) bool { return w.last() && w.is(-2, "AI|OI") }, "", 1}, // artois
		{"SS", nil, "S", 2},
		{"S", nil, "S", 1},
	},
	'T' - a: {
		{"TION|TIA|TCH", nil, "X", 3},
		{"TH|TTH", func(w *spoken) bool { return w.is(2, "OM|AM") || w.german() }, "T", 2}, // thomas
		{"TH|TTH", nil, "0", 2},
		{"TT|TD", nil, "T", 2},
		{"T", nil, "T", 1},
	},
	'W' - a: {
		{"WR", nil, "R", 2},
		{"WICZ|WITZ", (*spoken).first, "ATS", 4},
		{"W", func(w *spoken) bool { return w.first() && (w.vowel(1) || w.is(1, "H")) }, "A", 1},
		{"W", func(w *spoken) bool { return w.german() || w.is(-1, "EWSKI|EWSKY|OWSKI|OWSKY") }, "", 1},
		{"WICZ|WITZ", nil, "TS", 4},
	},
	'X' - a: {
		{"X", func(w *spoken) bool { return w.last() && w.is(-2, "AU|OU") }, "", 1}, // breaux
		{"XC|XX", nil, "KS", 2},
		{"X", nil, "KS", 1},
	},
	'Z' - a: {{"ZH", nil, "J", 2}, {"ZZ", nil, "S", 2}, {"Z", nil, "S", 1}},
}

// hardCH says whether CH sounds like K: in architect, wechsler and McHugh.
func (w *spoken) hardCH() bool {
	return w.german() || w.begins("MC") && !w.first() || w.is(-2, "ORCHES|ARCHIT|ORCHID") || w.is(2, "T|S") ||
		(w.first() || w.is(-1, "A|O|U|E")) && (w.at+2 == len(w.text) || w.is(2, "L|R|N|M|B|H|F|V|W"))
}

// scottish says whether this is the C of McClellan.
func (w *spoken) scottish() bool { return w.at == 1 && w.is(-1, "M") }

func (w *spoken) softCC() bool { return !w.scottish() && w.is(2, "I|E|H") && !w.is(2, "HU") }

// softG says whether G sounds as in biaggi.
func (w *spoken) softG() bool { return w.is(1, "E|I|Y") || w.is(-1, "AGGI|OGGI") }

// spokenJ says whether J can be heard.
func (w *spoken) spokenJ() bool {
	return w.first() || w.last() || w.vowel(-1) && !w.slavic() && w.is(1, "A|O") ||
		!w.is(1, "L|T|K|S|N|M|B|Z") && !w.is(-1, "S|K|L")
}
