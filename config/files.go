package config

// validateFiles checks files.path of each sink that writes files. Such a path has the syntax of
// checkpoint.store, so a Checkpoint is borrowed to check it.
//
// All buckets share the settings in checkpoint.s3. Those are checked here only if a sink is the
// first to use a bucket, that is, if neither checkpoints nor savepoints are on S3.
func (c *Config) validateFiles(check checker) {
	_, _, s3Checked := c.Checkpoint.Bucket()
	if _, _, inS3 := (&Checkpoint{Store: c.Savepoints.Store}).Bucket(); inS3 {
		s3Checked = true
	}
	for _, s := range c.Spec.Sinks {
		place := Checkpoint{Store: s.Section("files").Get("path").Text}
		if place.Store != "" && place.validateLocation(check, "sinks."+s.Name+".files.path") && !s3Checked {
			c.Checkpoint.S3.validate(check)
			s3Checked = true
		}
	}
	c.validateClouds(check)
}
