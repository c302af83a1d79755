package foreign

import (
	"strconv"

	"github.com/bucketbrigade/brigade/conf"
)

// The ranges of the S3 options part_size and max_parts.
const (
	minPartSize, maxPartSize = 5 << 20, 5 << 30 // bytes
	maxParts                 = 10000
)

// translateChunkSize translates the part size. An unusable one does not make the remote unusable.
func translateChunkSize(t *translation) {
	text := t.text("chunk_size")
	if text == "" {
		return
	}
	size, err := conf.ParseRcloneSize(text)
	if err != nil || size < minPartSize || size > maxPartSize {
		t.warnf("chunk_size", "chunk_size is not imported: expected a size from 5M to 5G")
		return
	}
	t.option("part_size", conf.SizeText(size))
}

// translateMaxUploadParts translates the maximum number of parts.
func translateMaxUploadParts(t *translation) {
	text := t.text("max_upload_parts")
	if text == "" {
		return
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > maxParts {
		t.warnf("max_upload_parts", "max_upload_parts is not imported: expected a number from 1 to %d", maxParts)
		return
	}
	t.option("max_parts", strconv.Itoa(n))
}
