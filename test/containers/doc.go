// Package containers tests the image, the Dockerfile and compose.yaml with Docker Compose and a real Docker engine,
// which runs its containers with containerd.
//
//	test/install-docker
//	go test -C test ./containers -exec ./with-docker
//
// The script with-docker starts the engine and runs the tests on its host. The tests use the commands that a user
// types. Their clients run in containers of their own, so they are remote to the server and use Docker's DNS.
//
// The engine cannot reach a registry. So the Dockerfile is built with a stand-in for Go's image, in which "go" delivers
// the files of the release image. That tests all of the Dockerfile except its base image and the compilation, whose
// input is checked separately.
package containers
