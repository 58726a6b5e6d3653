package config

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"
	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/internal/formats/textfile"
	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/topology"
)

// Origin is where the value of a setting comes from.
type Origin struct {
	// Layer is flag, environment, file or default.
	Layer string
	// Place is the flag, the variable, or file and line.
	Place string
}

// String is the layer and the place.
func (o Origin) String() string {
	if o.Place == "" {
		return o.Layer
	}
	return o.Layer + " " + o.Place
}

// Options says what Load reads.
type Options struct {
	// File is the pipeline file.
	File string
	// Flags are those of the command line, registered by AddFlags; nil where there are none.
	Flags *pflag.FlagSet
	// Verbs are the verbs that operators may use; nil stands for the built-in ones.
	Verbs *topology.Registry
	// SkipSecrets leaves the secrets of expressions unread, for a program that processes no
	// records. A pipeline that needs a secret can then be planned and described, but not run.
	SkipSecrets bool
	// PipelineOnly tolerates unset variables, missing files and incomplete sections in the settings that
	// do not shape the pipeline. Such a Config must not be used to reach Kafka, a store or a service.
	PipelineOnly bool
	// Bounded is true for a run with --until, which has another default store.
	Bounded bool
	// Network replaces the real network. It is nil except in Weir's own tests.
	Network tcp.Network
}

// AddFlags registers the flags of the settings that have one.
func AddFlags(fs *pflag.FlagSet) {
	for _, k := range allKeys() {
		if k.Flag != "" {
			fs.String(k.Flag, "", fmt.Sprintf("sets %s: %s", k.Path, firstSentence(k.Meaning)))
		}
	}
}

func firstSentence(text string) string {
	text, _, _ = strings.Cut(text, ". ")
	text, _, _ = strings.Cut(text, ";")
	return strings.TrimSuffix(text, ".")
}

// Load reads the file, and applies environment variables and flags on top. For an invalid
// configuration it returns an InvalidError with all errors, and a Config that is as complete as
// possible, for display. Any other error means that reading failed.
func Load(o Options) (*Config, error) {
	text, err := readFile(o.File)
	if err != nil {
		return nil, err
	}
	d := parseDocument(o.File, text)
	d.verbs, d.skipSecrets, d.pipelineOnly = o.Verbs, o.SkipSecrets, o.PipelineOnly
	d.network, d.bounded = o.Network, o.Bounded
	return d.config(o.Flags)
}

func readFile(name string) ([]byte, error) {
	text, err := textfile.Read(name, maxFile)
	if script := textfile.Default(); script != "" && errors.Is(err, os.ErrNotExist) {
		err = fmt.Errorf("%w; to use the script in the environment, write %s as the first argument", err, script)
	}
	if err != nil {
		return nil, fmt.Errorf("the pipeline file cannot be read: %w", err)
	}
	return text, nil
}

// Parse reads a configuration from text, and applies environment variables and flags on top. name
// is the file name in error messages. Its errors are those of Load.
func Parse(name string, text []byte, flags *pflag.FlagSet) (*Config, error) {
	return parseDocument(name, text).config(flags)
}

// ParseWith reads a configuration from text, for a pipeline that may use the given verbs. It
// applies no flags.
func ParseWith(name string, text []byte, verbs *topology.Registry) (*Config, error) {
	d := parseDocument(name, text)
	d.verbs = verbs
	return d.config(nil)
}

// config builds and validates the configuration from the document, the environment and the flags.
// It resolves the settings first, because the pipeline depends on some of them. Then it reads and
// compiles the pipeline, and last checks the rules that span several keys. It goes on after an
// error, so that all errors are reported together.
func (d *document) config(flags *pflag.FlagSet) (*Config, error) {
	c := &Config{origins: map[string]Origin{}, doc: d}
	if d.root == nil {
		return c, invalid(d.faults)
	}
	entries := d.section(d.root, "")
	d.version(entries)
	c.clusters = d.kafkaClusters(entries)
	l := newLayers(d, flags, c.keys())
	for _, e := range entries {
		l.fileEntry(e, "")
	}
	if l.foreign != nil {
		l.properties(l.foreign)
	}
	l.apply(c)
	c.shareTokens()
	if c.Origin("kafka.tls.enable").Layer != "default" && !c.Kafka.TLS.Enable {
		c.Kafka.TLS = TLS{} // the other TLS keys are ignored, as in Kafka's own clients
	}
	c.Cluster.resolve(l, c.Job, c.State.Dir)
	if d.script != nil {
		d.script.pipeline.NameTopics(c.Job)
		d.refuseDatagen()
		d.shortenScriptInterval(c)
	}
	c.Spec = d.pipeline(entries)
	c.Spec.Job, c.Spec.SkipSecrets = c.Job, d.skipSecrets
	c.Network, c.Spec.Network = d.network, d.network
	c.Spec.NoRules, c.Spec.PruneState = !c.Optimizer.Rules, c.Optimizer.PruneState
	c.Spec.PruneTables = c.Optimizer.PruneTables
	c.Spec.Places, c.Spec.SQLRules = d.script.places(), c.Optimizer.SQLRules
	c.Spec.Names = d.script.names(c.Spec)
	c.Spec.Upserts = d.script.upserts()
	c.Spec.NullFilters = d.script.nullFilters()
	c.Spec.KeyColumns, c.Spec.AcceptsArrival = d.script.keyOrder()
	c.Spec.DefaultLate, c.Spec.ProcTime = d.script.lateness()
	c.Spec.Variables = d.variables()
	c.Spec.EveryUpdate = c.Checkpoint.Guarantee == "at_least_once"
	d.addForms(&c.Spec, c.Spec)
	d.cutDigitsOfScript(&c.Spec)
	c.resolveCompiler()
	c.Graph = d.compile(c.Spec)
	d.report(d.findOwnRows(c).refusals)
	c.resolveStore(DefaultStoreDir, d.bounded || c.ScriptBound() != "")
	// A variable or a flag on another machine could correct the errors that validate finds, so they
	// all count as unresolved.
	first := len(d.faults)
	c.validate(l)
	d.markUnresolved(first)
	if d.pipelineOnly {
		d.waiveDeployment(c)
	}
	if len(d.faults) > 0 {
		return c, invalid(d.faults)
	}
	c.Warnings = d.warnings(c)
	return c, nil
}

// version checks that the top-level entries have version: 1.
func (d *document) version(entries []entry) {
	i := slices.IndexFunc(entries, func(e entry) bool { return e.name == "version" })
	if i < 0 {
		d.fault(d.root, "version", "is missing, expected version: 1")
		return
	}
	if text, ok := d.text(entries[i].value, "version"); ok && text != "1" {
		d.fault(entries[i].value, "version", "%q is not known, expected 1", text)
	}
}

// delimiter separates the levels of a key within viper: not the dot, which may be part of a name.
const delimiter = "::"

func viperKey(path string) string { return strings.ReplaceAll(path, ".", delimiter) }

// layers puts flags over environment over file over defaults.
type layers struct {
	doc   *document
	viper *viper.Viper
	flags *pflag.FlagSet
	keys  []Key
	// foreign is the section kafka.properties, or nil. There, settings have the property names that
	// other Kafka clients use. It is read after the rest of the file, to detect a setting that is
	// given both as such a property and under Weir's own key.
	foreign *yaml.Node
	// faulty marks the keys that already have an error, to suppress follow-up errors.
	faulty map[string]bool
}

// newLayers binds each key to its environment variable and its flag. It reports each variable that
// begins with WEIR__ and names no key, which is probably misspelled.
func newLayers(d *document, flags *pflag.FlagSet, keys []Key) *layers {
	l := &layers{
		doc: d, flags: flags, keys: keys, faulty: map[string]bool{},
		viper: viper.NewWithOptions(viper.KeyDelimiter(delimiter)),
	}
	for i := range l.keys {
		k := &l.keys[i]
		l.bind(k.Path, k.Environment(), k.Flag)
		if k.Secret {
			l.bind(k.FileTwin(), k.Environment()+"_FILE", "")
		}
	}
	known := append(variables(l.keys), commandVariables()...)
	for _, e := range os.Environ() {
		name, _, _ := strings.Cut(e, "=")
		if strings.HasPrefix(name, envPrefix) && !slices.Contains(known, name) && !d.ignoresVariable(name) {
			d.faults = append(d.faults, Fault{
				Place: "environment", Key: name, Message: "unknown variable" + nearest.HintBehind(envPrefix, name, known),
			})
		}
	}
	return l
}

// variables returns the names of the environment variables that set keys.
func variables(keys []Key) []string {
	var names []string
	for _, k := range keys {
		names = append(names, k.Environment())
		if k.Secret {
			names = append(names, k.Environment()+"_FILE")
		}
	}
	return names
}

// commandVariables returns the variables that Weir's commands read, and that set no key.
func commandVariables() []string {
	return []string{envref.Script, envref.FromSavepoint, envref.Replay}
}

// bind lets the variable env and the flag override the key at path. It skips the keys that a trial
// run leaves out.
func (l *layers) bind(path, env, flag string) {
	if l.doc.ignores(path) {
		return
	}
	// BindEnv fails only without a key, and BindPFlag only for a nil flag.
	_ = l.viper.BindEnv(viperKey(path), env)
	if l.flags == nil || flag == "" {
		return
	}
	if f := l.flags.Lookup(flag); f != nil {
		_ = l.viper.BindPFlag(viperKey(path), f)
	}
}

// fileEntry adds the entry e of the section at path, and all keys below it, to the file's layer. It
// reports an unknown key. It skips version, sources, operators and sinks, which are not settings
// and are read elsewhere.
func (l *layers) fileEntry(e entry, path string) {
	at := join(path, e.name)
	if path == "" && (e.name == "version" || l.doc.sections()[e.name] != nil) {
		return
	}
	if at == clustersSection {
		l.clusterEntries()
		return
	}
	if at == propertiesPath {
		l.foreign = e.value
		return
	}
	if l.isSection(at) {
		for _, below := range l.doc.section(e.value, at) {
			l.fileEntry(below, at)
		}
		return
	}
	i := slices.IndexFunc(l.keys, func(k Key) bool { return k.Path == at || k.Secret && k.FileTwin() == at })
	if i < 0 {
		l.doc.unknown(e, path, l.names(path))
		return
	}
	if l.keys[i].Type == List {
		list, ok := l.doc.texts(e.value, at)
		l.faulty[at] = !ok
		if ok && e.value.Kind == yaml.ScalarNode { // one value, such as ${BROKERS}, may have commas
			list = split(list[0])
		}
		if ok {
			l.merge(at, list)
		}
		return
	}
	text, ok := l.doc.text(e.value, at)
	l.faulty[at] = !ok
	if ok {
		l.merge(at, text)
	}
}

// merge adds a value to the file's layer, which the environment and the flags override. viper takes
// nested maps, so a.b becomes {a: {b: value}}.
func (l *layers) merge(path string, value any) {
	parts := strings.Split(path, ".")
	for i := len(parts) - 1; i >= 0; i-- {
		value = map[string]any{parts[i]: value}
	}
	// A map of the program's own making always merges.
	_ = l.viper.MergeConfigMap(value.(map[string]any))
}

func (l *layers) isSection(path string) bool {
	return slices.ContainsFunc(l.keys, func(k Key) bool { return strings.HasPrefix(k.Path, path+".") })
}

// names lists the keys that a section of settings, or the top of the file, may have.
func (l *layers) names(path string) []string {
	var names []string
	if path == "" {
		names = []string{"version", "sources", "operators", "sinks", sqlKey, clustersSection}
	}
	if path == "kafka" {
		names = append(names, "properties")
	}
	for _, k := range l.keys {
		rest, ok := strings.CutPrefix(k.Path, path+".")
		if path == "" {
			rest, ok = k.Path, true
		}
		if !ok {
			continue
		}
		name, _, _ := strings.Cut(rest, ".")
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
		if k.Secret && name == rest {
			names = append(names, name+"_file")
		}
	}
	return names
}

// origin tells which layer the value of a key comes from.
func (l *layers) origin(path, env, flag string) Origin {
	if l.flags != nil && flag != "" && l.flags.Changed(flag) {
		return Origin{"flag", "--" + flag}
	}
	if os.Getenv(env) != "" && !l.doc.ignores(path) {
		return Origin{"environment", env}
	}
	if l.viper.InConfig(viperKey(path)) {
		at := l.doc.inScript(Fault{Place: l.doc.name, Line: l.doc.nodes[path].Line, Key: path})
		return Origin{"file", fmt.Sprintf("%s:%d", at.Place, at.Line)}
	}
	return Origin{Layer: "default"}
}

// apply sets each field of c from the highest layer that has its key, and records the origin. An
// invalid value is reported and replaced by the default.
func (l *layers) apply(c *Config) {
	for i := range l.keys {
		k := &l.keys[i]
		origin := l.origin(k.Path, k.Environment(), k.Flag)
		c.origins[k.Path] = origin
		if err := k.assign(c, l.value(k, origin)); err != nil {
			l.fault(k.Path, origin, err.Error())
			l.faulty[k.Path] = true
			_ = k.assign(c, split(k.Default)) // so that later checks see a valid value
		}
		if k.Secret {
			l.secret(k, c)
		}
	}
}

// value returns the text of a setting as a single element, or the entries of a list. A list from a
// variable or a flag is one text with commas.
func (l *layers) value(k *Key, origin Origin) []string {
	if origin.Layer == "default" {
		return split(k.Default)
	}
	if k.Type == List {
		if list := l.viper.GetStringSlice(viperKey(k.Path)); origin.Layer == "file" {
			return list
		}
		return split(l.viper.GetString(viperKey(k.Path)))
	}
	return []string{l.viper.GetString(viperKey(k.Path))}
}

func split(text string) []string { return strings.Split(text, ",") }

// assign sets the field of k from the text of a setting, or the entries of a list.
func (k *Key) assign(c *Config, value []string) error {
	field := k.field(c)
	if k.Type == List {
		return k.parseList(value, field)
	}
	text := value[0]
	// Free text may be empty. For any other key, parse decides.
	if text == "" && k.Type == Text && k.Enum == nil {
		field.SetString("")
		return nil
	}
	return k.parse(text, field)
}

// secret reads a secret from the file that KEY_file names.
func (l *layers) secret(k *Key, c *Config) {
	twin := l.viper.GetString(viperKey(k.FileTwin()))
	if twin == "" {
		return
	}
	origin := l.origin(k.FileTwin(), k.Environment()+"_FILE", "")
	if c.origins[k.Path].Layer != "default" {
		l.fault(k.FileTwin(), origin, "conflicts with "+k.Path+", expected one of them")
		return
	}
	text, err := secret.ReadOnce(twin)
	if err != nil {
		l.fault(k.FileTwin(), origin, "the file cannot be read: "+err.Error())
		l.doc.markUnresolved(len(l.doc.faults) - 1)
		l.faulty[k.Path] = true
		return
	}
	k.field(c).SetString(secret.Trim(text))
	k.follow(c, twin)
	c.origins[k.Path] = origin
}

// fault reports an invalid value at its origin. Unless that is a variable or a flag, the error is
// located in the file. That includes the keys of sources, operators and sinks, which have no origin.
func (l *layers) fault(path string, origin Origin, message string) {
	if origin.Layer != "environment" && origin.Layer != "flag" {
		l.doc.faults = append(l.doc.faults, l.doc.locate(located(path, message)))
		return
	}
	l.doc.faults = append(l.doc.faults, Fault{Place: origin.String(), Key: path, Message: message})
}
