# Runs an application beside Redis and the sidecars of two pods: docker compose -f local/compose.yaml up
services:
  holdfast:
    image: ghcr.io/holdfast-dev/local:0.1.0-SNAPSHOT
    build: {context: .., dockerfile: local/src/image/Dockerfile} # With the image of a release, remove this line.
    command: [--pods, "2", -f, /locks/lock.yaml]
    volumes: ["../examples/from-your-language/lock.yaml:/locks/lock.yaml:ro"] # Put your locks here.
    healthcheck:
      test: [CMD, bash, -c, "</dev/tcp/127.0.0.1/4040 && </dev/tcp/127.0.0.1/4050"]
      interval: 2s
      retries: 30
    # The ports of your application go here, because it has no network of its own.

  # Put your application here. It finds its sidecar on 127.0.0.1:4040, as in a pod.
  app: &app
    image: docker.io/library/python:3.15-slim
    command: [python, -u, /app/worker.py]
    volumes: ["../examples/from-your-language:/app:ro", "../clients/python/src:/client:ro"]
    environment: {PYTHONPATH: /client}
    network_mode: service:holdfast
    depends_on: {holdfast: {condition: service_healthy}}

  # The same application in the second pod.
  standby:
    <<: *app
    environment: {PYTHONPATH: /client, HOLDFAST_URL: "http://127.0.0.1:4050"}
