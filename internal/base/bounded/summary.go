package bounded

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/weirstream/weir/internal/report/notice"
)

// SummaryVariable is the environment variable that names the file for the summary. The summary quotes
// records, so it is not part of the instance's status.
const SummaryVariable = "WEIR_DEV_SUMMARY_FILE"

// WriteSummary writes the file that SummaryVariable names, if it names one.
func WriteSummary(lines []notice.Line) error {
	path := os.Getenv(SummaryVariable)
	if path == "" {
		return nil
	}
	text, err := json.Marshal(lines)
	if err == nil {
		err = os.WriteFile(path, text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("writing the summary of the run: %w", err)
	}
	return nil
}

// ReadSummary reads a file that WriteSummary has written. Without the file, the summary is empty.
func ReadSummary(path string) (lines []notice.Line, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &lines)
	}
	return lines, err
}
