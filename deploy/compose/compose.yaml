# Three regions on one Linux machine, as containers:  docker compose -f deploy/compose/compose.yaml up
# The setup container generates keys, certificates and configuration files, and prints the meeting URLs.
# For clients on other machines, set the host's real address: ADDRESS=192.0.2.10 docker compose ... up
name: maille

x-node: &node
  image: maille
  build:
    context: ../..
    dockerfile: deploy/Dockerfile
  network_mode: host
  volumes: ["mesh:/var/lib/maille"]
  depends_on:
    setup: {condition: service_completed_successfully}
  restart: unless-stopped
  # drain_s (25 s) plus 30 s to shut down
  stop_grace_period: 60s

services:
  setup:
    image: maille
    build:
      context: ../..
      dockerfile: deploy/Dockerfile
    network_mode: host
    environment:
      ADDRESS: ${ADDRESS:-}
      PORTS_FROM: ${PORTS_FROM:-0}
    volumes:
      - "mesh:/var/lib/maille"
      - "./setup.sh:/setup.sh:ro"
    entrypoint: ["sh", "/setup.sh", "/var/lib/maille"]

  paris:
    <<: *node
    command: ["serve", "-c", "/var/lib/maille/paris/node.yaml"]

  lyon:
    <<: *node
    command: ["serve", "-c", "/var/lib/maille/lyon/node.yaml"]

  marseille:
    <<: *node
    command: ["serve", "-c", "/var/lib/maille/marseille/node.yaml"]

volumes:
  mesh:
