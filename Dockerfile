# One image for the service, the operator, the maintenance reconciler, the controller, the gateway, the sync proxy,
# backups and the CLI.
#   docker build -t holdfast:dev .                        in a checkout
#   docker build -t holdfast:dev node_modules/holdfast    where the package is installed
# A second image, only for edge.virtualIp:
#   docker build --target keepalived -t holdfast-keepalived:dev .

FROM node:26-slim AS packages
WORKDIR /holdfast
# An installed package has the lock file as package-lock.image.json.
COPY package.json package-lock*.json ./
# The locked versions, without install scripts, and without what only a local stack loads.
RUN { [ -e package-lock.json ] || mv package-lock.image.json package-lock.json; } \
  && npm ci --omit=dev --ignore-scripts --no-audit --no-fund \
  && rm -rf node_modules/.bin node_modules/@conda-org/rattler node_modules/fflate

# It runs as root, because Kubernetes grants added capabilities to no other user.
FROM debian:bookworm-slim AS keepalived
RUN apt-get update \
  && apt-get install -y --no-install-recommends keepalived nftables iproute2 libatomic1 \
  && rm -rf /var/lib/apt/lists/*
ENV NODE_ENV=production
WORKDIR /holdfast
COPY --from=packages /usr/local/bin/node /usr/local/bin/node
COPY --from=packages /holdfast/node_modules node_modules
COPY package.json run.ts ./
COPY common common
COPY operator operator
# As in the main image below. Without settings the agent ends as soon as it is loaded.
ENV NODE_COMPILE_CACHE=/holdfast/compiled
RUN timeout -s KILL 60 node --max-semi-space-size=1 run.ts virtual-ip 2>&1 | grep -q 'NODE_NAME is not set'
CMD ["node", "run.ts", "virtual-ip"]

FROM node:26-slim
ENV NODE_ENV=production
WORKDIR /holdfast
COPY --from=packages /holdfast/node_modules node_modules
COPY package.json run.ts ./
COPY common common
COPY service service
COPY operator operator
COPY data data
COPY gateway gateway
COPY charts-ts charts-ts
COPY platform platform
COPY cli cli
COPY packaging/kubectl-holdfast.sh kubectl-holdfast
RUN mkdir -m 777 compiled && chmod 755 cli/in-pod.ts && ln -s /holdfast/cli/in-pod.ts /usr/local/bin/holdfast
# Node keeps compiled code, which halves the processor time of a start, for each set of options.
# These are those of the manifests. Without settings the programs end at once; the operator has not
# loaded its code for Kubernetes then.
ENV NODE_COMPILE_CACHE=/holdfast/compiled
# Each UID has its own cache, and the sync proxy runs with that of mysqld.
# Node can deadlock in process.exit() while it compiles in the background, hence the timeouts.
USER 999
RUN timeout -s KILL 60 node --max-semi-space-size=1 --optimize-for-size run.ts sync-proxy 2>&1 | grep 'MYSQL_MEMBER is not set'
USER 1000
RUN warm() { timeout -s KILL 60 "$@"; }; \
  warm node run.ts service 2>/dev/null; warm node run.ts migrate-schema 2>/dev/null; \
  warm node --max-semi-space-size=4 run.ts gateway 2>/dev/null; warm node run.ts install-procedures 2>/dev/null; \
  warm node --max-semi-space-size=4 --max-old-space-size=144 run.ts operator 2>/dev/null; \
  warm node --max-semi-space-size=1 --optimize-for-size --max-old-space-size=96 run.ts maintenance 2>/dev/null; \
  warm node --max-semi-space-size=1 --optimize-for-size --max-old-space-size=192 run.ts controller 2>/dev/null; \
  node --max-semi-space-size=1 --optimize-for-size --max-old-space-size=96 -e "require('@kubernetes/client-node')" \
  && node --max-semi-space-size=4 --max-old-space-size=144 -e "require('@kubernetes/client-node'); import('./operator/kubernetes/platform.ts')" \
  && KUBECONFIG=/dev/null timeout -s KILL 60 holdfast status 2>&1 | grep 'No Kubernetes cluster is configured'
# Without npm or a shell in between, so that SIGTERM reaches Node.
CMD ["node", "run.ts", "service"]
