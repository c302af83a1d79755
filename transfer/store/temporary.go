package store

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

// Temporary files are called ".brigade-NONCE-TASK.COUNTER.tmp", beside the objects that they become: the nonce is that of the job.
const (
	TempPrefix = ".brigade-"
	TempSuffix = ".tmp"
)

const nonceDigits = 32

// TempSweeper is a Destination that keeps temporary files beside its objects and finds them wherever they are.
type TempSweeper interface {
	// SweepTemp removes all temporary files of this job's nonce, whatever task they are of. Nobody may be writing under that nonce.
	SweepTemp(ctx context.Context) error
}

// IsTemporary reports whether a key is that of a temporary file, of any job. Where one was left by a crash, and perhaps copied on since, it is
// no object that anybody wants.
func IsTemporary(key string) bool {
	if !strings.HasSuffix(key, TempSuffix) {
		return false
	}
	name := key[strings.LastIndexByte(key, '/')+1:]
	rest, ok := strings.CutPrefix(strings.TrimSuffix(name, TempSuffix), TempPrefix)
	nonce, rest, cut := strings.Cut(rest, "-")
	task, counter, whole := strings.Cut(rest, ".")
	if !ok || !cut || !whole || len(nonce) != nonceDigits || !isNumber(task) || !isNumber(counter) {
		return false
	}
	_, err := hex.DecodeString(nonce)
	return err == nil
}

func isNumber(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// ProbePrefix begins the name of the temporary object that a job writes into a folder of its destination, to see whether it shows at the source.
func ProbePrefix(nonce, folder string) string {
	sum := sha256.Sum256([]byte("probe " + nonce + " " + folder))
	return fmt.Sprintf("%s%x-", TempPrefix, sum[:16])
}
