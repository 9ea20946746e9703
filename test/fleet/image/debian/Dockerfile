# A Debian 12 node: the machine of `fleet try` (try/Dockerfile) with users, sudo and doas. No Python. Built by ../build.sh.
ARG BASE
FROM ${BASE}

# kubernetes-client is unpacked, not installed: a node has no kubectl before k3s brings it. The k3s stand-in runs this one.
RUN export DEBIAN_FRONTEND=noninteractive \
 && apt-get update -q \
 && apt-get install -y -q --no-install-recommends sudo opendoas \
 && cd /tmp && apt-get download -q kubernetes-client \
 && dpkg-deb -x kubernetes-client_*.deb /tmp/kubernetes-client \
 && install -D -m 755 /tmp/kubernetes-client/usr/bin/kubectl /opt/k3s-stand-in/kubectl \
 && rm -rf /tmp/* /var/lib/apt/lists/* /var/cache/apt/*.bin /var/cache/apt/archives/*.deb /var/cache/debconf/*-old /var/log/*.log /var/log/apt/* \
 && if command -v python3; then echo 'a node must have no Python' >&2; exit 1; fi

COPY debian/users.sh /tmp/
RUN sh /tmp/users.sh && rm /tmp/users.sh

# The tests start very many small programs. With its locale in one archive instead of a dozen files, each takes 0.7 ms instead
# of 1.3. The generators that are removed are for disks, consoles and the kernel's command line, and would run at each daemon-reload.
# pam_motd starts five programs at each login, for a message that only interactive sessions get.
RUN localedef --add-to-archive /usr/lib/locale/C.utf8 \
 && sed -i /pam_motd/d /etc/pam.d/sshd \
 && for name in cryptsetup debug getty gpt-auto hibernate-resume integritysetup run system-update veritysetup; do \
      rm -f "/lib/systemd/system-generators/systemd-$name-generator"; \
    done
