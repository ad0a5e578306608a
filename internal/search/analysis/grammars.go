package analysis

import "strings"

// grammars are those of the languages that the library of stemmers lacks. See endings.go. The figures in
// docs/differences.md are means over the words of Snowball's test data (Debian's snowball-data).
var grammars = map[string]func() grammar{
	"armenian": armenian, "basque": basque, "catalan": catalan, "greek": greek, "hindi": hindi,
	"indonesian": indonesian, "lithuanian": lithuanian, "nepali": nepali, "serbian": serbian, "yiddish": yiddish,
}

func armenian() grammar {
	const cases, articles = "- ի ու ից ուց ով ում", "- ը ն ս դ"
	return grammar{endings: []endings{
		{3, each(each(each("- ություն", "- եր ներ"), cases), articles) + each("ությ", "ան անը ամբ")},
		{3, each("աց եց", "- ի իր ինք իք") + "ել ալ ող ած ամ եմ ես ենք եք են ավ եի եիր եինք ական ային յա ա ե ք ան"},
		{3, "վ աց եց ացն եցն"}, // the passive and the causative
	}}
}

func basque() grammar {
	const cases = "- k ri ren rekin rentzat z n ko tik ra raino rantz"
	return grammar{endings: []endings{
		{3, each("a e", cases) + each("eta ota", "n ko tik ra raino rantz") +
			"ek ei en ekin entzat ez ok on ik rik ean ko go tik dik ra rako etarako ari gatik agatik engatik ren ri"},
		{3, "tasun keria garri tzaile tzail men tze tz te t tu du tzen ten tuko duko iko ki"},
		{3, "a e i o"},
	}}
}

func catalan() grammar {
	return grammar{
		spelling: letters("à=a á=a è=e é=e í=i ï=i ò=o ó=o ú=u ü=u l·l=ll ç=c"),
		endings: []endings{
			{3, each("- ador ator abl ibl ism ist iv ic os", "a e es s os") + "ador able ible isme iu ius ic os " +
				each("aci ici ci i", "o ons") + each("ament iment ment itat anc enc", "- s a es ia ies") +
				each("a i", "r t ts da des nt nts va ves vem veu ven ra ras re rem reu ran ria ries riem riu rien") +
				each("e a i", "s ssis ssim ssiu ssin m u n") + each("eix", "- o es en i is in") +
				"ia ies ien iem ieu ut uda"},
			{3, "a e i o u"},
		},
	}
}

func greek() grammar {
	const nouns = "α ασ εσ ων η ησ ο οσ ου ουσ οι ε ι υ υσ"
	const verbs = "ω εισ ει ουμε ομε ετε ουν ουνε α εσ ε αμε ατε αν ανε"
	return grammar{
		spelling: letters("ά=α έ=ε ή=η ί=ι ό=ο ύ=υ ώ=ω ϊ=ι ϋ=υ ΐ=ι ΰ=υ ς=σ"),
		endings: []endings{
			{2, nouns + " " + verbs + " εωσ εων ιο ια ιασ ιεσ ιων ιου αω αει αμε ειτε οντασ ωντασ " +
				each("ομ οσ οτ", "αι ουν αν αστε ασταν ανε") + "εσαι εται εστε ονται ονταν ουμαι ειται ουνται ιεται " +
				each("ηκ ηθηκ ηθ ουσ αγ", verbs)},
			{3, "ησ ατ οτερ οτατ υτερ ημεν ωμεν ομεν"},
		},
	}
}

func hindi() grammar {
	const vowels = "ा ि ी ु ू े ो ें ों ीं ां ाँ"
	const future = "ूंगा ूँगा ूंगी ूँगी ेगा ेगी ेंगे ेंगी ोगे ोगी"
	return grammar{
		endings: []endings{
			{1, vowels + " " + future + each("ा ु", "एं एँ ओं") + each("ि ाइ", "यां याँ यों") +
				each("ा", "ए ओ ई ईं या ये यी इए एगा एगी एंगे एंगी ओगे ओगी ऊंगा ऊंगी") + "िए िये"},
			{2, each("- ा", "त न कर")}, // participles and the infinitive
		},
	}
}

func nepali() grammar {
	return grammar{endings: []endings{
		{2, "को का की कै मा मै ले लाई बाट देखि सम्म सँग संग सँगै द्वारा माथि भित्र भन्दा तिर पछि"},
		{2, "हरू हरु"},
		{2, each("छ थ्य", "- न् ौ ौं ौँ ु स् ो") + each("थि", "यो ए एँ यौ यौं इन् न्") + "थे थी छे छिन्"}, // "to be"
		{2, "यो यौ यौं ए एँ ने नु े ेर एर दै दा द ला लान् नुपर् नुपर्ने नुहुन् नुहुने नुभ"},
		{2, "् ि"},
	}}
}

func lithuanian() grammar {
	const nouns = "a as ą ai ais ams am ame oje ose os oms omis o u us ų ui uje umi uose ums umis ūs aus"
	return grammar{
		spelling: letters("či=ti dži=di"), // t and d change in front of some endings
		endings: []endings{
			{3, each("- i", nouns) + "ė ės ę e es ei ėje ėse ėms ėmis is ys į i y yje yse ims imis imi ies" +
				each("o ė i a", "me te si mės tės") + each("- i", "au asis ojo ajam ąjį uoju ieji ųjų oji osios ąją") +
				each("y ė o uo au", "ti tis tų tiau tume tumėte davo davau davai s siu si sime site")},
			{3, "ėj oj uoj av am iam dam ant iant ing išk"},
		},
	}
}

func serbian() grammar {
	const cases = "a e i o u om em im oj og eg oga ega ome emu omu ih ima ama"
	return grammar{
		spelling: letters("а=a б=b в=v г=g д=d ђ=đ е=e ж=ž з=z и=i ј=j к=k л=l љ=lj м=m н=n њ=nj о=o п=p р=r с=s т=t " +
			"ћ=ć у=u ф=f х=h ц=c ч=č џ=dž ш=š"),
		endings: []endings{
			{3, each("- ov ev ij", cases) + each("a i e ova uje", "ti o la lo li le m š mo te ću ćeš će ćemo ćete") +
				"aju uje uju ući ajući ujući eći"},
		},
	}
}

func yiddish() grammar {
	return grammar{
		// Points are often left out, and a letter at the end of a word has another form.
		spelling: letters("ך=כ ם=מ ן=נ ף=פ ץ=צ װ=וו ױ=וי ײ=יי \u05B4= \u05B7= \u05B8= \u05BC= \u05BF= \u05C2="),
		endings: []endings{
			{3, "ע ער עמ ענ נ ס עס ט סט סטו עט ימ ות עכ"},
			{3, "ונג הייט קייט שאפט לעכ דיק נדיק ענדיק יק יש ער ט סט"},
		},
		front: func(word string) string { // of the participle
			if rest, ok := strings.CutPrefix(word, "גע"); ok && lengthOf(rest, 2) < len(rest) {
				return rest
			}
			return word
		},
	}
}

func indonesian() grammar {
	return grammar{
		endings: []endings{{4, "lah kah pun"}, {4, "nya ku mu"}},
		front:   withoutIndonesianAffixes,
	}
}

// indonesianPrefixes are pairs of a prefix and the letter that it has swallowed, if a vowel follows. A word may have
// one of each list.
var indonesianPrefixes = [][]string{
	letters("meng= meny=s mem=p men=t me= peng= peny=s pem=p pen=t di= ter= ke="),
	letters("ber= per= pe="),
}

// withoutIndonesianAffixes takes off prefixes and a suffix, as far as two syllables stay, which most roots have.
func withoutIndonesianAffixes(word string) string {
	const vowels = "aeiou"
	isRoot := func(s string) bool { return strings.IndexAny(s, vowels) < strings.LastIndexAny(s, vowels) }
	for _, prefixes := range indonesianPrefixes {
		for i := 0; i < len(prefixes); i += 2 {
			if rest, ok := strings.CutPrefix(word, prefixes[i]); ok && isRoot(rest) {
				word = rest
				if strings.Contains(vowels, rest[:1]) {
					word = prefixes[i+1] + rest
				}
				break
			}
		}
	}
	for _, suffix := range []string{"kan", "an", "i"} {
		if rest, ok := strings.CutSuffix(word, suffix); ok && isRoot(rest) {
			return rest
		}
	}
	return word
}
