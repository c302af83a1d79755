package s3

// Place implements store.PathBacked: some servers keep buckets and objects as folders and files.
func (s *Store) Place() string { return s.bucket + "/" + s.prefix }
