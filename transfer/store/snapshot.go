package store

// Snapshotter is a Source that can read a small object and confirm that it did not change, with less
// work than Open, Read and Stat would take.
type Snapshotter interface {
	// Snapshot fills content with the whole object, and describes it as Open would. The description
	// held both before and after the read.
	//
	// The result ok is false if the object has another size or has changed, and in any other unusual
	// case, including errors. The caller must then ignore content and use Open.
	Snapshot(key string, content []byte) (o Object, ok bool)
}
