# A Debian node on which Ansible can run: Python, the programs that its modules call, and repositories of tiny packages.
ARG BASE
FROM ${BASE}

RUN export DEBIAN_FRONTEND=noninteractive \
 && apt-get update -q \
 && apt-get install -y -q --no-install-recommends python3 python3-apt cron unzip \
      gpg gpg-agent locales python3-debian python3-packaging python3-pip python3-venv rpm zypper \
 && systemctl mask cron.service \
 && rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/* /var/lib/apt/lists/* /var/cache/apt/*.bin /var/cache/apt/archives/*.deb \
 && echo force-unsafe-io > /etc/dpkg/dpkg.cfg.d/unsafe-io

# apt trusts its cache if dpkg's status has the same size and second, which happens with packages this small.
RUN echo 'Dir::Cache { pkgcache ""; srcpkgcache ""; };' > /etc/apt/apt.conf.d/no-cache

# Debian's rpm keeps its database in HOME, which the tests compare.
RUN mkdir -p /etc/rpm && echo '%_dbpath /var/lib/rpm' > /etc/rpm/macros && rpm --initdb

# The package locales has deleted the archive with which programs start faster (../debian/Dockerfile).
RUN localedef --add-to-archive /usr/lib/locale/C.utf8

COPY ansible/repositories.sh /tmp/
RUN sh /tmp/repositories.sh && rm /tmp/repositories.sh
