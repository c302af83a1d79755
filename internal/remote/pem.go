package remote

import (
	"errors"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ReadPEM returns the contents of a file of certificates or of a private key.
func ReadPEM(path string) (string, error) {
	if strings.Contains(path, "-----BEGIN") {
		return "", errors.New("expected the name of a file, not its contents")
	}
	data, err := fsutil.ReadLimited(path, store.MaxPEM)
	if err != nil {
		return "", err
	}
	if len(data) == 0 {
		return "", fmt.Errorf("%s is empty", path)
	}
	return string(fsutil.Text(data)), nil
}
