# fleet with ssh, git and what pipelines call: docs/install.md, "Container image".
ARG NODE=node:26-slim
ARG DEBIAN=debian:13-slim

FROM ${NODE} AS build
WORKDIR /build
COPY package.json package-lock.json .npmrc ./
# Without scripts: they would compile what ssh2 can do without, and build fleet before its sources are here.
RUN npm ci --ignore-scripts
COPY . .
# The image contains this Node, so `fleet licenses` includes it.
RUN npm run build && node --import tsx scripts/licenses/add-node.ts /usr/local/LICENSE
RUN npm pack --ignore-scripts && mkdir /fleet && tar -xzf fleet-k3s-*.tgz -C /fleet --strip-components 1

FROM ${DEBIAN}
RUN export DEBIAN_FRONTEND=noninteractive \
 && apt-get update -q \
 && apt-get install -y -q --no-install-recommends \
      bzip2 ca-certificates curl git jq libatomic1 libnss-extrausers libstdc++6 lz4 openssh-client sqlite3 tini xz-utils zstd \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/*-old /var/log/*.log /var/log/apt

# Any user may be chosen with `docker run --user`, and all have the same home. Those whom Debian does not know get an entry in
# extrausers from scripts/fleet-in-container.sh; entries below 500, and so root's, have no effect there. Mounted folders belong to others.
RUN useradd --uid 1000 --create-home --shell /bin/bash fleet \
 && sed -i 's|:/root:|:/home/fleet:|' /etc/passwd \
 && sed -i 's/^passwd:.*/& extrausers/' /etc/nsswitch.conf \
 && install -D -m 666 /dev/null /var/lib/extrausers/passwd \
 && install -d -m 1777 /home/fleet /work \
 && git config --system --add safe.directory '*'
ENV HOME=/home/fleet

COPY --from=build /usr/local/bin/node /usr/local/bin/
COPY --from=build /fleet /usr/local/lib/node_modules/fleet-k3s
COPY scripts/fleet-in-container.sh /usr/local/bin/fleet

USER 1000:1000
WORKDIR /work
# tini passes signals on: without it, Ctrl-C would not end a command that does not listen for it.
ENTRYPOINT ["tini", "-s", "--", "fleet"]
CMD ["help"]
