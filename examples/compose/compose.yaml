# A service behind two guards that share one Redis. A retry is deduplicated whichever guard it reaches.
# docs/reference/guard.md shows how to try it.
name: onceward-example

x-guard: &guard
  build: ../..
  read_only: true
  cap_drop: [ALL]
  environment:
    ONCEWARD_STORE: redis://redis:6379
    ONCEWARD_HTTP_LISTEN: 0.0.0.0:8080
    ONCEWARD_HTTP_UPSTREAM: shop:3000
    # The shop's clients have API keys, which do not change before a retry.
    ONCEWARD_HTTP_SCOPE: header:authorization
    # Statuses that the shop sends only before any effect, such as 401,429.
    ONCEWARD_HTTP_RETRY_ON: none
    # Each service that shares this Redis needs its own namespace.
    ONCEWARD_HTTP_NAMESPACE: shop
  # This also stops the guards before the shop, so that no request is cut off. Keep that order when you restart the shop.
  depends_on: [redis, shop]

services:
  guard-a:
    <<: *guard
    ports: ["127.0.0.1:8080:8080"]

  guard-b:
    <<: *guard
    ports: ["127.0.0.1:8081:8080"]

  # It publishes no port, so that no client on the host can bypass the guards.
  shop:
    image: docker.io/library/node:26-trixie-slim
    command: [node, shop.ts]
    init: true
    user: node
    working_dir: /app
    volumes: [".:/app:ro"]
    environment:
      LISTEN: 0.0.0.0:3000

  redis:
    image: docker.io/library/redis:8
    # A lost or evicted record lets its request run again, so Redis syncs every write and evicts nothing.
    command: [redis-server, --appendonly, "yes", --appendfsync, always, --maxmemory-policy, noeviction]
    volumes: ["records:/data"]

volumes:
  records: {}
