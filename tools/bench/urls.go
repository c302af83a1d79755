//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// urlConnections is the number of connections with which every program downloads a list of URLs.
const urlConnections = "64"

// writeURLList writes a file with an entry for each object, and returns its path. format has placeholders for
// the URL and the key.
func (t *trial) writeURLList(format string) (string, error) {
	var list strings.Builder
	for _, o := range t.data.objects {
		url := t.source.Endpoint + "/" + t.source.Bucket + "/" + o.Key + "?X-Amz-Signature=none"
		fmt.Fprintf(&list, format, url, o.Key)
	}
	path := filepath.Join(t.dir, "urls.txt")
	return path, os.WriteFile(path, []byte(list.String()), 0o600)
}

func brigadeDownloadCommand(t *trial) (command, error) {
	list, err := t.writeURLList("%s\t%s\n")
	if err != nil {
		return command{}, err
	}
	return t.invoke(nil, "import", "--state-dir", t.stateDir(), "--yes", "--concurrency", urlConnections,
		"urllist:"+list, t.destination.Dir)
}

// aria2Command returns an aria2c command that does not allocate its files in advance, save control files or
// print its progress.
func aria2Command(t *trial) (command, error) {
	list, err := t.writeURLList("%s\n  out=%s\n")
	if err != nil {
		return command{}, err
	}
	return t.invoke(nil, "--no-conf", "--quiet", "--file-allocation=none", "--auto-save-interval=0",
		"--max-concurrent-downloads", urlConnections, "--dir", t.destination.Dir, "--input-file", list)
}
