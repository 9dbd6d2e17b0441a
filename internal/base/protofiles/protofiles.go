// Package protofiles reads the types of a gRPC API without protoc.
//
// [Load] reads .proto files and descriptor sets, and [Link] takes the descriptors that a server has sent. Both tolerate
// a missing import as long as it only declares options, because repositories rarely contain files such as
// google/api/annotations.proto. Input that is malformed, cyclic or beyond the limits below is refused.
package protofiles

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/capsize-raft/capsize/internal/base/compression"
)

const (
	// MaxFiles bounds the files of one API, including their imports.
	MaxFiles = 1000
	// MaxBytes bounds the total size of these files.
	MaxBytes = 4 << 20
	// MaxDepth bounds the nesting of declarations and of values.
	MaxDepth = 100
	// maxNameBytes bounds the full name of a declaration. The libraries copy it for each declaration within that one.
	maxNameBytes = 1000
)

// Set holds the types of an API. It is safe for concurrent use.
type Set struct {
	Files *protoregistry.Files
	// Paths lists the files that [Load] has read, including those that were imported.
	Paths []string
}

// Load reads .proto files and descriptor sets. Relative paths begin at dir. An import is searched in importPaths, then
// in the directory of the importing file and its parents, and then in dir.
func Load(dir string, files, importPaths []string) (*Set, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	l := &loader{dir: dir, importPaths: importPaths}
	var sources []string
	var descriptors []*descriptorpb.FileDescriptorProto
	for _, file := range files {
		if strings.EqualFold(filepath.Ext(file), ".proto") {
			sources = append(sources, l.nameOf(file))
			continue
		}
		inSet, err := l.readSet(file)
		if err != nil {
			return nil, err
		}
		descriptors = append(descriptors, inSet...)
	}
	compiled, err := l.compile(sources)
	if err != nil {
		return nil, err
	}
	set, err := Link(append(descriptors, compiled...))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", strings.Join(files, ", "), err)
	}
	set.Paths = l.paths
	return set, nil
}

// Link resolves the references between descriptors. It adds the standard files, such as google/protobuf/empty.proto.
// A type from any other missing file becomes a placeholder, which [CheckComplete] reports.
func Link(files []*descriptorpb.FileDescriptorProto) (*Set, error) {
	byName := make(map[string]*descriptorpb.FileDescriptorProto)
	for queue := slices.Clone(files); len(queue) > 0; queue = queue[1:] {
		file := queue[0]
		if earlier := byName[file.GetName()]; earlier != nil {
			if !IsStandard(file.GetName()) && !proto.Equal(earlier, file) {
				return nil, fmt.Errorf("two different files have the name %q", file.GetName())
			}
			continue
		}
		if IsStandard(file.GetName()) { // The library relies on the fields of these types, so only its own copy will do.
			standard, _ := protoregistry.GlobalFiles.FindFileByPath(file.GetName())
			file = protodesc.ToFileDescriptorProto(standard)
		}
		if err := checkNames(file); err != nil {
			return nil, err
		}
		byName[file.GetName()] = file
		if len(byName) > MaxFiles {
			return nil, errTooManyFiles
		}
		for _, name := range file.GetDependency() {
			if IsStandard(name) {
				queue = append(queue, &descriptorpb.FileDescriptorProto{Name: &name})
			}
		}
	}
	all := &descriptorpb.FileDescriptorSet{File: slices.Collect(maps.Values(byName))}
	linked, err := protodesc.FileOptions{AllowUnresolvable: true}.NewFiles(all)
	if err != nil {
		return nil, PlainError(err)
	}
	return &Set{Files: linked}, nil
}

// checkNames refuses a file in which a full name is longer than maxNameBytes.
func checkNames(file *descriptorpb.FileDescriptorProto) error {
	if len(file.GetPackage())+longestNameIn(file.ProtoReflect()) > maxNameBytes {
		return fmt.Errorf("%.200s has a full name of more than %d bytes, which is the limit", file.GetName(), maxNameBytes)
	}
	return nil
}

// longestNameIn returns the length of the longest path of names within a declaration, with a dot before each name.
func longestNameIn(declaration protoreflect.Message) (longest int) {
	for field, value := range declaration.Range {
		for i := 0; field.IsList() && field.Message() != nil && i < value.List().Len(); i++ {
			inner := value.List().Get(i).Message()
			if named, hasName := inner.Interface().(interface{ GetName() string }); hasName {
				longest = max(longest, 1+len(named.GetName())+longestNameIn(inner))
			}
		}
	}
	return longest
}

// IsStandard reports whether an import names one of the files that come with protoc, which [Link] adds by itself.
func IsStandard(name string) bool {
	_, err := protoregistry.GlobalFiles.FindFileByPath(name)
	return err == nil && strings.HasPrefix(name, "google/protobuf/")
}

// PlainError removes the prefix from an error of the protobuf library, which varies its spaces between builds.
func PlainError(err error) error {
	text := strings.ReplaceAll(err.Error(), "\u00a0", " ")
	return errors.New(strings.TrimPrefix(text, "proto: "))
}

// Methods returns the methods of all services, sorted by their full names.
func (s *Set) Methods() (methods []protoreflect.MethodDescriptor) {
	for file := range s.Files.RangeFiles {
		for i := range file.Services().Len() {
			ofService := file.Services().Get(i).Methods()
			for j := range ofService.Len() {
				methods = append(methods, ofService.Get(j))
			}
		}
	}
	slices.SortFunc(methods, func(a, b protoreflect.MethodDescriptor) int {
		return cmp.Compare(a.FullName(), b.FullName())
	})
	return methods
}

// MethodName returns the name of a method as a system file spells it, such as kv.v1.Store/Get.
func MethodName(method protoreflect.MethodDescriptor) string {
	return fmt.Sprintf("%s/%s", method.Parent().FullName(), method.Name())
}

// CheckComplete returns an error if one of the messages needs a type whose file is missing.
func CheckComplete(messages ...protoreflect.MessageDescriptor) error {
	const missing = "the file that declares the type %s is missing"
	seen := make(map[protoreflect.FullName]bool)
	for queue := slices.Clone(messages); len(queue) > 0; queue = queue[1:] {
		message := queue[0]
		if message.IsPlaceholder() {
			return fmt.Errorf(missing, message.FullName())
		}
		for i := range message.Fields().Len() {
			field := message.Fields().Get(i)
			if enum := field.Enum(); enum != nil && enum.IsPlaceholder() {
				return fmt.Errorf(missing, enum.FullName())
			}
			if inner := field.Message(); inner != nil && !seen[inner.FullName()] {
				seen[inner.FullName()] = true
				queue = append(queue, inner)
			}
		}
	}
	return nil
}

var errTooManyFiles = fmt.Errorf("the API has more than %d files, which is the limit", MaxFiles)

// loader reads the files of one call of [Load], within the limits.
type loader struct {
	dir         string
	importPaths []string
	paths       []string
	bytesRead   int64
}

// pathOf returns the absolute path of a file.
func (l *loader) pathOf(file string) string {
	if filepath.IsAbs(file) {
		return filepath.Clean(file)
	}
	return filepath.Join(l.dir, file)
}

// nameOf returns the one name that a file has, however it is listed or imported.
func (l *loader) nameOf(file string) string {
	relative, err := filepath.Rel(l.dir, l.pathOf(file))
	if err != nil {
		return filepath.ToSlash(file)
	}
	return filepath.ToSlash(relative)
}

func (l *loader) read(file string) ([]byte, error) {
	path := l.pathOf(file)
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	l.paths = append(l.paths, path)
	l.bytesRead += info.Size()
	switch {
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file: name each .proto file or descriptor set", file)
	case len(l.paths) > MaxFiles:
		return nil, fmt.Errorf("%s: %w", file, errTooManyFiles)
	case l.bytesRead > MaxBytes:
		return nil, fmt.Errorf("%s: the files of the API are larger than %d MiB, which is the limit", file, MaxBytes>>20)
	}
	data, err := os.ReadFile(path)
	if compression.Of(data) != compression.None {
		return nil, fmt.Errorf("%s: %w", file, compression.ErrCompressed)
	}
	return data, err
}

func (l *loader) readSet(file string) ([]*descriptorpb.FileDescriptorProto, error) {
	data, err := l.read(file)
	if err != nil {
		return nil, err
	}
	var set descriptorpb.FileDescriptorSet
	err = proto.UnmarshalOptions{RecursionLimit: MaxDepth}.Unmarshal(data, &set)
	if err == nil && len(set.GetFile()) == 0 {
		err = errors.New("it describes no file")
	}
	if err != nil {
		return nil, fmt.Errorf("%s does not end in .proto, and is not a binary descriptor set either: %w", file,
			PlainError(err))
	}
	return set.GetFile(), nil
}
