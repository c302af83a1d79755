//go:build linux

package main

import (
	"fmt"
	"iter"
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
	for url, key := range t.urls() {
		fmt.Fprintf(&list, format, url, key)
	}
	path := filepath.Join(t.dir, "urls.txt")
	return path, os.WriteFile(path, []byte(list.String()), 0o600)
}

// urls yields each URL of the workload, with its key.
func (t *trial) urls() iter.Seq2[string, string] {
	if t.from == web {
		return webURLs(t.source, t.data)
	}
	return func(yield func(url, key string) bool) {
		for _, o := range t.data.objects {
			if !yield(t.source.Endpoint+"/"+t.source.Bucket+"/"+o.Key+"?X-Amz-Signature=none", o.Key) {
				return
			}
		}
	}
}

// download is like invoke. Both programs exit with 3 if a list has dead links, which is then no failure.
func (t *trial) download(args ...string) (command, error) {
	c, err := t.invoke(nil, args...)
	if t.from == web {
		c.args = append([]string{"sh", "-c", `"$@" || [ $? = 3 ]`, "sh"}, c.args...)
	}
	return c, err
}

func brigadeDownloadCommand(t *trial) (command, error) {
	list, err := t.writeURLList("%s\t%s\n")
	if err != nil {
		return command{}, err
	}
	return t.download("import", "--state-dir", t.stateDir(), "--yes", "--concurrency", urlConnections,
		"urllist:"+list, t.destination.Dir)
}

// aria2Command returns an aria2c command that does not allocate its files in advance, save control files or
// print its progress.
func aria2Command(t *trial) (command, error) {
	list, err := t.writeURLList("%s\n  out=%s\n")
	if err != nil {
		return command{}, err
	}
	return t.download("--no-conf", "--quiet", "--file-allocation=none", "--auto-save-interval=0",
		"--max-concurrent-downloads", urlConnections, "--dir", t.destination.Dir, "--input-file", list)
}
