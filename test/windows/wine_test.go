//go:build integration && nightly

package windows_test

import (
	"bytes"
	"debug/pe"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// winePrefix is a private Windows installation, with its own server and drive C.
type winePrefix struct {
	dir string
	env []string
}

// startWine creates a prefix in dir. The caller must call stop, even after an error.
func startWine(dir string, env []string) (*winePrefix, error) {
	w := &winePrefix{dir: dir, env: append(env,
		"WINEPREFIX="+dir, "WINEDEBUG=-all", "HOME="+dir, "DISPLAY=", "WAYLAND_DISPLAY=",
		"LC_ALL=C.UTF-8", // the encoding of file names
		// Wine must not download Mono and Gecko, or add entries to the user's menus.
		"WINEDLLOVERRIDES=mscoree,mshtml,winemenubuilder.exe=",
	)}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return w, err
	}
	// The server outlives each command by two minutes, so that Windows boots only once.
	if err := w.run("wineserver", "--persistent=120"); err != nil {
		return w, err
	}
	if err := w.run("wine", "wineboot", "--init"); err != nil {
		return w, err
	}
	// Go needs this library, which Wine 8.0 lacks.
	dll := filepath.Join(w.driveC(), "windows", "system32", "bcryptprimitives.dll")
	if _, err := os.Stat(dll); err == nil {
		return w, nil
	}
	return w, os.WriteFile(dll, forwardingDLL("ProcessPrng", "advapi32.SystemFunction036"), 0o644)
}

func (w *winePrefix) driveC() string { return filepath.Join(w.dir, "drive_c") }

// run discards a command's output, because the background processes of Wine would keep a pipe open.
func (w *winePrefix) run(name string, args ...string) error {
	cmd := exec.Command(name, args...)
	cmd.Env = w.env
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%v: %w", cmd.Args, err)
	}
	return nil
}

// stop ends the processes of this prefix.
func (w *winePrefix) stop() error {
	return errors.Join(w.run("wineserver", "--kill"), w.run("wineserver", "--wait"))
}

// forwardingDLL returns a library whose only export is an alias of target, which has the form
// LIBRARY.FUNCTION. Such a library has no code, so it needs no compiler
// (https://learn.microsoft.com/windows/win32/debug/pe-format#export-address-table).
func forwardingDLL(name, target string) []byte {
	const (
		page     = 0x1000       // the size of the headers, and the address and size of the only section
		tables   = page + 40    // the address after the export directory
		nameAddr = tables + 3*4 // the address after its three tables, which have one entry each
	)
	var image bytes.Buffer
	write := func(values ...any) {
		for _, v := range values {
			_ = binary.Write(&image, binary.LittleEndian, v) // all values have a fixed size
		}
	}
	header := pe.OptionalHeader64{
		Magic: 0x20b, ImageBase: 0x180000000, SectionAlignment: page, FileAlignment: page,
		MajorSubsystemVersion: 6, SizeOfImage: 2 * page, SizeOfHeaders: page,
		Subsystem: pe.IMAGE_SUBSYSTEM_WINDOWS_CUI, NumberOfRvaAndSizes: 16,
		DllCharacteristics: pe.IMAGE_DLLCHARACTERISTICS_DYNAMIC_BASE | pe.IMAGE_DLLCHARACTERISTICS_NX_COMPAT,
	}
	header.DataDirectory[pe.IMAGE_DIRECTORY_ENTRY_EXPORT] = pe.DataDirectory{VirtualAddress: page, Size: page}
	write([60]byte{'M', 'Z'}, uint32(64), []byte("PE\x00\x00"))
	write(pe.FileHeader{
		Machine: pe.IMAGE_FILE_MACHINE_AMD64, NumberOfSections: 1, SizeOfOptionalHeader: uint16(binary.Size(header)),
		Characteristics: pe.IMAGE_FILE_EXECUTABLE_IMAGE | pe.IMAGE_FILE_LARGE_ADDRESS_AWARE | pe.IMAGE_FILE_DLL,
	}, header, pe.SectionHeader32{
		Name: [8]byte{'.', 'e', 'd', 'a', 't', 'a'}, VirtualSize: page, VirtualAddress: page,
		SizeOfRawData: page, PointerToRawData: page,
		Characteristics: pe.IMAGE_SCN_CNT_INITIALIZED_DATA | pe.IMAGE_SCN_MEM_READ,
	})
	write(make([]byte, page-image.Len()))
	write(struct {
		Flags, Time, Version, Name, FirstOrdinal, Functions, Names uint32
		AddressTable, NameTable, OrdinalTable                      uint32
	}{
		Name: nameAddr, FirstOrdinal: 1, Functions: 1, Names: 1,
		AddressTable: tables, NameTable: tables + 4, OrdinalTable: tables + 8,
	})
	write([]uint32{uint32(nameAddr + len(name) + 1), nameAddr, 0}, []byte(name+"\x00"+target+"\x00"))
	write(make([]byte, 2*page-image.Len()))
	return image.Bytes()
}
