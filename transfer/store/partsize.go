package store

import "strconv"

// PreferredPartSize returns the part size in bytes that a store's location or vendor asks for, or 0.
func PreferredPartSize(d any) int64 {
	if uploader, ok := d.(interface{ PreferredPartSize() int64 }); ok {
		return uploader.PreferredPartSize()
	}
	return 0
}

// PartSizeText formats a part size exactly, as a value for an option.
func PartSizeText(size int64) string {
	if size%(1<<20) == 0 {
		return strconv.FormatInt(size>>20, 10) + "MiB"
	}
	return strconv.FormatInt(size, 10)
}
