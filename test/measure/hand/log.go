package main

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/flyball-stream/flyball/examples/nexmark/event"
)

// A log is the file with the checkpoints of a worker. Each has a header with its length and checksum. A checkpoint is
// complete once the logs of both workers have it.
type log struct {
	file    *os.File
	size    int64
	sum     uint32 // of the checkpoint that is being written
	buffer  []byte
	syncing sync.WaitGroup
	err     error // the first; later checkpoints cannot be restored
}

const headerSize = 12

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// openLogs opens or creates the logs in a directory. It returns their complete checkpoints and cuts off the rest.
func openLogs(dir string) (logs [workers]*log, saved [workers][][]byte, err error) {
	for id := range logs {
		logs[id] = &log{}
		saved[id] = logs[id].open(filepath.Join(dir, fmt.Sprint("worker-", id)))
	}
	logs[0].fail(syncDir(dir))
	if logs[0].err != nil || logs[1].err != nil {
		return logs, saved, errors.Join(logs[0].close(), logs[1].close())
	}
	complete := min(len(saved[0]), len(saved[1]))
	for id, l := range logs {
		saved[id] = saved[id][:complete]
		for _, data := range saved[id] {
			l.size += headerSize + int64(len(data))
		}
		l.fail(l.file.Truncate(l.size))
	}
	return logs, saved, nil
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// open opens the file, and returns its checkpoints up to the first that was not written completely.
func (l *log) open(path string) (saved [][]byte) {
	if l.file, l.err = os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o666); l.err != nil {
		return nil
	}
	rest, err := io.ReadAll(l.file)
	for l.fail(err); len(rest) > headerSize; {
		n, sum := binary.LittleEndian.Uint64(rest), binary.LittleEndian.Uint32(rest[8:])
		if rest = rest[headerSize:]; n == 0 || n > uint64(len(rest)) || crc32.Checksum(rest[:n], castagnoli) != sum {
			break
		}
		saved, rest = append(saved, rest[:n]), rest[n:]
	}
	return saved
}

// append writes a checkpoint, and syncs it in the background.
func (l *log) append(save func(*coder)) {
	l.syncing.Wait()
	start, c := l.size, coder{data: l.buffer, log: l}
	l.size, l.sum = start+headerSize, 0
	save(&c)
	l.buffer = l.write(c.data)

	header := binary.LittleEndian.AppendUint64(nil, uint64(l.size-start-headerSize))
	_, err := l.file.WriteAt(binary.LittleEndian.AppendUint32(header, l.sum), start)
	l.fail(err)
	l.syncing.Go(func() { l.fail(l.file.Sync()) })
}

// write adds data to the current checkpoint, and returns the emptied slice.
func (l *log) write(data []byte) []byte {
	_, err := l.file.WriteAt(data, l.size)
	l.fail(err)
	l.size, l.sum = l.size+int64(len(data)), crc32.Update(l.sum, castagnoli, data)
	return data[:0]
}

func (l *log) fail(err error) { l.err = cmp.Or(l.err, err) }

// close waits for the last sync, and returns the first error of the log.
func (l *log) close() error {
	l.syncing.Wait()
	return cmp.Or(l.err, l.file.Close())
}

// A coder saves or loads the variables that it is given, so that one function describes a state for both.
type coder struct {
	data []byte
	log  *log // nil if the coder loads
}

func (c *coder) loads() bool { return c.log == nil }

func (c *coder) ints(all ...*int64) {
	data := c.data
	if c.loads() {
		for _, p := range all {
			*p, data = int64(binary.LittleEndian.Uint64(data)), data[8:]
		}
	} else {
		for _, p := range all {
			data = binary.LittleEndian.AppendUint64(data, uint64(*p))
		}
		if len(data) >= 256<<10 {
			data = c.log.write(data)
		}
	}
	c.data = data
}

func (c *coder) texts(all ...*string) {
	data := c.data
	for _, p := range all {
		if c.loads() {
			n, size := binary.Uvarint(data)
			*p, data = string(data[size:][:n]), data[size:][n:]
		} else {
			data = append(binary.AppendUvarint(data, uint64(len(*p))), *p...)
		}
	}
	c.data = data
}

// length saves n and returns it, or returns the length that it loads.
func (c *coder) length(n int) int {
	v := int64(n)
	c.ints(&v)
	return int(v)
}

func (c *coder) bid(b *event.Bid) {
	c.ints(&b.Auction, &b.Bidder, &b.Price, (*int64)(&b.DateTime))
	c.texts(&b.Channel, &b.URL, &b.Extra)
}

// auction codes an auction that may be nil, and never changes once it is there.
func (c *coder) auction(p **event.Auction) {
	n := 0
	if *p != nil {
		n = 1
	}
	if c.length(n) == 0 {
		return
	}
	if c.loads() {
		*p = new(event.Auction)
	}
	a := *p
	c.ints(&a.ID, &a.InitialBid, &a.Reserve, (*int64)(&a.DateTime), (*int64)(&a.Expires), &a.Seller, &a.Category)
	c.texts(&a.ItemName, &a.Description, &a.Extra)
}

// codeList codes a slice. Loading replaces its elements.
func codeList[E any](c *coder, list *[]E, element func(*coder, *E)) {
	if n := c.length(len(*list)); c.loads() {
		*list = make([]E, n)
	}
	for i := range *list {
		element(c, &(*list)[i])
	}
}

// codeMap codes a map. Loading replaces its entries.
func codeMap[V any](c *coder, m *map[int64]V, value func(*coder, *V)) {
	var key int64
	var v, zero V
	if n := c.length(len(*m)); c.loads() {
		*m = make(map[int64]V, n)
		for range n {
			c.ints(&key)
			value(c, &v)
			(*m)[key], v = v, zero
		}
		return
	}
	for key, v = range *m {
		c.ints(&key)
		value(c, &v)
	}
}
