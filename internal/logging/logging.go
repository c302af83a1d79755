// Package logging opens the log of a node or of a local command.
package logging

import (
	"fmt"
	"io"
	"log/slog"
	"os"

	"gopkg.in/natefinch/lumberjack.v2"
)

// SizeUnit is the granularity of Config.MaxSize, in bytes.
const SizeUnit = 1 << 20

// Config describes a log.
type Config struct {
	Level slog.Level
	JSON  bool   // write one JSON object per line, instead of name=value pairs
	File  string // the file to append to; "" for standard error
	// MaxSize is the size in bytes at which the file is rotated. Zero disables rotation.
	MaxSize  int64
	MaxFiles int // the number of files to keep, including the current one
	// Lazy creates the file on the first write, because its directory may not exist yet. It requires
	// MaxSize.
	Lazy bool
	// ReplaceAttr is passed to slog.HandlerOptions. It may be nil.
	ReplaceAttr func(groups []string, a slog.Attr) slog.Attr
}

// Log is an open log.
type Log struct {
	Logger *slog.Logger
	Level  *slog.LevelVar // may be changed while the log is in use
	// File is nil if the log goes to standard error. If the log is rotated, the next write after
	// Close opens the file again by name.
	File io.Closer
}

// Open opens a log. A new file is readable only by its owner. The file is opened at once, so that a
// problem is reported here rather than lost on the first write.
func Open(cfg Config, stderr io.Writer) (*Log, error) {
	l := &Log{Level: new(slog.LevelVar)}
	l.Level.Set(cfg.Level)
	to := stderr
	if cfg.File != "" {
		file, err := openFile(cfg)
		if err != nil {
			return nil, fmt.Errorf("open the log file: %w; check --log-file", err)
		}
		to, l.File = file, file
	}
	options := &slog.HandlerOptions{Level: l.Level, ReplaceAttr: cfg.replaceAttr}
	if cfg.JSON {
		l.Logger = slog.New(slog.NewJSONHandler(to, options))
	} else {
		l.Logger = slog.New(slog.NewTextHandler(to, options))
	}
	return l, nil
}

func (cfg Config) replaceAttr(groups []string, a slog.Attr) slog.Attr {
	if cfg.ReplaceAttr != nil {
		a = cfg.ReplaceAttr(groups, a)
	}
	return hideFollower(a)
}

func openFile(cfg Config) (io.WriteCloser, error) {
	rotated := &lumberjack.Logger{Filename: cfg.File, MaxSize: int(cfg.MaxSize / SizeUnit), MaxBackups: cfg.MaxFiles - 1}
	if cfg.Lazy {
		return rotated, nil
	}
	f, err := os.OpenFile(cfg.File, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil || cfg.MaxSize == 0 {
		return f, err
	}
	return rotated, f.Close()
}

// MakePrivate removes the permissions of the group and of others from a regular file. It leaves
// devices and symbolic links such as /dev/stderr alone.
func MakePrivate(name string) error {
	info, err := os.Lstat(name)
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o077 == 0 {
		return err
	}
	return os.Chmod(name, info.Mode().Perm()&^0o077)
}
