package ossimport

import "github.com/bucketbrigade/brigade/conf"

// Machine is what sys.properties says that has a place in Brigade.
type Machine struct {
	Threads    int64 // files that are copied at once; 0: not said
	Throughput int64 // KB/s of each machine; 0: no limit
	RecordMD5  bool
	Notes      []conf.Note
}

// ReadMachine reads sys.properties.
func ReadMachine(name string, data []byte) (Machine, error) {
	r, err := conf.NewForeignReader(Tool, name, data, MachineKeys())
	if err != nil {
		return Machine{}, err
	}
	m := Machine{
		Threads:   r.Count("workerTaskThreadNum", 0),
		RecordMD5: r.Bool("workerRecordMd5", false),
	}
	if n := r.Count("workerMaxThroughput(KB/s)", 0); n < noLimit {
		m.Throughput = n
	}
	f, err := r.Done()
	if err != nil {
		return Machine{}, err
	}
	m.Notes = f.Notes
	return m, nil
}
