package clusternode

import (
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"math/bits"
	"os"
	"path/filepath"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/fsys"
)

// latestFile stores the node's newest state in nodes.conf.latest. Overwriting part of an existing file is about ten
// times faster than replacing a file. That matters when thousands of slots are migrated, because each migration waits
// for the disk twice.
//
// The file has two pages that are overwritten alternately, so a write that is torn by a crash damages only one of them:
//
//	| page 0: state 6 | page 1: state 7 |      state 8 will overwrite state 6
//
// At startup, the state with the highest sequence number is used in either of two cases:
//
//   - nodes.conf has not changed since that state was written.
//   - nodes.conf contains that same state.
//
// Otherwise an operator must have replaced nodes.conf, so nodes.conf is used. This conclusion is valid only because the
// server writes each state to the latestFile before it writes the state to nodes.conf.
//
// All fields are guarded by nodesFile.diskMu.
type latestFile struct {
	fs       fsys.FS
	path     string
	file     fsys.File // nil if there is no writable file
	pageSize int       // in bytes
	seq      uint64    // sequence number of the newest state
}

// pageHeaderSize is the size of a page's header. The header has four 8-byte fields: the CRC of the rest of the page,
// the sequence number, the CRC of nodes.conf at the time of the write, and the length of the state's text, which
// follows the header.
const pageHeaderSize = 32

// open opens the file and returns the state to load. That is a newer state from this file if there is one, and
// otherwise conf, the content of nodes.conf.
func (l *latestFile) open(conf []byte) ([]byte, error) {
	file, err := l.fs.OpenFile(l.path, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return conf, nil
	}
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(file)
	if err != nil {
		_ = file.Close() // the file is only read
		return nil, err
	}
	l.file, l.pageSize = file, len(content)/2
	newest, currentCRC := conf, crc.CRC64(0, conf)
	for _, page := range [][]byte{content[:l.pageSize], content[l.pageSize:]} {
		seq, confCRC, text := decodePage(page)
		if seq <= l.seq {
			continue
		}
		l.seq, newest = seq, conf
		// An empty nodes.conf means that this is a new node, so any saved state is ignored.
		if len(conf) != 0 && (confCRC == currentCRC || crc.CRC64(0, text) == currentCRC) {
			newest = text
		}
	}
	return newest, nil
}

// decodePage decodes a page. The sequence number is 0 if the page is incomplete or damaged.
func decodePage(page []byte) (seq, confCRC uint64, text []byte) {
	if len(page) < pageHeaderSize {
		return 0, 0, nil
	}
	length := binary.LittleEndian.Uint64(page[24:])
	if length > uint64(len(page)-pageHeaderSize) {
		return 0, 0, nil
	}
	page = page[:pageHeaderSize+length]
	if crc.CRC64(0, page[8:]) != binary.LittleEndian.Uint64(page) {
		return 0, 0, nil
	}
	return binary.LittleEndian.Uint64(page[8:]), binary.LittleEndian.Uint64(page[16:]), page[pageHeaderSize:]
}

// write writes a state and syncs it. confCRC is the CRC of nodes.conf. After an error, the next write creates a new
// file.
func (l *latestFile) write(text []byte, confCRC uint64) error {
	l.seq++
	page := make([]byte, 8, pageHeaderSize+len(text))
	for _, n := range []uint64{l.seq, confCRC, uint64(len(text))} {
		page = binary.LittleEndian.AppendUint64(page, n)
	}
	page = append(page, text...)
	binary.LittleEndian.PutUint64(page, crc.CRC64(0, page[8:]))
	if l.file == nil || len(page) > l.pageSize {
		return l.recreate(page)
	}
	_, err := l.file.Seek(l.pageOffset(), io.SeekStart)
	if err == nil {
		_, err = l.file.Write(page)
	}
	if err == nil {
		err = l.file.Sync()
	}
	if err != nil {
		l.close()
	}
	return err
}

// pageOffset returns the file offset of the page for the newest state.
func (l *latestFile) pageOffset() int64 { return int64(l.seq%2) * int64(l.pageSize) }

// recreate replaces the file with a new file that has large enough pages and contains only the newest state.
func (l *latestFile) recreate(page []byte) error {
	const minPageSize = 16 << 10
	l.close()
	l.pageSize = max(minPageSize, 1<<bits.Len(uint(2*len(page))))
	content := make([]byte, 2*l.pageSize)
	copy(content[l.pageOffset():], page)
	temp := l.path + ".new"
	file, err := l.fs.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, fsys.DataFileMode)
	if err != nil {
		return err
	}
	if _, err = file.Write(content); err == nil {
		err = file.Sync()
	}
	if closeErr := file.Close(); err == nil {
		err = closeErr
	}
	if err == nil {
		err = l.fs.Rename(temp, l.path)
	}
	if err == nil {
		err = l.fs.SyncDir(filepath.Dir(l.path))
	}
	if err != nil {
		_ = l.fs.Remove(temp)
		return err
	}
	l.file, err = l.fs.OpenFile(l.path, os.O_RDWR, 0)
	return err
}

func (l *latestFile) close() {
	if l.file != nil {
		_ = l.file.Close() // each save has synced the file
		l.file = nil
	}
}
