package deploy

import (
	"crypto/sha256"
	"debug/elf"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// program is a Brigade binary for one operating system and architecture.
type program struct {
	system, processor string
	file
}

// loadPrograms returns the named binaries, followed by the running one.
func loadPrograms(named []string) (all []program, err error) {
	for _, name := range named {
		p, err := openProgram(name)
		if err != nil {
			return nil, exitcode.BadFlag("program", "%w", err)
		}
		p.system, p.processor = "linux", elfProcessor(name)
		if p.processor == "" {
			return nil, exitcode.BadFlag("program", "%s is not a Linux binary for amd64 or arm64", name)
		}
		all = append(all, p)
	}
	own, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("locate the brigade executable: %w", err)
	}
	p, err := openProgram(own)
	p.system, p.processor = runtime.GOOS, runtime.GOARCH
	return append(all, p), err
}

// openProgram reads a binary to compute its size and checksum.
func openProgram(name string) (program, error) {
	open := func() (io.ReadCloser, error) { return os.Open(name) }
	f, err := open()
	if err != nil {
		return program{}, fmt.Errorf("open program: %w", err)
	}
	defer f.Close()
	sum := sha256.New()
	size, err := io.Copy(sum, f)
	if err != nil {
		return program{}, fmt.Errorf("read program: %w", err)
	}
	return program{file: file{mode: "755", sum: hex.EncodeToString(sum.Sum(nil)), size: size, open: open}}, nil
}

// elfProcessor returns the GOARCH of an ELF binary, or "" if the file is not one for a supported
// architecture.
func elfProcessor(name string) string {
	f, err := elf.Open(name)
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }()
	return map[elf.Machine]string{elf.EM_X86_64: "amd64", elf.EM_AARCH64: "arm64"}[f.Machine]
}

// programFor selects the binary that matches the host's platform.
func programFor(h *host, all []program) (file, error) {
	i := slices.IndexFunc(all, func(p program) bool { return p.system == h.system && p.processor == h.processor })
	if i >= 0 {
		f := all[i].file
		f.path = h.program
		return f, nil
	}
	kinds := make([]string, len(all))
	for i, p := range all {
		kinds[i] = p.system + "/" + p.processor
	}
	return file{}, fmt.Errorf("the host is %s/%s, but this program is built for %s; use --program to supply a Brigade binary for the host",
		h.system, h.processor, strings.Join(kinds, ", "))
}
