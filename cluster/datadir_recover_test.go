package cluster

// ClusterID implements Renamer.
func (f *founded) ClusterID() string { return f.id() }

// Rename implements Renamer.
func (f *founded) Rename(id string) error {
	f.entries = append([]string{foundPrefix + id}, f.commands()...)
	return nil
}
