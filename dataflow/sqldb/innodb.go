package sqldb

import (
	"cmp"
	"fmt"
	"slices"
)

// The limits that do not depend on the server.
const (
	mostPrecision, mostScale = 65, 30 // of DECIMAL
	mostColumns              = 1017
	mostRowBytes             = 65_535 // a LONGTEXT, LONGBLOB or JSON counts as pointerBytes
	pointerBytes             = 12

	mostInlineBytes  = 255 // InnoDB never moves a value of a column up to this size off its page
	shortValueBytes  = 41  // nor a value up to this size, with its length
	rowHeaderBytes   = 26  // with the ID of a row that has no key
	bytesOfCharacter = 4   // in utf8mb4
)

// leastKeyBytes is the share of a key for a text without a length, below which declared lengths are cut.
const leastKeyBytes = 64 * bytesOfCharacter

// innoDB has the limits of a server's tables.
type innoDB struct {
	pageBytes    int
	mostKeyParts int
	offPageBytes int // the size that CREATE TABLE assumes for a column whose values may leave the page
}

// mostKeyBytes is 3,072 with the default size of pages.
func (db innoDB) mostKeyBytes() int { return min(db.pageBytes, 16<<10) * 3 / 16 }

// mostRecordBytes is the part of a row that may stay in a page, which must hold two.
func (db innoDB) mostRecordBytes() int { return min(db.pageBytes, 32<<10)/2 - 67 }

// decimalInMySQL returns the smallest DECIMAL for all values of a type, or else the closest one.
func decimalInMySQL(t dataType) (precision, scale int) {
	if t.size == 0 {
		return mostPrecision, mostScale
	}
	scale = min(max(t.scale, 0), mostScale)
	return min(max(t.size-t.scale, 0)+scale, mostPrecision), scale
}

// fit changes the lengths of columns so that the server takes their table. The key columns come first.
// The warnings name the columns that cannot hold all values of their declared types.
func (db innoDB) fit(columns []draft, keys int) (warnings []string, _ error) {
	if keys > db.mostKeyParts {
		return nil, fmt.Errorf("its key has %d columns, and the server allows %d; join column %s and those after it "+
			"with an earlier one into one text", keys, db.mostKeyParts, columns[db.mostKeyParts].name)
	}
	declared := slices.Clone(columns)
	db.fitKey(columns[:keys])
	for i, c := range columns {
		precision, scale := decimalInMySQL(c.dataType)
		switch was := declared[i]; {
		case c.size < was.size:
			warnings = append(warnings, fmt.Sprintf("column %s gets the length %d instead of %d, because a key has at "+
				"most %d bytes; longer values are refused; for other lengths, declare them and drop the new table",
				c.name, c.size, was.size, db.mostKeyBytes()))
		case c.kind == decimal && c.size > 0 && (scale < c.scale || precision-scale < c.size-c.scale):
			warnings = append(warnings, fmt.Sprintf("column %s gets the type DECIMAL(%d,%d), because the server has "+
				"none for numeric(%d,%d); to keep all digits, write it as text",
				c.name, precision, scale, c.size, c.scale))
		}
	}
	return warnings, db.fitRow(columns)
}

// fitKey divides the bytes of a key among its texts and blobs. Declared lengths stay if they leave leastKeyBytes for
// each of the other columns. Otherwise the short ones stay, and the rest get equal shares.
func (db innoDB) fitKey(key []draft) {
	left, wanted := db.mostKeyBytes(), 0
	var flexible []*draft
	for i, c := range key {
		if c.unitBytes() == 0 {
			left -= c.fixedBytes()
			continue
		}
		flexible, wanted = append(flexible, &key[i]), wanted+cmp.Or(c.size*c.unitBytes(), leastKeyBytes)
	}
	hasRoom := wanted <= left

	const unlimited = 1 << 30
	slices.SortStableFunc(flexible, func(a, b *draft) int {
		return cmp.Compare(cmp.Or(a.size*a.unitBytes(), unlimited), cmp.Or(b.size*b.unitBytes(), unlimited))
	})
	for i, c := range flexible {
		share := left / (len(flexible) - i) / c.unitBytes()
		if c.size == 0 || !hasRoom && c.size > share {
			c.size = share
		}
		left -= c.size * c.unitBytes()
	}
}

// fitRow takes the lengths from texts and blobs outside the key, the longest first, until the row fits. Their types
// then hold any value, and keep it outside the row.
func (db innoDB) fitRow(columns []draft) error {
	drop := func(isExceeded func() bool, least, most int) {
		for isExceeded() {
			var longest *draft
			for i, c := range columns {
				if n := c.size * c.unitBytes(); !c.isKey && n > least && n <= most &&
					(longest == nil || n >= longest.size*longest.unitBytes()) {
					longest = &columns[i]
				}
			}
			if longest == nil {
				return
			}
			longest.size = 0
		}
	}
	drop(func() bool { return rowBytes(columns) > mostRowBytes }, pointerBytes, 1<<30)
	drop(func() bool { return recordBytes(columns, shortValueBytes) > db.mostRecordBytes() },
		db.offPageBytes, mostInlineBytes)

	for n := 1; n <= len(columns); n++ {
		if n > mostColumns || recordBytes(columns[:n], db.offPageBytes) > db.mostRecordBytes() {
			return fmt.Errorf("a row of the server has no room for column %s and those after it; write them to a "+
				"second table, or as one JSON value", columns[n-1].name)
		}
	}
	return nil
}

// rowBytes returns the size of a row as the server counts it for mostRowBytes.
func rowBytes(columns []draft) int {
	sum := rowHeaderBytes + (len(columns)+7)/8
	for _, c := range columns {
		switch {
		case c.unitBytes() == 0:
			sum += c.fixedBytes()
		case c.size == 0:
			sum += pointerBytes
		default:
			sum += c.size*c.unitBytes() + 2
		}
	}
	return sum
}

// recordBytes returns the most bytes of a row in its page, if a column that may leave the page takes offPage.
func recordBytes(columns []draft, offPage int) int {
	sum := rowHeaderBytes + (len(columns)+7)/8
	for _, c := range columns {
		switch n := c.size * c.unitBytes(); {
		case c.unitBytes() == 0:
			sum += c.fixedBytes()
		case n > 0 && n <= mostInlineBytes:
			sum += n + 1
		case c.isKey:
			sum += n + 2
		default:
			sum += offPage
		}
	}
	return sum
}

// unitBytes returns the bytes for each unit of the column's length, or 0 if it has no length.
func (c draft) unitBytes() int {
	switch {
	case c.isText():
		return bytesOfCharacter
	case c.kind == blob:
		return 1
	}
	return 0
}

// fixedBytes returns the size of a column that has no length.
func (c draft) fixedBytes() int {
	packed := func(digits int) int { return digits/9*4 + (digits%9+1)/2 }
	switch c.kind {
	case boolean:
		return 1
	case integer, unsigned:
		return c.size
	case decimal:
		precision, scale := decimalInMySQL(c.dataType)
		return packed(precision-scale) + packed(scale)
	case uuid:
		return 36
	case instant:
		return 5 + packed(c.size)
	case clock:
		return 3 + packed(c.size)
	case date:
		return 3
	}
	return 8
}
