package plaintext

import (
	"bytes"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// DecodeBlock is Decode for the lines of a block, which has at most [BlockBytes] and ends with a line feed. It sets up
// to room records in an array, which are zero, and returns their number and the length of their lines.
//
// It stops before the first line that is not a whole record, and may have set fields of the next record then. So its
// caller handles errors, skipped lines and rows of several lines, with Decode.
func (d *CSVDecoder) DecodeBlock(block []byte, records unsafe.Pointer, room int) (n, used int) {
	if d.rows.comma >= utf8.RuneSelf || d.rows.trimSpaces || d.IsLineByLine {
		return 0, 0
	}
	comma, quote := byte(d.rows.comma), byte('"')
	if d.rows.quotes == NoQuotes {
		quote = comma
	}
	if d.stops == nil {
		d.stops = new(stopMemory)
	}
	stops, size, hasNulls := d.stops.find(block, comma, quote), d.record.Size(), len(d.options.Nulls) > 0

	for ; n < room; n++ {
		columns, last, hasQuotes := cutRow(block, used, stops, comma)
		next := int(stops[last]) + 1
		line, record := text.TrimEnd(block[used:next]), unsafe.Add(records, uintptr(n)*size)
		mayBeBlank := len(line) == 0 || line[0] <= ' ' || line[0] == comma || hasQuotes && d.IsEmptyRow(line)
		if columns != len(d.cells) || mayBeBlank || d.screens && !d.passes(line) {
			if !d.decodeOdd(line, record) {
				break
			}
			stops, used = stops[last+1:], next
			continue
		}

		stops[columns-1] = uint16(used + len(line))
		from := used
		for i, end := range stops[:columns] {
			if c := &d.cells[i]; c.set != nil {
				column, isQuoted := block[from:end], hasQuotes && block[from] == '"'
				if isQuoted {
					column = column[1 : len(column)-1]
				}
				// Few cells need the call of setText.
				mayBeMissing := c.mayLack && (len(column) == 0 || hasNulls)
				if (mayBeMissing || c.set(unsafe.Add(record, c.offset), column) != nil) &&
					c.setText(record, column, isQuoted) != nil {
					return n, used
				}
			}
			from = int(end) + 1
		}
		if d.assemble != nil {
			d.assemble(record)
		}
		stops, used = stops[last+1:], next
	}
	return n, used
}

// passes reports whether screen lets a line pass.
func (d *CSVDecoder) passes(line []byte) bool {
	ok, _ := d.screen(line)
	return ok
}

// decodeOdd decodes a line of a block that needs all of Decode, and reports whether it is a whole record.
func (d *CSVDecoder) decodeOdd(line []byte, record unsafe.Pointer) bool {
	if d.rows.multiLine && d.EndsInQuotes(line, false) { // with lazy quotes, Decode may take such a line
		return false
	}
	if d.OnEmptyRow != nil && d.IsEmptyRow(line) { // only the caller knows the place of the line
		return false
	}
	ok, err := d.Decode(line, record)
	return ok && err == nil
}

// cutRow moves the separators of the line at block[from:] to the beginning of its stops. It returns the number of
// columns, or 0 if the line has other quotes than pairs around whole columns. The line feed is at stops[last].
func cutRow(block []byte, from int, stops []uint16, comma byte) (columns, last int, hasQuotes bool) {
	for i := 0; ; i++ {
		at := stops[i]
		switch block[at] {
		case comma:
			stops[columns], columns, from = at, columns+1, int(at)+1
			continue
		case '\n':
			return columns + 1, i, hasQuotes
		}

		for i++; block[stops[i]] == comma; {
			i++
		}
		if after := stops[i] + 1; int(at) == from && block[stops[i]] == '"' &&
			(stops[i+1] == after || block[after] == '\r' && block[after+1] == '\n') {
			hasQuotes = true
			continue
		}
		for block[stops[i]] != '\n' {
			i++
		}
		return 0, i, true
	}
}

// DecodeBlock is like [CSVDecoder.DecodeBlock]. It stops before the first line that needs encoding/json.
func (d *JSON) DecodeBlock(block []byte, records unsafe.Pointer, room int) (n, used int) {
	for size := d.record.Size(); n < room && d.simple != nil; n++ {
		next := used + bytes.IndexByte(block[used:], '\n') + 1
		if !d.simple.decode(text.TrimEnd(block[used:next]), unsafe.Add(records, uintptr(n)*size)) {
			break
		}
		used = next
	}
	return n, used
}
