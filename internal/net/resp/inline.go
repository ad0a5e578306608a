package resp

import "vermilion/internal/base/words"

// nextInline continues parsing an inline command.
func (p *Parser) nextInline(args [][]byte, buf []byte, lim *Limits) (_ [][]byte, n int, ok bool, err error) {
	end, found := p.scan(buf, '\n')
	if !found {
		if len(buf) > lim.MaxInline {
			return args, 0, false, errBigInline
		}
		return args, 0, false, nil
	}
	line := buf[:end]
	if end > 0 && line[end-1] == '\r' {
		line = line[:end-1]
	}
	all, memory, ok := words.Split(args, line, p.words[:0])
	if !ok {
		return args, 0, false, unbalancedQuotes(line)
	}
	p.words = memory
	p.pos = end + 1
	return all, p.finish(), true, nil
}
