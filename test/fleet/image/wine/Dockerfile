# Stands for Windows as the machine on which fleet runs. Built by ../build.sh, which chooses BASE.
ARG BASE=debian:12-slim
FROM ${BASE}
ENV WINEDEBUG=-all WINEDLLOVERRIDES=mscoree,mshtml= XDG_RUNTIME_DIR=/tmp
# Wine 10 from Debian 13: under Wine 8 of Debian 12, Node 24 cannot reserve its memory.
RUN export DEBIAN_FRONTEND=noninteractive \
 && find /etc/apt -name 'sources.list' -o -name '*.sources' | xargs sed -i 's/bookworm/trixie/g' \
 && apt-get update -q \
 && apt-get install -y -q --no-install-recommends wine wine64 \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/* \
 && wine wineboot --init && wineserver --wait
