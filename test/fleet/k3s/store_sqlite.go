package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"os"
	"sync"
)

// sqliteStore stands for kine on SQLite: one server, one file and its
// write-ahead log. Names, places and headers are SQLite's; the content is JSON.
type sqliteStore struct {
	mu    sync.Mutex
	path  string
	data  *replica
	wal   *os.File
	lines int
	salt  uint32
}

// sqliteFile is the database: all that its logs had before the one named by Salt.
type sqliteFile struct {
	Salt uint32 `json:"salt"`
	image
}

// walHeader begins a write-ahead log, as in SQLite: its kind, the version of the
// format, the size of a page, and numbers that differ from the log before it.
func walHeader(salt uint32) []byte {
	header := make([]byte, 32)
	for i, n := range []uint32{0x377f0682, 3007000, 4096, salt, salt} {
		binary.BigEndian.PutUint32(header[4*i:], n)
	}
	return header
}

// pageSize is that of the database file.
const pageSize = 512

// withFirstPage makes a valid database without tables, whose further pages hold the data.
func withFirstPage(data []byte) []byte {
	pages := 2 + len(data)/pageSize
	file := append(make([]byte, pageSize), bytes.Repeat([]byte(" "), (pages-1)*pageSize)...)
	copy(file, fileMagic)
	binary.BigEndian.PutUint16(file[16:], pageSize)
	binary.BigEndian.PutUint32(file[28:], uint32(pages))
	file[100] = 13
	copy(file[pageSize:], data)
	return file
}

const fileMagic = "SQLite format 3\x00"

// walLines is how long a write-ahead log may grow before it is folded into its file.
const walLines = 500

func openSQLite(path string) (*sqliteStore, error) {
	s := &sqliteStore{path: path, data: newReplica()}
	file, err := readSQLiteFile(path)
	if err == nil {
		s.data.load(file.image)
		s.salt = file.Salt
	} else if !os.IsNotExist(err) {
		return nil, err
	}
	return s, s.fold()
}

// readSQLite reads a file and the log beside it.
func readSQLite(path string) (image, error) {
	file, err := readSQLiteFile(path)
	return file.image, err
}

func readSQLiteFile(path string) (sqliteFile, error) {
	var file sqliteFile
	data, err := os.ReadFile(path)
	if err != nil {
		return file, err
	}
	if len(data) < pageSize || !bytes.HasPrefix(data, []byte(fileMagic)) || json.Unmarshal(data[pageSize:], &file) != nil {
		return file, errors.New("database disk image is malformed")
	}
	wal, err := os.Open(path + "-wal")
	if err != nil {
		return file, nil
	}
	defer wal.Close()
	lines := bufio.NewReader(wal)
	header := make([]byte, 32)
	if _, err := io.ReadFull(lines, header); err != nil {
		return file, nil
	}
	switch salt := binary.BigEndian.Uint32(header[12:]); {
	case salt < file.Salt:
		// The server ended after it had folded this log into the file.
		return file, nil
	case salt > file.Salt:
		// The file was copied before the log was folded into it, and the log after that.
		return file, errors.New("database disk image is malformed")
	}
	r := newReplica()
	r.load(file.image)
	for {
		line, err := lines.ReadBytes('\n')
		var o op
		// A last line cut short by a crash was never acknowledged.
		if err != nil || json.Unmarshal(line, &o) != nil {
			file.image = r.image()
			return file, nil
		}
		o.Expect = -1
		r.apply(o)
	}
}

func (s *sqliteStore) replica() *replica { return s.data }
func (s *sqliteStore) ready() error      { return nil }
func (s *sqliteStore) name() string      { return "sqlite" }

func (s *sqliteStore) write(_ context.Context, o op) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rev, err := s.data.apply(o)
	if err != nil {
		return 0, err
	}
	line, _ := json.Marshal(o)
	if _, err := s.wal.Write(append(line, '\n')); err != nil {
		return 0, err
	}
	if s.lines++; s.lines > walLines {
		return rev, s.fold()
	}
	return rev, nil
}

// fold writes the file whole and starts an empty log.
func (s *sqliteStore) fold() error {
	s.salt++
	data, err := json.Marshal(sqliteFile{s.salt, s.data.image()})
	if err != nil {
		return err
	}
	if err := writeFile(s.path, withFirstPage(data), 0o600); err != nil {
		return err
	}
	if s.wal != nil {
		s.wal.Close()
	}
	s.lines = 0
	if s.wal, err = os.OpenFile(s.path+"-wal", os.O_CREATE|os.O_TRUNC|os.O_APPEND|os.O_WRONLY, 0o600); err != nil {
		return err
	}
	_, err = s.wal.Write(walHeader(s.salt))
	return err
}

func (s *sqliteStore) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fold()
}
