package docker

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/clusters"
)

// Inspect returns how an image of the engine starts its program.
func Inspect(ctx context.Context, name string) (clusters.Image, error) {
	engine, err := connect(ctx)
	if err != nil {
		return clusters.Image{}, err
	}
	defer func() { _ = engine.Close() }() // only closes connections
	_, image, err := engine.inspect(ctx, name)
	return image, err
}

func (e *engine) inspect(ctx context.Context, name string) (id string, _ clusters.Image, _ error) {
	ctx, cancel := context.WithTimeout(ctx, engineLimit)
	defer cancel()
	found, err := e.ImageInspect(ctx, name)
	if err != nil {
		return "", clusters.Image{}, fmt.Errorf("image %s: %w", name, err)
	}
	if found.Architecture == "" { // see checkImage
		return "", clusters.Image{}, fmt.Errorf("%w %s for its processor", errNoImage, name)
	}
	if found.Config == nil {
		return found.ID, clusters.Image{}, nil
	}
	return found.ID, clusters.Image{
		Entrypoint: found.Config.Entrypoint, Cmd: found.Config.Cmd, WorkingDir: found.Config.WorkingDir,
		User: found.Config.User,
	}, nil
}
