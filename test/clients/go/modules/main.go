// Modules packs the project's Go modules as a release does, into a folder that GOPROXY can name.
package main

import (
	"fmt"
	"log"
	"os"
	"path/filepath"

	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"
)

const (
	path    = "github.com/onceward/onceward/"
	version = "v0.2.0"
)

// The first argument is the project's folder, the second the one to write to, the others are modules.
func main() {
	for _, folder := range os.Args[3:] {
		to := filepath.Join(os.Args[2], path, folder, "@v")
		if err := pack(filepath.Join(os.Args[1], folder), to, path+folder); err != nil {
			log.Fatal(err)
		}
	}
}

func pack(from, to, name string) error {
	if err := os.MkdirAll(to, 0o755); err != nil {
		return err
	}
	description, err := os.ReadFile(filepath.Join(from, "go.mod"))
	if err != nil {
		return err
	}
	for file, content := range map[string][]byte{
		"list":            []byte(version + "\n"),
		version + ".info": fmt.Appendf(nil, `{"Version":%q,"Time":"2026-01-01T00:00:00Z"}`, version),
		version + ".mod":  description,
	} {
		if err := os.WriteFile(filepath.Join(to, file), content, 0o644); err != nil {
			return err
		}
	}
	archive, err := os.Create(filepath.Join(to, version+".zip"))
	if err != nil {
		return err
	}
	defer archive.Close()
	return zip.CreateFromDir(archive, module.Version{Path: name, Version: version}, from)
}
