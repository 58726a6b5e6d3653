package pipelinetest

import (
	"encoding/xml"
	"fmt"
	"strings"
	"time"
)

// Suite holds the results of one file.
type Suite struct {
	File    string
	Results []Result
	// Err is set if the file could not be loaded or updated.
	Err error
}

type junitCounts struct {
	Tests    int `xml:"tests,attr"`
	Failures int `xml:"failures,attr"`
	Errors   int `xml:"errors,attr"`
}

type junitReport struct {
	XMLName xml.Name `xml:"testsuites"`
	junitCounts
	Suites []junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	Name string `xml:"name,attr"`
	junitCounts
	Time  string      `xml:"time,attr"`
	Cases []junitCase `xml:"testcase"`
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Class   string        `xml:"classname,attr"`
	File    string        `xml:"file,attr"`
	Line    int           `xml:"line,attr,omitempty"`
	Time    string        `xml:"time,attr"`
	Failure *junitProblem `xml:"failure"`
	Error   *junitProblem `xml:"error"`
	Output  string        `xml:"system-out,omitempty"`
}

type junitProblem struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// JUnit returns results as JUnit XML. Characters that XML cannot hold appear as escapes such as \x1b.
func JUnit(suites []Suite) ([]byte, error) {
	var report junitReport
	for _, s := range suites {
		suite := s.junit()
		report.Suites = append(report.Suites, suite)
		report.Tests += suite.Tests
		report.Failures += suite.Failures
		report.Errors += suite.Errors
	}
	text, err := xml.MarshalIndent(report, "", "  ")
	return fmt.Appendf(nil, "%s%s\n", xml.Header, text), err
}

// junit converts the results of one file. If the file could not be loaded or updated, its error
// appears as a test case that is named after the file.
func (s Suite) junit() junitSuite {
	suite := junitSuite{Name: printable(s.File)}
	var elapsed time.Duration
	if s.Err != nil {
		suite.Errors++
		suite.Cases = []junitCase{
			{Name: suite.Name, Class: suite.Name, File: suite.Name, Time: seconds(0), Error: problem(s.Err.Error())},
		}
	}
	for _, r := range s.Results {
		c := junitCase{Name: r.Name, Class: r.File, File: r.File, Line: r.Line, Time: seconds(r.Elapsed), Output: r.Note}
		if len(r.Failures) > 0 {
			suite.Failures++
			c.Failure = problem(strings.Join(r.Failures, "\n"))
		}
		suite.Cases, elapsed = append(suite.Cases, c), elapsed+r.Elapsed
	}
	suite.Tests, suite.Time = len(suite.Cases), seconds(elapsed)
	return suite
}

// problem returns a failure or an error whose message is the first line of text.
func problem(text string) *junitProblem {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = printable(lines[i])
	}
	return &junitProblem{Message: lines[0], Text: strings.Join(lines, "\n")}
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.3f", d.Seconds()) }
