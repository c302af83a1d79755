package process

// MaxOpenFiles returns the maximum number of handles per process.
func MaxOpenFiles() int64 { return 1 << 24 }
