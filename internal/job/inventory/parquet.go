package inventory

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/bucketbrigade/brigade/internal/leaf/parquetfooter"
)

// Limits on a page of a Parquet file. One page and one dictionary of each used column are in memory
// at a time. Most writers aim at pages of 1 MiB.
const (
	maxPageSize   = 128 << 20 // in bytes, after decompression
	maxPageValues = 16 << 20
	maxPageHeader = 64 << 10 // in bytes
)

var errLargePage = fmt.Errorf("a page is larger than %d MiB or has more than %d values", maxPageSize>>20, maxPageValues)

// readParquet passes the rows of a Parquet inventory to add. Its keys are not URL-encoded.
func readParquet(ctx context.Context, in io.ReaderAt, size int64, add func(row) error) (err error) {
	defer func() {
		if p := recover(); p != nil { // The library panics on some malformed files.
			err = corrupt(p)
		}
	}()
	if err := parquetfooter.Check(in, size); err != nil {
		return corrupt(err)
	}
	unzstd, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxPageSize))
	if err != nil {
		return fmt.Errorf("create zstd decoder: %w", err)
	}
	defer unzstd.Close()
	file, err := parquet.OpenFile(in, size, parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true), parquet.FileCompressionCodecs(
		limitedCodec{&parquet.Snappy, unsnappy}, limitedCodec{&parquet.Gzip, gunzip},
		limitedCodec{&parquet.Zstd, func(dst, src []byte) ([]byte, error) { return unzstd.DecodeAll(src, dst[:0]) }},
	))
	if err != nil {
		return corrupt(err)
	}
	var names []string
	for _, path := range file.Schema().Columns() {
		names = append(names, strings.Join(path, "."))
	}
	columns := layoutOf(names...)
	if !columns.has(colKey) {
		return invalid("the Parquet file has no key column; expected a bucket inventory")
	}
	for i, group := range file.RowGroups() {
		if err := checkChunks(in, &file.Metadata().RowGroups[i], &columns); err != nil {
			return corrupt(err)
		}
		if err := readGroup(ctx, group, &columns, len(names), add); err != nil {
			return err
		}
	}
	return nil
}

func corrupt(cause any) error { return invalid("cannot read the Parquet file: %v", cause) }

// readGroup reads the used columns of a row group, which has the given number of columns.
func readGroup(ctx context.Context, group parquet.RowGroup, columns *layout, width int, add func(row) error) error {
	readers := map[int]parquet.ColumnChunkValueReader{}
	for _, i := range columns {
		if i < 0 {
			continue
		}
		chunk := group.ColumnChunks()[i]
		if chunk.NumValues() != group.NumRows() {
			return corrupt("a column does not have one value per row")
		}
		readers[i] = parquet.NewColumnChunkValueReader(chunk)
	}
	defer func() {
		for _, r := range readers {
			_ = r.Close() // It only releases memory.
		}
	}()
	cells, value := make([]string, width), make([]parquet.Value, 1)
	for range group.NumRows() {
		for _, i := range columns {
			if i < 0 {
				continue
			}
			if n, err := readers[i].ReadValues(value); n == 0 {
				return corrupt(err)
			}
			cells[i] = cellOf(value[0])
		}
		r, err := columns.row(cells)
		if err == nil {
			err = add(r)
		}
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// cellOf formats a value as in a CSV file.
func cellOf(v parquet.Value) string {
	switch {
	case v.IsNull():
		return ""
	case v.Kind() == parquet.Boolean:
		return strconv.FormatBool(v.Boolean())
	case v.Kind() == parquet.ByteArray:
		return string(v.ByteArray())
	}
	return v.String()
}

// checkChunks validates the page headers of the used columns, because the library allocates the
// sizes that they declare.
func checkChunks(in io.ReaderAt, group *format.RowGroup, columns *layout) error {
	for _, i := range columns {
		if i < 0 || group.NumRows == 0 {
			continue
		}
		c := &group.Columns[i].MetaData
		switch c.Codec {
		case format.Uncompressed, format.Snappy, format.Gzip, format.Zstd:
		default:
			return fmt.Errorf("the compression %s is not supported; expected Snappy, gzip or zstd", c.Codec)
		}
		start := c.DataPageOffset
		if c.DictionaryPageOffset != 0 {
			start = c.DictionaryPageOffset
		}
		if err := checkPages(in, start, start+c.TotalCompressedSize); err != nil {
			return err
		}
	}
	return nil
}

func checkPages(in io.ReaderAt, at, end int64) error {
	buffered := bufio.NewReader(nil)
	for at < end {
		section := io.NewSectionReader(in, at, maxPageHeader)
		buffered.Reset(section)
		var page format.PageHeader
		if err := thrift.NewDecoder(new(thrift.CompactProtocol).NewReader(buffered)).Decode(&page); err != nil {
			return fmt.Errorf("read page header: %w", err)
		}
		read, err := section.Seek(0, io.SeekCurrent)
		if err != nil {
			return fmt.Errorf("read page header: %w", err)
		}
		values := max(page.DataPageHeader.V.NumValues, page.DataPageHeaderV2.V.NumValues, page.DictionaryPageHeader.V.NumValues)
		if page.CompressedPageSize < 0 || max(page.CompressedPageSize, page.UncompressedPageSize) > maxPageSize || values > maxPageValues {
			return errLargePage
		}
		at += read - int64(buffered.Buffered()) + int64(page.CompressedPageSize)
	}
	return nil
}

// limitedCodec is a codec whose function decode fails if a page exceeds maxPageSize.
type limitedCodec struct {
	compress.Codec
	decode func(dst, src []byte) ([]byte, error)
}

// Decode implements compress.Codec.
func (c limitedCodec) Decode(dst, src []byte) ([]byte, error) { return c.decode(dst, src) }

func unsnappy(dst, src []byte) ([]byte, error) {
	if size, err := snappy.DecodedLen(src); err == nil && size > maxPageSize {
		return nil, errLargePage
	}
	return snappy.Decode(dst[:cap(dst)], src)
}

func gunzip(dst, src []byte) ([]byte, error) {
	z, err := gzip.NewReader(bytes.NewReader(src))
	if err != nil {
		return nil, err
	}
	out := bytes.NewBuffer(dst[:0])
	size, err := out.ReadFrom(io.LimitReader(z, maxPageSize+1))
	if size > maxPageSize {
		return nil, errLargePage
	}
	return out.Bytes(), err
}
