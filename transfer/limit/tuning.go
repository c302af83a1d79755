package limit

import "time"

// Tuning holds the thresholds that determine how an object is copied. Sizes are in bytes.
type Tuning struct {
	BufferedMax  int64 // objects up to this size are buffered in memory
	MultipartMin int64 // objects of at least this size are copied in parts
	PartSize     int64 // the smallest part size used if neither the job nor the source determines it
	PartUnit     int64 // part sizes are rounded up to a multiple of this
	PartMin      int64 // the smallest source part size that is reused, so that multipart ETags match
	PartMax      int64 // the largest source part size that is reused
	StreamBuffer int   // the number of bytes read from the source at a time
	// PartPatience is how long a part waits for a buffer. A buffered part can send its checksum in
	// advance, so the cheapest checksum is enough. A longer wait means that the network is the
	// bottleneck, not this machine. The part is then streamed, which allows more parts in flight,
	// and no part waits for the next PartRest. Zero means that parts are always streamed. The wait
	// is longer while the processors are saturated; see BufferPool.waitPart.
	PartPatience time.Duration
	PartRest     time.Duration
	// SplitWorth is the least amount of work, in bytes, that a copy task hands off if the leader does
	// not say how much. Each object counts as its size plus a fixed cost for its requests. Zero means
	// no minimum.
	SplitWorth int64
	// ScanPiece is the least time that a piece of a split scan of files is expected to take. Zero means no
	// minimum.
	ScanPiece time.Duration
	// LocalScans is the number of running scans beyond which a scan that reads only local disks is not
	// split. Zero means no limit, as in a cluster, where other nodes may take the pieces.
	LocalScans int
	// FirstCuts is the number of tasks, from 1 to 8, that the first page of a pass is divided into,
	// so that all nodes can start copying immediately.
	FirstCuts int
	// ShareMin is the number of bytes of an object that must remain to be sent before its parts are
	// shared with other nodes. Zero disables sharing. SharePiece is the number of bytes that one
	// node must have left for that. By default the leader decides, from the time that they would take.
	ShareMin   int64
	SharePiece int64
	// WholeMax is the largest multipart object that is checked against a whole-object checksum if
	// the source has no other kind. S3, OSS and COS have such a checksum for objects uploaded in a
	// single request, which are at most 5 GiB. Zero means no limit.
	WholeMax int64
}

// DefaultTuning returns the sizes used in production.
func DefaultTuning() Tuning {
	return Tuning{BufferedMax: 4 << 20, MultipartMin: 64 << 20, PartSize: 16 << 20, PartUnit: 1 << 20,
		PartMin: 5 << 20, PartMax: 256 << 20, StreamBuffer: 256 << 10,
		PartPatience: 3 * time.Second, PartRest: time.Minute, SplitWorth: 2 << 20, FirstCuts: 8, ShareMin: 1,
		WholeMax: 16 << 30, ScanPiece: 500 * time.Millisecond}
}
