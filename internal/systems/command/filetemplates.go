package command

import (
	"cmp"
	"fmt"
	"os"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// maxFileTemplateBytes bounds all templates among the files together, because they are a part of the request that
// starts a node.
const maxFileTemplateBytes = 256 << 10

// fileTemplate is one of the files that is a template.
type fileTemplate struct {
	clusters.File
	text     string
	template textTemplate
}

// fileView is the data of a template in a file, whose output may be as long as the file.
type fileView struct {
	*nodeView
	size int
}

func (v fileView) valueBytes() int { return v.size / valueCopies }

// TemplateTexts returns the texts of the files that are templates, which may name secrets. The install command must
// have run.
func (s *Spec) TemplateTexts() (texts []string, err error) {
	templates, err := s.readTemplates(0)
	for _, t := range templates {
		texts = append(texts, t.text)
	}
	return texts, err
}

// readTemplates reads the files that are templates, and executes them for the first nodes of a large cluster.
func (s *Spec) readTemplates(first int) (templates []fileTemplate, err error) {
	size := 0
	for _, f := range s.Files {
		if !f.Template {
			continue
		}
		found, err := f.find(s.Directory)
		if err != nil {
			return nil, fmt.Errorf("files: %w", err)
		}
		for _, file := range found {
			t, err := readTemplate(file, maxFileTemplateBytes-size)
			if err != nil {
				return nil, err
			}
			if err := checkKept(s.keptByForm(), t.template); err != nil {
				return nil, err
			}
			size += len(t.text)
			templates = append(templates, t)
		}
	}
	view := s.sampleView(nodesChecked)
	for view.Index, view.Node = range view.all[:first] {
		for _, t := range templates {
			if err := t.template.try(fileView{&view, len(t.text)}); err != nil {
				return nil, err
			}
		}
	}
	return templates, nil
}

// readTemplate reads a file of at most maxBytes.
func readTemplate(file clusters.File, maxBytes int) (fileTemplate, error) {
	where := "files: " + file.Name
	info, err := os.Stat(file.Local)
	if err != nil {
		return fileTemplate{}, fmt.Errorf("%s: %w", where, err)
	}
	if info.Size() > int64(maxBytes) {
		return fileTemplate{}, fmt.Errorf("%s: the templates may have %d KiB in all", where, maxFileTemplateBytes>>10)
	}
	data, err := os.ReadFile(file.Local)
	if err != nil {
		return fileTemplate{}, fmt.Errorf("%s: %w", where, err)
	}
	t := fileTemplate{File: file, text: string(data)}
	if usertext.CheckEncoding(data) != nil {
		return t, fmt.Errorf("%s: a template must be text in UTF-8: convert the file, or remove template: true", where)
	}
	t.template, err = parseTemplate(where, t.text)
	return t, err
}

// textFiles returns the files that are written for a node before it starts: its templates and its certificates.
func (s *System) textFiles(c clusters.Cluster, view *nodeView) (files []clusters.TextFile, err error) {
	for _, t := range *cmp.Or(s.templates, new([]fileTemplate)) {
		data := fileView{view, len(t.text)}
		text, err := t.template.fill(data)
		if err != nil {
			return nil, t.template.explain(err, data)
		}
		files = append(files, clusters.TextFile{Path: declared.TargetOf(view.Dir, t.Name), Text: text, Mode: t.Mode})
	}
	if !s.spec.usesTLS() {
		return files, nil
	}
	certificates, err := s.certificatesOf(c, view.Node)
	return append(files, certificates...), err
}
