package filesink

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

const topicLength = 60

var errInjected = errors.New("injected")

// world is a bucket in memory for which several writers of one partition compete.
type world struct {
	t       *testing.T
	random  *rand.Rand
	objects map[string]string
	// fileOf has the file in which a reader has seen each record.
	fileOf map[string]string
	// late are requests that have timed out and will still take effect.
	late []func() error
	calm bool
}

// process is one writer's connection to the world. It is paused before each request.
type process struct {
	*world
	// pause returns false once the process is killed.
	pause func(struct{}) bool
}

func (p process) request(effect func() error) error {
	switch fault := p.random.IntN(40); {
	case !p.pause(struct{}{}):
	case p.calm || fault > 2:
		return effect()
	case fault == 0:
		_ = effect() // the response is lost
	case fault == 1:
		p.late = append(p.late, effect)
	}
	return errInjected
}

func (p process) Create(_ context.Context, name string, content io.ReaderAt, size int64) error {
	text, err := io.ReadAll(io.NewSectionReader(content, 0, size))
	must(p.t, err)
	return p.request(func() error {
		if old, ok := p.objects[name]; ok && (old != string(text) || p.random.IntN(2) == 0) {
			return fs.ErrExist
		}
		p.set(name, string(text))
		return nil
	})
}

func (p process) read(name string) (string, error) {
	err := p.request(func() error { return nil })
	text, ok := p.objects[name]
	if err == nil && !ok {
		err = fs.ErrNotExist
	}
	return text, err
}

func (p process) Open(_ context.Context, name string) (io.ReadCloser, error) {
	text, err := p.read(name)
	return io.NopCloser(strings.NewReader(text)), err
}

// List leaves out some names.
func (p process) List(_ context.Context, dir string, _ int) (names []string, _ error) {
	for _, name := range slices.Sorted(maps.Keys(p.objects)) {
		if rest, ok := strings.CutPrefix(name, dir+"/"); ok && (p.calm || p.random.IntN(4) > 0) {
			names = append(names, rest)
		}
	}
	return names, p.request(func() error { return nil })
}

func (p process) Move(ctx context.Context, from, to string) error {
	text, err := p.read(from)
	if err == nil {
		err = p.request(func() error { p.set(to, text); return nil })
	}
	if err != nil {
		return unlessMissing(err)
	}
	return p.Remove(ctx, from)
}

func (p process) Remove(_ context.Context, name string) error {
	return p.request(func() error { delete(p.objects, name); return nil })
}

func (process) Close() {}

// set stores an object, and checks what a reader would see at this moment.
func (w *world) set(name, text string) {
	if old, ok := w.objects[name]; ok {
		if old != text {
			w.t.Errorf("%s has changed", name)
		}
		return
	}
	w.objects[name] = text
	if strings.HasPrefix(name, "_") {
		return
	}
	for line := range strings.Lines(text) {
		if other := w.fileOf[line]; other != "" {
			w.t.Errorf("%q is in %s and in %s", line, other, name)
		}
		w.fileOf[line] = name
	}
}

// write runs one writer until it is killed or has written the topic.
func (w *world) write(pause func(struct{}) bool) {
	s, ctx := newSink(""), w.t.Context()
	defer s.Close()
	s.store, s.Target.RollSize = process{w, pause}, 1+w.random.Int64N(80)
	to := s.Writer(0).(*writer)
	var next record.Position
	for resumed := false; pause(struct{}{}); {
		var err error
		var done destination.Progress
		switch {
		case !resumed:
			next, err = to.Resume(ctx, at(0), nil)
			resumed = err == nil
		case next.Offset < topicLength:
			done, err = to.Write(ctx, ctx, w.fetch(next.Offset))
			next.Offset += int64(done.Taken)
		default:
			if _, err = to.Flush(ctx); err == nil {
				return
			}
		}
		if done.Cursor.Offset > int64(len(w.fileOf)) {
			w.t.Errorf("the cursor is %d, but only %d records are visible", done.Cursor.Offset, len(w.fileOf))
		}
		resumed = resumed && !errors.Is(err, destination.ErrMoved)
	}
}

func (w *world) fetch(from int64) destination.Batch {
	b := destination.Batch{Next: at(min(from+1+w.random.Int64N(6), topicLength))}
	for n := from; n < b.Next.Offset; n++ {
		b.Records = append(b.Records, record.Record{
			Offset: n, Key: fmt.Append(nil, n%3), Value: fmt.Appendf(nil, `{"n":%d}`, n),
		})
	}
	return b
}

// compete runs three writers in turns of random length, and replaces one now and then.
func (w *world) compete() {
	var steps [3]func() (struct{}, bool)
	var kills [3]func()
	for i := range steps {
		steps[i], kills[i] = iter.Pull(w.write)
	}
	for range 60 {
		i := w.random.IntN(len(steps))
		for range 1 << w.random.IntN(6) {
			steps[i]()
		}
		if event := w.random.IntN(5); event == 0 {
			kills[i]()
			steps[i], kills[i] = iter.Pull(w.write)
		} else if event == 1 && len(w.late) > 0 {
			_, w.late = w.late[0](), w.late[1:]
		}
	}
	for _, kill := range kills {
		kill()
	}
}

// WEIR_SEEDS sets the number of seeds, and the name of a subtest repeats one.
func TestEachRecordIsInOneFileWhateverIsKilledOrPaused(t *testing.T) {
	for seed := range testrun.Seeds(t, 30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), objects: map[string]string{}, fileOf: map[string]string{}}
			w.compete()
			w.calm = true
			w.write(func(struct{}) bool { return true })
			if staged, _ := (process{w, func(struct{}) bool { return true }}).List(t.Context(),
				"_weir/t-0/staged", 0); staged != nil {
				t.Errorf("%q are left", staged)
			}
			if len(w.fileOf) != topicLength {
				t.Errorf("the files have %d records", len(w.fileOf))
			}
		})
	}
}
