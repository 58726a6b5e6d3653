package storage

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/store/s3store"
)

func encryptionIn(settings map[string]string) (_ s3store.Encryption, kmsKey string) {
	switch strings.ToLower(settings[iceberg.S3SSEType]) {
	case "s3":
		return s3store.EncryptAES, ""
	case "kms":
		return s3store.EncryptKMS, settings[iceberg.S3SSEKey]
	}
	return s3store.EncryptNone, ""
}

// checkEncryptionType fails if the catalog's server asks for an encryption such as dsse-kms or
// custom. Files would otherwise be written without it.
func checkEncryptionType(settings map[string]string) error {
	kind := settings[iceberg.S3SSEType]
	encryption, _ := encryptionIn(settings)
	if encryption != s3store.EncryptNone || kind == "" || strings.EqualFold(kind, "none") {
		return nil
	}
	return fmt.Errorf("the catalog asks for the encryption %.32q, which Weir cannot request; in the catalog's server, "+
		"set %s to s3 or kms, or to none for the bucket's default", kind, iceberg.S3SSEType)
}

// Encrypts reports whether the job asks its S3 server for an encryption.
func (a Access) Encrypts() bool {
	return a.S3.Encryption != "" && a.S3.Encryption != s3store.EncryptNone
}

// LacksEncryption reports whether a file at a location on the job's own S3 server gets only the
// bucket's default, although the job asks that server for more. It fails if the encryption in the
// settings is unknown. It makes no request.
func (a Access) LacksEncryption(location string, settings map[string]string) (bool, error) {
	scheme, bucket, _ := split(location)
	if !isS3(scheme) {
		return false, nil
	}
	o, _ := a.s3Options(bucket, settings)
	lacks := a.Encrypts() && a.otherServer(settings) == "" && o.Encryption == s3store.EncryptNone
	return lacks, checkEncryptionType(settings)
}
