// Package parquetfooter checks that the footer of a Parquet file can be decoded in bounded memory.
package parquetfooter

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go/encoding/thrift"
)

// Limits on the footer of a Parquet file, which the library decodes in one piece. Limiting its
// length is not enough, because a single byte can expand to a struct of several hundred bytes or to
// a stack frame.
const (
	MaxSize       = 16 << 20
	MaxRowGroups  = 2000
	maxStructs    = MaxRowGroups * 32 // total number of structs in lists; a row group of a report has 31
	maxValues     = MaxRowGroups * 1000
	maxListLength = 64 // applies to all lists except the list of row groups
	maxDepth      = 16

	rowGroupsField = 4 // field ID in FileMetaData; see parquet.thrift
)

// ErrLimit is returned for a footer that exceeds the limits.
var ErrLimit = errors.New("the footer exceeds the limits on its size and structure")

// Check scans the footer of a file of the given size without retaining it.
func Check(in io.ReaderAt, size int64) error {
	var end [8]byte
	size -= int64(len(end))
	if _, err := in.ReadAt(end[:], max(0, size)); err != nil || string(end[4:]) != "PAR1" {
		return io.ErrUnexpectedEOF
	}
	length := int64(binary.LittleEndian.Uint32(end[:4]))
	if length > min(size, MaxSize) {
		return ErrLimit
	}
	w := footerWalk{in: new(thrift.CompactProtocol).NewReader(bufio.NewReader(io.NewSectionReader(in, size-length, length)))}
	if err := w.fields(0); err != nil {
		return fmt.Errorf("read the footer: %w", err)
	}
	return nil
}

// footerWalk counts the values that decoding a footer would allocate.
type footerWalk struct {
	in              thrift.Reader
	structs, values int
}

func (w *footerWalk) fields(depth int) error {
	for id := int16(0); ; {
		f, err := w.in.ReadField()
		if err != nil || f.Type == thrift.STOP {
			return err
		}
		if f.Delta {
			f.ID += id
		}
		switch id = f.ID; {
		case f.Type == thrift.TRUE, f.Type == thrift.FALSE: // a boolean is encoded in its field type
		case f.Type == thrift.LIST && depth == 0 && id == rowGroupsField:
			err = w.list(depth+1, MaxRowGroups)
		default:
			err = w.value(f.Type, depth+1)
		}
		if err != nil {
			return err
		}
	}
}

func (w *footerWalk) list(depth int, longest int32) error {
	l, err := w.in.ReadList()
	if err != nil {
		return err
	}
	if l.Type == thrift.STRUCT {
		w.structs += int(l.Size)
	}
	if l.Size < 0 || l.Size > longest || w.structs > maxStructs {
		return ErrLimit
	}
	for range l.Size {
		if err := w.value(l.Type, depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (w *footerWalk) value(t thrift.Type, depth int) (err error) {
	if w.values++; w.values > maxValues || depth > maxDepth {
		return ErrLimit
	}
	switch t {
	case thrift.I8:
		_, err = w.in.ReadInt8()
	case thrift.I16, thrift.I32, thrift.I64:
		_, err = w.in.ReadInt64()
	case thrift.BINARY:
		_, err = w.in.ReadBytes()
	case thrift.LIST:
		err = w.list(depth, maxListLength)
	case thrift.STRUCT:
		err = w.fields(depth)
	default:
		err = ErrLimit
	}
	return err
}
