package report

import (
	"errors"
	"io"

	"github.com/bucketbrigade/brigade/internal/leaf/parquetfooter"
)

// checkFooter returns an error if the footer exceeds the limits that every real report meets.
func checkFooter(in io.ReaderAt, size int64) error {
	err := parquetfooter.Check(in, size)
	if errors.Is(err, parquetfooter.ErrLimit) {
		return errForeignFile
	}
	return err
}
