package config

// validateFiles checks the path of each sink with files, and the server of their buckets.
func (c *Config) validateFiles(check checker) {
	_, _, s3Checked := c.Checkpoint.Bucket()
	if _, _, inS3 := (&Checkpoint{Store: c.Savepoints.Store}).Bucket(); inS3 {
		s3Checked = true
	}
	for _, s := range c.Spec.Sinks {
		place := Checkpoint{Store: s.Files.Get("path").Text}
		if place.Store != "" && place.validateLocation(check, "sinks."+s.Name+".files.path") && !s3Checked {
			c.Checkpoint.S3.validate(check)
			s3Checked = true
		}
	}
}
