package limit

// Load describes the machine's recent load. Values that the operating system does not report are 0.
type Load struct {
	Cores   int     // the number of cores that the process may use
	Running float64 // the average number of the process's threads that were running
	Demand  float64 // the average number that were running or waiting for a core
	Machine float64 // the fraction of all cores' time that was not idle
	Link    float64 // bytes per second on a saturated network interface; 0 if none is saturated
}

// Share returns the fraction of its cores that the process demands.
func (l Load) Share() float64 { return l.Demand / float64(max(l.Cores, 1)) }

// Starved reports whether the process demands nearly all of its cores, or more.
func (l Load) Starved() bool { return l.Share() >= 0.8 }

// CPUBound reports whether the process would be faster with more CPU. On a busy machine even mostly
// idle threads wait for cores, so the process must also have used a substantial share of them.
func (l Load) CPUBound() bool { return l.Starved() && l.Running >= 0.35*float64(l.Cores) }

// saturated reports whether the machine has almost no idle CPU time, and this process is one of the
// causes.
func (l Load) saturated() bool { return l.Machine >= 0.9 && l.Running >= 0.2*float64(l.Cores) }

// Busy reports whether latencies measured now may be caused by this machine rather than by a store.
func (l Load) Busy() bool { return l.Share() >= 0.6 || l.Machine >= 0.6 }
