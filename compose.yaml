# A durable group of three nodes, its relay and the web console. Start them with: docker compose up
#
#   from this machine      redis://localhost:6379
#   from another service   redis://redis:6379
#   the console            http://localhost:8001
#
# There is no password, so the ports are published only to this machine. A new password or setting reaches an existing
# group only with RAFT APPLY; see docs/getting-started/docker.md.

name: vermilion

x-node: &node
  image: vermilion
  pull_policy: never # node1 builds it
  # A node itself answers on port 7379. Its port 6379 leads to the leader, for redis-cli in the container.
  command: >-
    --port 7379 --raft-proxy-port 6379 --save ""
    --raft-group vermilion --raft-nodes "node1:7379 node2:7379 node3:7379"
  healthcheck:
    test: redis-cli -p 7379 info raft | grep -q raft_ready:1
    interval: 2s
    timeout: 5s
    start_period: 1m
  restart: unless-stopped

services:
  node1:
    <<: *node
    build: .
    volumes: ["node1:/data"]

  node2:
    <<: *node
    volumes: ["node2:/data"]

  node3:
    <<: *node
    volumes: ["node3:/data"]

  # Applications connect here. Their connections outlive any node.
  redis:
    image: vermilion
    pull_policy: never
    command: redis-relay --listen 0.0.0.0:6379 --metrics 127.0.0.1:9124 node1:7379,node2:7379,node3:7379
    user: redis
    ports: ["127.0.0.1:6379:6379"]
    tmpfs: [/data] # or the image would get a volume that it does not use
    healthcheck:
      test: wget -q -O /dev/null http://127.0.0.1:9124/ready
      interval: 2s
      start_period: 1m
    depends_on: [node1, node2, node3]
    restart: unless-stopped

  console:
    image: vermilion
    pull_policy: never
    command: redis-console --listen 0.0.0.0:8001 --plain redis:7379
    user: redis
    ports: ["127.0.0.1:8001:8001"]
    tmpfs: [/data]
    healthcheck:
      test: wget -q -O /dev/null http://127.0.0.1:8001/
      interval: 5s
    depends_on: [node1, node2, node3]
    restart: unless-stopped

volumes:
  node1:
  node2:
  node3:
