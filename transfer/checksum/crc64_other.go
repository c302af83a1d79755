//go:build !amd64 || purego

package checksum

import "github.com/minio/crc64nvme"

func updateCRC64(crc uint64, p []byte) uint64 { return crc64nvme.Update(crc, p) }
