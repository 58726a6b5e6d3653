package icebergtest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"
	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"
)

// Reader reads the snapshots of a table with flat columns in a local directory. It remembers what
// it has decoded, because files never change. Its zero value is ready.
type Reader struct {
	// ReadFile, unless it is nil, reads the files from another place than the local disk.
	ReadFile func(location string) ([]byte, error)

	scans     map[string]*Scan
	manifests map[string][]ice.ManifestEntry
	rows      map[string][]Row
}

// Row has the text of each value that is not null, by the name of its column in the file.
type Row map[string]string

// Scan is the content of a snapshot.
type Scan struct {
	// Rows also have _row_id in format version 3.
	Rows []Row
	// Paths has each file that a reader opens.
	Paths                             []string
	Manifests, DataFiles, DeleteFiles int
}

// PathOf returns the local path of a location.
func PathOf(location string) string { return strings.TrimPrefix(location, "file://") }

func (r *Reader) read(path string) ([]byte, error) {
	if r.ReadFile != nil {
		return r.ReadFile(path)
	}
	return os.ReadFile(path)
}

// Scan fails for a snapshot that breaks a rule of the sink, such as one delete file for each data
// file.
func (r *Reader) Scan(s *Snapshot) (*Scan, error) {
	if r.scans == nil {
		r.scans, r.manifests, r.rows = map[string]*Scan{}, map[string][]ice.ManifestEntry{}, map[string][]Row{}
	}
	if known := r.scans[s.List]; known != nil {
		return known, nil
	}
	scan := &Scan{Paths: []string{PathOf(s.List)}}
	entries, err := r.entries(s, scan)
	if err != nil {
		return nil, err
	}

	deleted := map[string][]uint32{}
	for _, e := range entries {
		d := e.DataFile()
		scan.Paths = append(scan.Paths, PathOf(d.FilePath()))
		if d.ContentType() == ice.EntryContentData {
			continue
		}
		scan.DeleteFiles++
		target := targetOf(d)
		if target == "" || deleted[target] != nil {
			return nil, fmt.Errorf("%s is not the only delete file of one data file", d.FilePath())
		}
		if deleted[target], err = r.positions(d); err != nil {
			return nil, err
		}
	}
	for _, e := range entries {
		if d := e.DataFile(); d.ContentType() == ice.EntryContentData {
			if err := r.addRows(scan, d, deleted[d.FilePath()]); err != nil {
				return nil, err
			}
		}
	}
	r.scans[s.List] = scan
	return scan, nil
}

// targetOf returns the only data file that a delete file concerns, or "".
func targetOf(d ice.DataFile) string {
	const pathID = 2147483546
	if target := d.ReferencedDataFile(); target != nil {
		return *target
	}
	if lower := d.LowerBoundValues()[pathID]; bytes.Equal(lower, d.UpperBoundValues()[pathID]) {
		return string(lower)
	}
	return ""
}

func (r *Reader) entries(s *Snapshot, scan *Scan) (all []ice.ManifestEntry, _ error) {
	content, err := r.read(PathOf(s.List))
	if err != nil {
		return nil, err
	}
	list, err := ice.ReadManifestList(bytes.NewReader(content))
	for _, m := range list {
		path := PathOf(m.FilePath())
		if _, known := r.manifests[path]; !known {
			content, err := r.read(path)
			if err != nil {
				return nil, err
			}
			if r.manifests[path], err = ice.ReadManifest(m, bytes.NewReader(content), true); err != nil {
				return nil, err
			}
		}
		scan.Paths, all = append(scan.Paths, path), append(all, r.manifests[path]...)
	}
	scan.Manifests = len(list)
	return all, err
}

func (r *Reader) addRows(scan *Scan, d ice.DataFile, deleted []uint32) error {
	rows, err := r.parquetRows(d)
	scan.DataFiles++
	for position, row := range rows {
		if first := d.FirstRowID(); first != nil && row["_row_id"] == "" {
			row["_row_id"] = fmt.Sprint(*first + int64(position))
		}
		if _, isDeleted := slices.BinarySearch(deleted, uint32(position)); !isDeleted {
			scan.Rows = append(scan.Rows, row)
		}
	}
	return err
}

func (r *Reader) positions(d ice.DataFile) (positions []uint32, _ error) {
	if d.FileFormat() == ice.PuffinFile {
		content, err := r.read(PathOf(d.FilePath()))
		if err != nil {
			return nil, err
		}
		const headerBytes = 20
		bitmap := roaring.New()
		_, err = bitmap.ReadFrom(bytes.NewReader(content[*d.ContentOffset()+headerBytes:]))
		return bitmap.ToArray(), err
	}

	rows, err := r.parquetRows(d)
	for _, row := range rows {
		var position uint32
		if _, err := fmt.Sscan(row["pos"], &position); err != nil || row["file_path"] != targetOf(d) {
			return nil, fmt.Errorf("%s has the row %v", d.FilePath(), row)
		}
		positions = append(positions, position)
	}
	return positions, err
}

func (r *Reader) parquetRows(d ice.DataFile) (rows []Row, _ error) {
	if known := r.rows[d.FilePath()]; known != nil {
		return known, nil
	}
	content, err := r.read(PathOf(d.FilePath()))
	if err != nil {
		return nil, err
	}
	file, err := parquet.OpenFile(bytes.NewReader(content), d.FileSizeBytes())
	if err != nil {
		return nil, err
	}
	reader, buffer, names := parquet.NewGenericReader[any](file), make([]parquet.Row, 1), file.Schema().Columns()
	defer reader.Close()
	for range d.Count() {
		if n, err := reader.ReadRows(buffer); n == 0 || err != nil && !errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("%s has too few rows: %w", d.FilePath(), err)
		}
		row := Row{}
		for _, v := range buffer[0] {
			if !v.IsNull() {
				row[strings.Join(names[v.Column()], ".")] = v.String()
			}
		}
		rows = append(rows, row)
	}
	r.rows[d.FilePath()] = rows
	return rows, nil
}
