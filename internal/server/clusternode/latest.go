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

// latestFile keeps the newest state of a node beside nodes.conf, in nodes.conf.latest. Writing over a part of a file
// takes a disk a tenth of the time that a new file with its name does, which matters when thousands of slots are moved:
// each move waits for the disk twice.
//
//	| place 0: state 6 | place 1: state 7 |      state 8 will be written over state 6
//
// A write that a crash cuts short spoils its own place only. The state with the greatest number counts if it belongs
// to nodes.conf, which then has either the same text, or the text that it had when the state was written. Otherwise
// nodes.conf was replaced from outside, and that file counts. So each state has to be written here before it gets into
// nodes.conf.
//
// All of it is guarded by nodesFile.disk.
type latestFile struct {
	fs     fsys.FS
	path   string
	file   fsys.File // nil: none that could be written to
	room   int       // bytes of a place
	number uint64    // of the newest state
}

// A place has four numbers of 8 bytes before the text: the CRC of all that follows, the state's number, the CRC of
// the nodes.conf that it was written beside, and the length of the text.
const latestHeader = 32

// open returns the newest state: nodes, the text of nodes.conf, or a newer one.
func (l *latestFile) open(nodes []byte) ([]byte, error) {
	file, err := l.fs.OpenFile(l.path, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nodes, nil
	}
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(file)
	if err != nil {
		file.Close()
		return nil, err
	}
	l.file, l.room = file, len(content)/2
	newest, belongs := nodes, crc.CRC64(0, nodes)
	for _, place := range [][]byte{content[:l.room], content[l.room:]} {
		number, beside, text := readLatest(place)
		if number <= l.number {
			continue
		}
		l.number, newest = number, nodes
		if len(nodes) != 0 && (beside == belongs || crc.CRC64(0, text) == belongs) { // no nodes.conf: a new node
			newest = text
		}
	}
	return newest, nil
}

// readLatest returns what a place contains; its number is 0 if that is nothing whole.
func readLatest(place []byte) (number, beside uint64, text []byte) {
	if len(place) < latestHeader {
		return 0, 0, nil
	}
	length := binary.LittleEndian.Uint64(place[24:])
	if length > uint64(len(place)-latestHeader) {
		return 0, 0, nil
	}
	place = place[:latestHeader+length]
	if crc.CRC64(0, place[8:]) != binary.LittleEndian.Uint64(place) {
		return 0, 0, nil
	}
	return binary.LittleEndian.Uint64(place[8:]), binary.LittleEndian.Uint64(place[16:]), place[latestHeader:]
}

// write brings a state to disk. beside is the CRC of nodes.conf. After an error the next write makes a new file.
func (l *latestFile) write(text []byte, beside uint64) error {
	l.number++
	place := make([]byte, 8, latestHeader+len(text))
	for _, n := range []uint64{l.number, beside, uint64(len(text))} {
		place = binary.LittleEndian.AppendUint64(place, n)
	}
	place = append(place, text...)
	binary.LittleEndian.PutUint64(place, crc.CRC64(0, place[8:]))
	if l.file == nil || len(place) > l.room {
		return l.renew(place)
	}
	_, err := l.file.Seek(l.at(), io.SeekStart)
	if err == nil {
		_, err = l.file.Write(place)
	}
	if err == nil {
		err = l.file.Sync()
	}
	if err != nil {
		l.close()
	}
	return err
}

// at is where the place of the newest state begins.
func (l *latestFile) at() int64 { return int64(l.number%2) * int64(l.room) }

// renew makes a file with more room, which has only the newest state.
func (l *latestFile) renew(place []byte) error {
	const least = 16 << 10
	l.close()
	l.room = max(least, 1<<bits.Len(uint(2*len(place))))
	content := make([]byte, 2*l.room)
	copy(content[l.at():], place)
	temp := l.path + ".new"
	file, err := l.fs.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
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
		l.file.Close()
		l.file = nil
	}
}
