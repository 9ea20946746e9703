#!/bin/sh
# Installs k3s from an airgap folder with its own script, as https://docs.k3s.io/installation/airgap describes.
# Usage: SERVERS='address …' AGENTS='address …' AIRGAP_DIR=… SERVER_CONFIG=… install-by-hand.sh OPTIONS_OF_SSH…
# The commands for the nodes are meant to be expanded here.
# shellcheck disable=SC2029
set -eu
first=${SERVERS%% *}
install='sudo env INSTALL_K3S_SKIP_DOWNLOAD=true K3S_TOKEN=q7Vd2mXw9LbT4hRz'
join="K3S_URL=https://$first:6443"

pids=
for node in $SERVERS $AGENTS; do
  tar -c -C "$AIRGAP_DIR" k3s k3s-install.sh k3s-airgap-images-amd64.tar.zst |
    ssh "$@" "$node" 'tar -x && sudo mkdir -p /etc/rancher/k3s /var/lib/rancher/k3s/agent/images &&
      sudo mv k3s /usr/local/bin && sudo mv k3s-airgap-images-* /var/lib/rancher/k3s/agent/images' &
  pids="$pids $!"
done
for pid in $pids; do wait "$pid"; done

# etcd takes one new member at a time.
if [ "$first" = "$SERVERS" ]; then membership=; else membership=K3S_CLUSTER_INIT=true; fi
for node in $SERVERS; do
  printf '%s' "$SERVER_CONFIG" |
    ssh "$@" "$node" "sudo tee /etc/rancher/k3s/config.yaml && $install $membership sh k3s-install.sh server"
  membership=$join
done

pids=
for node in $AGENTS; do
  ssh "$@" "$node" "$install $join INSTALL_K3S_SKIP_START=true sh k3s-install.sh && sudo systemctl start --no-block k3s-agent" &
  pids="$pids $!"
done
for pid in $pids; do wait "$pid"; done
